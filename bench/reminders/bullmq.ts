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
import { jobCalling, reminderText } from './reminder.ts';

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
    close(): Promise<void>;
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
  const [port] = await freePorts(1);
  const place = ['--bind', '127.0.0.1', '--port', String(port), '--dir', scope.makeDirectory()];
  const durability = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];
  const redis = spawn(redisProgram, [...place, ...durability], { stdio: ['ignore', 'pipe', 'inherit'] });
  scope.ownProcess(redis);
  let output = '';
  redis.stdout.on('data', (bytes) => {
    output += bytes;
  });
  await until('Redis is ready', async () => output.includes('Ready to accept connections'));

  const worker = fork(new URL('./bullmq-process.js', import.meta.url), [folder, String(port), applicationUrl]);
  scope.ownProcess(worker);
  await Promise.race([once(worker, 'message'), once(worker, 'exit')]);
  assert(redis.pid !== undefined && worker.pid !== undefined && worker.exitCode === null, 'BullMQ must have started');

  const { Queue } = loadBullMq(folder);
  const queue = new Queue(queueName, { connection: { host: '127.0.0.1', port } });
  scope.defer(() => queue.close());
  const retries = { attempts: jobCalling('').retries + 1, backoff: { type: 'exponential', delay: 10_000 } };
  return {
    pids: [redis.pid, worker.pid],
    async plan(key: string, atMs: number) {
      const timestamp = Date.now();
      const delay = Math.max(0, atMs - timestamp);
      await queue.add(queueName, { key, text: reminderText }, { jobId: key, timestamp, delay, ...retries });
    },
  };
}
