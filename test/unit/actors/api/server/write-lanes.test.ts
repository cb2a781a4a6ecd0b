import { beforeEach, expect, it } from 'vitest';
import { routes } from '../../../../../actors/api/routes.ts';
import { addingRoutes, type Priority, relievingRoutes } from '../../../../../actors/api/server/priorities.ts';
import { limits as laneLimits, WriteLanes } from '../../../../../actors/api/server/write-lanes.ts';
import { limits } from '../../../../../actors/api/server/write-pacer.ts';
import { monoMs } from '../../../../../src/common/units.ts';

let nowMs: number;
let lanes: WriteLanes;
let inProgress: (() => void)[];
let refusals: number;

beforeEach(() => {
  nowMs = 0;
  lanes = new WriteLanes(() => monoMs(nowMs));
  inProgress = [];
  refusals = 0;
});

interface Load {
  readonly clients: number;
  readonly writeMs: number;
  readonly attemptsPerSecond: number;
  readonly priority?: Priority;
  readonly requestBytes?: number;
}

/** For half a minute, each client sends its next request when it has a response. Returns the final concurrency. */
function play({ clients, writeMs, attemptsPerSecond, priority = 'low', requestBytes = 0 }: Load): number {
  const lane = lanes.of(priority);
  const refuse = (): void => {
    refusals += 1;
  };
  for (const endMs = nowMs + 30_000; nowMs < endMs; nowMs += 10) {
    if (nowMs % writeMs === 0) for (const end of inProgress.splice(0)) end();
    if (nowMs % 1_000 === 0) {
      lanes.attemptsStarted(attemptsPerSecond);
      lanes.sweep();
    }
    while (inProgress.length + lane.waiting < clients) lane.submit((end) => inProgress.push(end), refuse, requestBytes);
    lanes.check();
  }
  return inProgress.length;
}

const flood = { clients: 500, writeMs: 500, attemptsPerSecond: laneLimits.busyAttempts };

it('a flood of new work yields to due work, and what waits for too long is refused', () => {
  expect(play(flood)).toBe(limits.minYieldingWrites);
  expect(refusals).toBeGreaterThan(0);
});

it.each<readonly [string, Partial<Load>]>([
  ['few runs start, as behind a small pool', { attemptsPerSecond: 5 }],
  ['the servers have time left, as with a slow application', { writeMs: 30 }],
  ['they add no work', { priority: 'normal' }],
  ['they end work', { priority: 'high' }],
])('requests are not held back if %s', (_, load) => {
  expect(play({ ...flood, ...load })).toBe(limits.minConcurrentWrites);
  expect(refusals).toBe(0);
});

it.each([{ attemptsPerSecond: 0 }, { writeMs: 30 }])('new work regains its pace after an overload: %o', (relief) => {
  play(flood);
  expect(play({ ...flood, ...relief })).toBe(limits.minConcurrentWrites);
});

it('an ordinary number of clients is not refused, even if each write takes a second', () => {
  play({ ...flood, clients: limits.floodWrites, writeMs: 1_000 });
  expect(refusals).toBe(0);
});

it('large requests are written one at a time', () => {
  expect(play({ clients: 8, writeMs: 200, attemptsPerSecond: 0, requestBytes: 150_000 })).toBe(1);
});

it('each route with a priority exists, and all inbound routes are refused last', () => {
  const targets = routes.map(({ method, pattern }) => `${method} ${pattern}`);
  expect([...addingRoutes, ...relievingRoutes].filter((target) => !targets.includes(target))).toEqual([]);
  const inbound = routes.filter(({ access }) => access === 'inbound');
  expect(new Set(inbound.map(({ priority }) => priority))).toEqual(new Set(['high']));
});
