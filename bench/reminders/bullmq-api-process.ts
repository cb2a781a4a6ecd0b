// The smallest HTTP API in front of BullMQ. It takes the same requests as Carillon, but checks nothing.
import { createServer, type IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import { loadBullMq, type QueuedReminder, queueName } from './bullmq.ts';
import { jobCalling } from './reminder.ts';

interface Plan {
  readonly at: string;
  readonly params: QueuedReminder;
}

const [folder = '', redisPort, httpPort] = process.argv.slice(2);
const { Queue } = loadBullMq(folder);
const queue = new Queue(queueName, { connection: { host: '127.0.0.1', port: Number(redisPort) } });
const retries = { attempts: jobCalling('').retries + 1, backoff: { type: 'exponential', delay: 10_000 } };

function optionsOf({ at, params }: Plan): object {
  const timestamp = Date.now();
  const delay = Math.max(0, Date.parse(at) - timestamp);
  return { jobId: params.key, timestamp, delay, ...retries };
}

/** Returns the status of the response. */
async function add(request: IncomingMessage): Promise<number> {
  const body = (await json(request)) as Plan | { readonly runs: readonly Plan[] };
  if ('runs' in body) {
    await queue.addBulk(body.runs.map((plan) => ({ name: queueName, data: plan.params, opts: optionsOf(plan) })));
    return 200;
  }
  await queue.add(queueName, body.params, optionsOf(body));
  return 201;
}

const server = createServer({ keepAliveTimeout: 600_000 }, async (request, response) => {
  response.statusCode = await add(request);
  response.end('{}');
});
server.listen(Number(httpPort), '127.0.0.1', () => process.send?.('ready'));
