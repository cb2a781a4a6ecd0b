import { once } from 'node:events';
import { createServer, type RequestListener, type ServerResponse } from 'node:http';
import { assert } from '../../src/common/assert.ts';
import { type Behaviour, type Calls, type Listening, slowAnswerMs } from './protocol.ts';

/** The application that the jobs call, each with its own path. It responds to every message with its counts. */

const answers: Readonly<Record<Behaviour, (response: ServerResponse) => void>> = {
  instant: (response) => response.end('done'),
  slow: (response) => setTimeout(() => response.end('done'), slowAnswerMs),
  failing: (response) => response.writeHead(500).end('the database is down'),
  hanging: () => {},
};
/** Dkron opens a connection for each job. */
const backlog = 65_535;

const answer = answers[process.argv[2] as Behaviour];
const called = new Set<string>();
const repeated = new Set<string>();
const unrelatedAtMs: number[] = [];
let firstAtMs: number | null = null;
let lastAtMs: number | null = null;

async function listen(listener: RequestListener): Promise<number> {
  // Without a time limit, the application never closes a connection just when a job uses it again.
  const server = createServer({ keepAliveTimeout: 0 }, listener);
  await once(server.listen({ host: '127.0.0.1', port: 0, backlog }), 'listening');
  const address = server.address();
  assert(address !== null && typeof address === 'object', 'the application listens on a port');
  return address.port;
}

const listening: Listening = {
  port: await listen(({ url = '' }, response) => {
    if (called.has(url)) repeated.add(url);
    called.add(url);
    lastAtMs = Date.now();
    firstAtMs ??= lastAtMs;
    answer(response);
  }),
  unrelatedPort: await listen((_request, response) => {
    unrelatedAtMs.push(Date.now());
    answers.instant(response);
  }),
};

process.on('message', () => {
  const calls: Calls = { jobs: called.size, repeatedJobs: repeated.size, firstAtMs, lastAtMs, unrelatedAtMs };
  process.send?.(calls);
});
process.once('disconnect', () => process.exit(0));
process.send?.(listening);
