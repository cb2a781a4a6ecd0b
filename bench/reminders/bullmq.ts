import { fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { assert } from '../../src/common/assert.ts';
import type { ComparisonOptions } from '../frame/options.ts';
import type { Scope } from '../frame/scope.ts';
import { programInPath } from '../midnight/systems.ts';
import { until } from '../support/cluster.ts';
import { freePorts } from '../support/free-ports.ts';
import type { StartDeliverer } from './delivery.ts';

export interface QueuedReminder {
  readonly key: string;
  readonly text: string;
}

/** The used part of BullMQ, which is no dependency of Carillon. */
interface BullMq {
  readonly Queue: new (
    name: string,
    options: object,
  ) => {
    add(name: string, data: QueuedReminder, options: object): Promise<unknown>;
    addBulk(jobs: readonly { name: string; data: QueuedReminder; opts: object }[]): Promise<unknown>;
  };
  readonly Worker: new (
    name: string,
    work: (job: { data: QueuedReminder }) => Promise<void>,
    options: object,
  ) => {
    waitUntilReady(): Promise<unknown>;
  };
}

export const queueName = 'remind';

export const loadBullMq = (folder: string): BullMq => createRequire(join(folder, 'package.json'))('bullmq');

/** Returns null if BullMQ isn't selected. Without a selection, it is left out if it isn't installed. */
export function selectedBullMq({ systems, bullmq: folder }: ComparisonOptions): StartDeliverer | null {
  if (systems.length > 0 && !systems.includes('bullmq')) return null;
  const redis = programInPath('redis-server');
  if (folder !== null && redis !== null) return (scope, url) => startBullMq(scope, folder, redis, url);
  const advice =
    "BullMQ requires redis-server in PATH, and --bullmq with a folder in which 'npm install bullmq ioredis' has run";
  if (systems.length > 0 || folder !== null) throw new Error(advice);
  process.stderr.write(`bench: ${advice}, so it is left out\n`);
  return null;
}

async function startBullMq(scope: Scope, folder: string, redisProgram: string, applicationUrl: string) {
  const [port, httpPort] = await freePorts(2);
  const place = ['--bind', '127.0.0.1', '--port', String(port), '--dir', scope.makeDirectory()];
  const durability = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];
  const redis = spawn(redisProgram, [...place, ...durability], { stdio: ['ignore', 'pipe', 'inherit'] });
  scope.ownProcess(redis);
  let output = '';
  redis.stdout.on('data', (bytes) => {
    output += bytes;
  });
  await until('Redis is ready', async () => output.includes('Ready to accept connections'));

  assert(redis.pid !== undefined, 'Redis must have started');
  const workerPid = await startProgram(scope, './bullmq-process.js', [folder, String(port), applicationUrl]);
  const apiPid = await startProgram(scope, './bullmq-api-process.js', [folder, String(port), String(httpPort)]);
  return { pids: [redis.pid, workerPid, apiPid], url: `http://127.0.0.1:${httpPort}`, acceptsLists: true };
}

/** Returns the PID when the program is ready. */
async function startProgram(scope: Scope, path: string, args: readonly string[]): Promise<number> {
  const child = fork(new URL(path, import.meta.url), args);
  scope.ownProcess(child);
  await Promise.race([once(child, 'message'), once(child, 'exit')]);
  assert(child.pid !== undefined && child.exitCode === null, 'BullMQ must have started');
  return child.pid;
}
