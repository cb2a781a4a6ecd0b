import { describe, expect, it } from 'vitest';
import { withNode } from '../support/processes/node-process.ts';
import { needsProc } from '../support/processes/programs.ts';
import { compareLateness, measureOverload, type OverloadOptions, type Phase } from './support/load/overload.ts';
import { missingClients } from './support/load/overload-clients.ts';

/**
 * A small version of the test, which doesn't check how late jobs start. `npm run campaign overload` runs the full
 * version: it prints the start delays, and fails if they are too long.
 */
const small: OverloadOptions = {
  // This load is too high for any machine.
  times: [200],
  webSockets: 200,
  deafWebSockets: 20,
  slowWriters: 20,
  slowReaders: 2,
  listenTo: 'one-job',
  seconds: 2,
  duePerSecond: 20,
  untilRefused: true,
};
const asked = process.env.OVERLOAD;
const options: OverloadOptions = asked === undefined ? small : JSON.parse(asked);

function print(phase: Phase, unloaded: Phase): void {
  const { what, lateness, counts, seconds, memoryMiB, loadAverage } = phase;
  const { due, started, p50Ms, p99Ms, mostMs } = lateness;
  console.log(
    `${what}: ${started} of ${due} started, delay p50 ${p50Ms} ms, p99 ${p99Ms} ms, maximum ${mostMs} ms; ` +
      `${compareLateness(phase, unloaded, options).text}; ` +
      `memory ${memoryMiB} MiB, load average ${loadAverage.toFixed(1)}; in ${seconds.toFixed(0)} s ${JSON.stringify(counts)}`,
  );
}

function missedTargets([unloaded, ...loaded]: readonly Phase[]): string[] {
  if (unloaded === undefined) return [];
  return loaded.filter((one) => compareLateness(one, unloaded, options).isMet === false).map(({ what }) => what);
}

describe('a node whose API is overloaded', needsProc, () => {
  it('a node with an overloaded API launches all due jobs, and rejects excess requests', {
    timeout: 900_000,
  }, async () => {
    await withNode({}, async (node) => {
      const phases = await measureOverload(node, options, asked === undefined ? () => undefined : print);
      for (const { what, lateness, counts } of phases) {
        expect(lateness, what).toMatchObject({ started: lateness.due, doubled: 0 });
        expect(counts['refused without Retry-After'], what).toBeUndefined();
      }
      expect(phases.at(-1)?.counts.heard, 'events that clients have received').toBeGreaterThan(0);
      expect((await node.request({ method: 'GET', path: '/v1/jobs/read-0' })).status).toBe(200);
      if (asked !== undefined) expect(missedTargets(phases), 'loads with which the target was missed').toEqual([]);
    });
  });
});

describe('the verdict on start delays under load', () => {
  const lateness = (p99Ms: number) => ({ due: 1, started: 1, doubled: 0, p50Ms: 1, p99Ms, mostMs: p99Ms });

  const beyond = { times: 20, answered: 99, refused: 10 };

  it.each([
    ['twice the latency meets the target', { p99Ms: 20 }, /^p99 is 2.00 x .*: met$/, true],
    ['later', { p99Ms: 21 }, /^p99 is 2.10 x .*: missed$/, false],
    ['a machine that was busy before is mentioned', { loadAverage: 1_000 }, /: met, .*busy before$/, true],
    ['a lower load than required has no verdict', { times: 9 }, /^p99 is 2.00 x the unloaded one$/, null],
    ['a missing start fails the target', { started: 0 }, /: missed$/, false],
    ['too few responses have no verdict', { answered: 94 }, /; no verdict: only 94 % of .* or refused$/, null],
    ['too few clients have no verdict', { webSockets: 9_999 }, /^p99 is 2.00 x the unloaded one$/, null],
    [
      'overload with some rejected requests meets the target',
      { ...beyond, p99Ms: 900 },
      /^p99 is 90.00 x .* required: met, 10 requests were/,
      true,
    ],
    [
      'overload with rejected requests and late starts fails the target',
      { ...beyond, p99Ms: 1_001 },
      /: missed, 10 requests were refused$/,
      false,
    ],
    [
      'overload with rejected and pending requests meets the target',
      { ...beyond, answered: 50 },
      /: met, 10 requests were refused$/,
      true,
    ],
    [
      'overload without rejected requests meets the target',
      { ...beyond, refused: 0 },
      /: met, all was answered, and nothing refused$/,
      true,
    ],
    [
      'overload without rejected requests and with late starts fails the target',
      { ...beyond, refused: 0, p99Ms: 1_001 },
      /: missed, all was answered/,
      false,
    ],
    ['more, neither', { ...beyond, refused: 0, answered: 94 }, /; no verdict: .* and nothing refused$/, null],
  ])('%s', (_, change, verdict, isMet) => {
    const { p99Ms, loadAverage, times, webSockets, started, answered, refused } = {
      p99Ms: 20,
      loadAverage: 0,
      times: 10,
      webSockets: 10_000,
      started: 1,
      answered: 99,
      refused: 10,
      ...change,
    };
    const unloaded = { lateness: lateness(10), loadAverage };
    const refusals = refused === 0 ? {} : { 'POST 503': refused };
    const counts = { 'GET sent': 90, 'GET 200': answered - refused, 'GET unanswered': 1, 'POST sent': 10, ...refusals };
    const phase = { times, lateness: { ...lateness(p99Ms), started }, counts };
    const comparison = compareLateness(phase, unloaded, { webSockets });
    expect(comparison.text).toMatch(verdict);
    expect(comparison.isMet).toBe(isMet);
  });
});

describe('WebSocket clients that could not connect', () => {
  const plan = { ...small, webSockets: 2_000 };

  it('failed WebSocket connections are reported, together with the open-file limit if that is the cause', () => {
    const counts = { open: 1_999, refused: 1, closed: 0 };
    expect(missingClients({ ...counts, open: 2_000 }, plan, 1_024)).toBeNull();
    expect(missingClients(counts, plan, 1_024)).toMatch(/^only 1999 of 2000 .*ulimit -n/);
    expect(missingClients(counts, plan, 20_000)).toMatch(/^only 1999 of 2000 (?!.*ulimit)/);
  });
});
