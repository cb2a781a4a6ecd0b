import { afterAll, beforeAll, expect, it } from 'vitest';
import { snapshotLimits } from '../../actors/state/limits.ts';
import { assert } from '../../src/common/assert.ts';
import { stateMachineLimits } from '../../src/state/machine/limits.ts';
import { Fleet } from './support/fleet.ts';
import type { OneNode } from './support/one-node.ts';

const usual = [{ ...snapshotLimits }, { ...stateMachineLimits }];
beforeAll(() => {
  Object.assign(snapshotLimits, { snapshotPartBytes: 2_000 });
  Object.assign(stateMachineLimits, { snapshotMs: 5_000 });
});
afterAll(() => {
  Object.assign(snapshotLimits, usual[0]);
  Object.assign(stateMachineLimits, usual[1]);
});

const countLines = ({ node }: OneNode, text: string): number =>
  node.logLines.filter(({ message }) => message.includes(text)).length;

/** A server with a slow disk has begun to copy the state, which takes several times `snapshotMs`. */
function beginCopy(leaderDiskBytes: number | null = null) {
  const fleet = new Fleet(1, { servers: 3, agents: 0, keepsFewEntries: true });
  const leader = fleet.awaitLeader();
  const [slow, other] = fleet.servers.filter((server) => server !== leader);
  assert(slow !== undefined && other !== undefined, 'there must be two followers');
  const read = (path: string): string => {
    const end = fleet.request(other, 'GET', path);
    return end.type === 'answered' ? String(end.answer.body) : end.type;
  };
  let written = 0;
  const writeFor = (seconds: number): void => {
    for (let left = 10 * seconds; left > 0; left -= 1) {
      written += 1;
      const body = JSON.stringify({ value: String(written).padEnd(1_500, 'x') });
      expect(fleet.request(leader, 'PUT', `/v1/vars/v${written % 50}`, body)).toMatchObject({
        answer: { status: 200 },
      });
      fleet.simulation.runFor(100);
    }
  };
  fleet.simulation.runFor(1_000);
  leader.node.disk.capacityBytes = leaderDiskBytes;
  slow.crash();
  writeFor(10);
  slow.node.disk.slownessMs = 800;
  slow.node.start();
  writeFor(4);
  const percent = (): number => Number(/"copied_percent": ?(\d+)/.exec(read('/v1/servers'))?.[1]);
  return { fleet, leader, slow, read, writeFor, percent };
}

it('a slow server catches up with a single copy of the state while the log advances, and its progress is shown', () => {
  const { fleet, leader, slow, writeFor, percent } = beginCopy();
  const early = percent();
  writeFor(6);
  expect(percent()).toBeGreaterThan(early);
  expect(percent()).toBeLessThan(100);
  writeFor(25);
  expect([countLines(slow, 'copying a snapshot'), countLines(slow, 'copied the state')]).toEqual([1, 1]);
  fleet.simulation.runFor(3_000);
  expect(slow.read()?.appliedIndex()).toBe(leader.read()?.appliedIndex());
  expect(percent()).toBeNaN();
}, 120_000);

it("a copy ends with a problem before the leader's disk refuses changes", () => {
  const { leader, slow, writeFor, read } = beginCopy(800_000);
  slow.node.disk.slownessMs = 3_000;
  let problems = '';
  for (let second = 0; second < 60 && countLines(leader, 'nearly full') === 0; second += 1) {
    problems = read('/v1/problems');
    writeFor(1);
  }
  expect(problems).toContain(`The disk of ${leader.node.name} has only`);
  writeFor(10);
  expect(countLines(slow, 'the copy of the state begins again')).toBe(1);
}, 120_000);
