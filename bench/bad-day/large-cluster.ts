import { execFile } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { limits as etcdLimits } from '../../actors/log/etcd/snapshots.ts';
import { assert } from '../../src/common/assert.ts';
import type { Scope } from '../frame/scope.ts';
import { startApplication } from '../reminders/application.ts';
import { jobCalling } from '../reminders/reminder.ts';
import { changeStates } from '../reminders/stored-plans.ts';
import { Cluster } from '../support/cluster.ts';
import { call } from '../support/http.ts';
import { carillon, type NodeProcess, type NodeProgram } from '../support/node-process.ts';
import { Bystander } from './bystander.ts';
import { emptyLog } from './emptied-log.ts';
import { figure, type Report, timed } from './figures.ts';
import { type Backlog, generateBacklog } from './generated-state.ts';

/** A step that takes longer has failed. */
export const STEP_LIMIT_MS = 600_000;

export interface LargeCluster {
  readonly cluster: Cluster;
  readonly backlog: Backlog;
  readonly bystander: Bystander;
  /** The reminders that the application has received. */
  readonly arrivals: ReadonlyMap<string, number>;
}

/** Starts three servers with the job of the reminders, and their application. */
export async function startReminding(scope: Scope, program: NodeProgram) {
  const { url, arrivals } = await startApplication(scope);
  const cluster = await Cluster.start(scope, 3, program, ['--untagged-jobs=one']);
  await call(await cluster.leader(), '/v1/jobs', jobCalling(url));
  return { cluster, arrivals };
}

export async function startLargeCluster(
  scope: Scope,
  backlog: Backlog,
  report: Report,
  program = carillon,
): Promise<LargeCluster> {
  const { cluster, arrivals } = await startReminding(scope, program);
  const { servers } = cluster;
  for (const server of servers) await call(server, '/v1/jobs/remind?consistent');
  await Promise.all(servers.map((server) => server.stop()));
  const directories = servers.map(({ dataDirectory }) => dataDirectory);
  const generate = () => changeStates(directories, (store) => generateBacklog(store, backlog));
  const bytes = await timed(report, 'generating the state', generate);
  for (const directory of directories) await emptyLog(directory);
  const fitting = (each: number): number => Math.floor(etcdLimits.etcdSnapshotBytes / each);
  report(figure('bytes of records for a waiting run', 'count', Math.round(bytes.waiting)));
  report(figure('bytes of records for a run that is not done', 'count', Math.round(bytes.notDone)));
  report(figure("waiting runs that fit into etcd's snapshot", 'count', fitting(bytes.waiting)));
  report(figure("runs that are not done that fit into etcd's snapshot", 'count', fitting(bytes.notDone)));
  report(figure('the state on the disk of a server', 'MB', Math.max(...directories.map(stateMegabytes))));
  await timed(report, 'the start of all servers', () => startEnded(cluster));
  await assertWaiting(await cluster.leader(), backlog);
  return { cluster, backlog, arrivals, bystander: await Bystander.start(scope, cluster) };
}

/** Starts the servers that aren't running. */
export async function startEnded({ servers }: Cluster): Promise<void> {
  const ended = servers.filter(({ isRunning }) => !isRunning);
  for (const server of ended) server.spawn();
  for (const server of ended) await server.untilServes(STEP_LIMIT_MS);
}

export async function assertWaiting(server: NodeProcess, { waiting }: Backlog): Promise<void> {
  const { later } = await call<{ later: number }>(server, '/v1/jobs/remind/planned-counts?consistent');
  assert(later === waiting, `${server.name} has ${later} waiting runs instead of ${waiting}`);
}

/** Runs a command of `carillon`. Only the exit code 5, which reports failed runs, is no error. */
export async function runCommand({ url }: NodeProcess, ...words: readonly string[]): Promise<void> {
  const [program = '', ...args] = [...carillon.command, ...words, '--api', url];
  const options = { env: { PATH: process.env.PATH }, timeout: STEP_LIMIT_MS, maxBuffer: 256 << 20 };
  await promisify(execFile)(program, args, options).catch((error: { readonly code?: unknown }) => {
    if (error.code !== 5) throw error;
  });
}

function stateMegabytes(dataDirectory: string): number {
  const folder = join(dataDirectory, 'state');
  return readdirSync(folder).reduce((sum, name) => sum + 512 * statSync(join(folder, name)).blocks, 0) / 1e6;
}
