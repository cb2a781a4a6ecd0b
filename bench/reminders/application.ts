import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { Scope } from '../frame/scope.ts';

/** The suite fails if no reminder arrives for this long. */
const SILENCE_MS = 60_000;

/** Starts a server that records when the call for each key first arrives. */
export async function startApplication(scope: Scope) {
  const arrivals = new Map<string, number>();
  const server = createServer((request, response) => {
    const key = request.url?.slice(1) ?? '';
    if (!arrivals.has(key)) arrivals.set(key, Date.now());
    request.resume().on('end', () => response.end('ok'));
  }).listen(0, '127.0.0.1');
  scope.defer(() => {
    server.close();
    server.closeAllConnections();
  });
  await once(server, 'listening');
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, arrivals };
}

/** Returns the time of the last arrival. At `untilMs`, it returns even if some are missing. */
export async function untilAllArrived(
  arrivals: ReadonlyMap<string, number>,
  count: number,
  untilMs = Number.POSITIVE_INFINITY,
): Promise<number> {
  let [seen, seenAtMs] = [0, Date.now()];
  while (arrivals.size < count && Date.now() < untilMs) {
    await pause(100);
    if (arrivals.size > seen) [seen, seenAtMs] = [arrivals.size, Date.now()];
    if (Date.now() - seenAtMs > SILENCE_MS) throw new Error(`only ${seen} of ${count} reminders have arrived`);
  }
  return [...arrivals.values()].at(-1) ?? 0;
}
