import { existsSync, statSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { assert } from '../../src/common/assert.ts';
import { atLeast, atMost } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import { untilAllArrived } from '../reminders/application.ts';
import { until } from '../support/cluster.ts';
import { call } from '../support/http.ts';
import { carillon, NodeProcess } from '../support/node-process.ts';
import { figure, type Report, timed } from './figures.ts';
import { measureFlood } from './flood.ts';
import type { Backlog } from './generated-state.ts';
import {
  assertWaiting,
  type LargeCluster,
  runCommand,
  STEP_LIMIT_MS,
  startEnded,
  startLargeCluster,
} from './large-cluster.ts';
import type { Profiler } from './profiler.ts';
import { measureView, views } from './views.ts';

export interface Setting {
  /** Ends with the part. */
  readonly scope: Scope;
  readonly report: Report;
  /** Runs a step, and only records its failure, so that the next one can follow. */
  readonly attempt: (step: () => Promise<void>) => Promise<void>;
  /** Returns the cluster that the parts share. The first call starts it. */
  readonly large: () => Promise<LargeCluster>;
  readonly profiler: Profiler;
  readonly waiting: number;
  readonly backupFile: string;
  readonly floodMs: number;
  /** For how long the rerun is watched, at most. */
  readonly rerunMs: number;
}

/** The bulk of an action follows its response, so the cluster is watched for this much longer. */
const AFTERMATH_MS = 3_000;

export const backlogOf = (waiting: number): Backlog => ({
  waiting: Math.ceil(waiting),
  notDone: Math.ceil(waiting / 5),
  sleeping: Math.ceil(waiting / 200),
});

async function compareViews({ scope, report, attempt, large, waiting, profiler }: Setting): Promise<void> {
  const smallMs = new Map<string, number>();
  await scope.within(async (own) => {
    const small = await startLargeCluster(own, backlogOf(waiting / 100), () => undefined);
    for (const [name, view] of views)
      await attempt(async () => void smallMs.set(name, await measureView(own, small, view)));
    await small.cluster.stop();
  });
  for (const [name, view] of views) {
    const value = smallMs.get(name);
    if (value === undefined) continue;
    const shared = await large();
    await attempt(async () => {
      const largeMs = await profiler.during(name, () => measureView(scope, shared, view));
      const reading = figure(`CPU time of ${name}`, 'ms', largeMs, atMost(2 * value, 'twice'));
      report({ ...reading, baseline: { contender: 'a hundredth of the state', value } });
    });
  }
  const { cluster } = await large();
  await profiler.collect(cluster);
}

async function watchCommands({ report, large }: Setting, ...commands: readonly string[]): Promise<void> {
  const { cluster, bystander, backlog } = await large();
  await bystander.watch(report, async () => {
    for (const command of commands) {
      const leader = await cluster.leader();
      await timed(report, `carillon ${command}`, () => runCommand(leader, ...command.split(' ')));
      await pause(AFTERMATH_MS);
    }
  });
  await assertWaiting(await cluster.leader(), backlog);
}

async function backUp({ report, large, backupFile }: Setting): Promise<void> {
  const { cluster, bystander } = await large();
  const leader = await cluster.leader();
  await bystander.watch(report, () => timed(report, 'a backup', () => runCommand(leader, 'backup', '-o', backupFile)));
  report(figure('its size', 'MB', statSync(backupFile).size / 1e6));
}

async function restore(setting: Setting): Promise<void> {
  const { scope, report, backupFile, waiting, large } = setting;
  if (!existsSync(backupFile)) await backUp(setting);
  // An unfinished rerun would take the CPU time.
  const { cluster } = await large();
  await cluster.stop();
  const server = await NodeProcess.start(scope, carillon, ['--untagged-jobs=one']);
  await timed(report, 'a restore on one server', () => runCommand(server, 'restore', backupFile));
  await assertWaiting(server, backlogOf(waiting));
}

async function crash({ report, large }: Setting): Promise<void> {
  const { cluster } = await large();
  const leader = await cluster.leader();
  await cluster.servers.find((server) => server !== leader)?.kill();
  await timed(report, 'the start of a killed server', () => startEnded(cluster));
}

async function joinServer({ report, large }: Setting): Promise<void> {
  const { cluster, bystander, backlog } = await large();
  await bystander.watch(report, async () => {
    const server = await timed(report, 'until a fourth server has the state', async () => {
      const added = await cluster.addServer();
      await added.untilServes(STEP_LIMIT_MS);
      const hasState = () => call(added, '/v1/jobs/unrelated?consistent').then(Boolean, () => false);
      await until('the new server has caught up', hasState);
      return added;
    });
    await assertWaiting(server, backlog);
  });
  await cluster.removeLastServer();
}

async function rerun({ report, large, rerunMs }: Setting): Promise<void> {
  const { cluster, bystander, backlog, arrivals } = await large();
  const leader = await cluster.leader();
  assert(arrivals.size === 0, 'no reminder may be sent before the rerun');
  await bystander.watch(report, async () => {
    const command = 'rerun --not-done --job remind --run';
    const fromMs = Date.now();
    await timed(report, `carillon ${command}`, () => runCommand(leader, ...command.split(' ')));
    const lastMs = await untilAllArrived(arrivals, backlog.notDone, Date.now() + rerunMs);
    report(figure('repeated runs', 'count', arrivals.size, atLeast(backlog.notDone, 'all')));
    report(figure('repeated', 'per second', (1_000 * arrivals.size) / (lastMs - fromMs)));
  });
}

/** The rerun changes the state, and the restore ends the cluster, so they come last. */
export const parts: Readonly<Record<string, (setting: Setting) => Promise<void>>> = {
  flood: ({ scope, floodMs, report, profiler }) => measureFlood(scope, floodMs, report, profiler),
  views: compareViews,
  backup: backUp,
  join: joinServer,
  rename: (setting) => watchCommands(setting, 'jobs rename remind renamed', 'jobs rename renamed remind'),
  delete: (setting) => watchCommands(setting, 'jobs delete remind', 'jobs undo remind'),
  crash,
  rerun,
  restore,
};
