// A worker of BullMQ that makes the same call as Carillon's job.
import { Pool } from 'undici';
import { ask } from '../support/http.ts';
import { loadBullMq, type QueuedReminder, queueName } from './bullmq.ts';

/** As many calls as a node of Carillon makes to one host by default. */
const connections = 20;
/** Like such a node, the worker holds a reserve of jobs, so that no connection waits for the disk. */
const concurrency = 128;

const [folder = '', port, applicationUrl = ''] = process.argv.slice(2);
const pool = new Pool(applicationUrl, { connections });

async function deliver({ data: { key, text } }: { data: QueuedReminder }): Promise<void> {
  await ask(pool, { method: 'POST', path: `/${key}`, body: JSON.stringify({ text }), status: 200 });
}

const { Worker } = loadBullMq(folder);
const worker = new Worker(queueName, deliver, { connection: { host: '127.0.0.1', port: Number(port) }, concurrency });
await worker.waitUntilReady();
process.send?.('ready');
