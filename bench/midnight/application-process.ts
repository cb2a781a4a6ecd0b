import { once } from 'node:events';
import { createServer, type RequestListener, type ServerResponse } from 'node:http';
import { assert } from '../../src/common/assert.ts';
import { sampleLog } from './logs.ts';
import { type Behaviour, type Calls, type Listening, rateLimit, slowAnswerMs } from './protocol.ts';

/** The application that the jobs call, each with its own path. It responds to every message with its counts. */

const behaviour = process.argv[2] as Behaviour;
const logs = Array.from({ length: behaviour === 'printing' ? 100 : 0 }, (_, seed) => sampleLog(seed));

const answers: Readonly<Record<Behaviour, (response: ServerResponse) => void>> = {
  instant: (response) => response.end('done'),
  slow: (response) => setTimeout(() => response.end('done'), slowAnswerMs),
  failing: (response) => response.writeHead(500).end('the database is down'),
  hanging: () => {},
  limited: (response) => response.end('done'),
  printing: (response) => response.end(logs[called.size % logs.length]),
};
/** Dkron opens a connection for each job. */
const backlog = 65_535;

const answer = answers[behaviour];
const called = new Set<string>();
const repeated = new Set<string>();
const unrelatedAtMs: number[] = [];
let firstAtMs: number | null = null;
let lastAtMs: number | null = null;

let refused = 0;
const callsInWindows: number[] = [];

/** Counts a call, and returns its `Retry-After` if it exceeds the limit. */
function retryAfterSeconds(): number | null {
  const passedMs = firstAtMs === null ? 0 : Date.now() - firstAtMs;
  const window = Math.floor(passedMs / rateLimit.windowMs);
  const calls = (callsInWindows[window] ?? 0) + 1;
  callsInWindows[window] = calls;
  return calls <= rateLimit.calls ? null : Math.ceil(((window + 1) * rateLimit.windowMs - passedMs) / 1_000);
}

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
    const retryAfter = behaviour === 'limited' ? retryAfterSeconds() : null;
    if (retryAfter !== null) {
      refused += 1;
      response.writeHead(429, { 'Retry-After': retryAfter }).end('too many requests');
      return;
    }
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
  const calls: Calls = { jobs: called.size, repeatedJobs: repeated.size, refused, firstAtMs, lastAtMs, unrelatedAtMs };
  process.send?.(calls);
});
process.once('disconnect', () => process.exit(0));
process.send?.(listening);
