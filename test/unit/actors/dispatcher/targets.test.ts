import { describe, expect, it } from 'vitest';
import { chooseTargets } from '../../../../actors/dispatcher/core/choose-targets.ts';
import { epoch, nodeName, wallMs, wallNs } from '../../../../src/common/units.ts';
import { selectorOf } from '../../../../src/state/nodes/node-selector.ts';
import type { Worker } from '../../../../src/state/nodes/targets.ts';
import { retryAt } from '../../../../src/state/runs/retries/retry-pauses.ts';

const first = { below: () => 0 };

function worker(name: string, tags: Record<string, string>): Worker {
  return { node: nodeName(name), epoch: epoch(1), tags };
}

/** The same nodes as in Dkron's tests. */
const fleet = [
  worker('test1', { tag: 'test', extra: 'no', additional: 'value', additional2: 'value2' }),
  worker('test2', { tag: 'test', extra: 'tag', additional: 'value', additional2: 'value2' }),
  worker('test3', { tag: 'test_client', extra: 'tag', additional: 'value', additional2: 'value2' }),
];

const nodes = (tags: Record<string, string> | null) =>
  chooseTargets(fleet, selectorOf(tags), first).map((target) => target.node);

describe('choosing targets', () => {
  it.each([
    [{ tag: 'test:2' }, ['test1', 'test2']],
    [{ tag: 'test:1' }, ['test1']],
    [null, ['test1', 'test2', 'test3']],
    [{ tag: 'test_client:1' }, ['test3']],
    [{ tag: 'no_tag' }, []],
    [{ foo: 'bar:1', tag: 'test:2' }, []],
    [{ tag: 'test:2', extra: 'tag:2' }, ['test2']],
    [{ tag: 'test:invalid' }, []],
    [{ tag: 'test:-1' }, []],
    [{ tag: 'test:0' }, []],
    [{ tag: 'test:99999999999999999999' }, []],
    [{ tag: 'test:1:2' }, ['test1', 'test2']],
  ])('returns the matching nodes for %j', (tags, expected) => {
    expect(nodes(tags)).toEqual(expected);
  });

  it('uses the smallest node count if several tags of a job contain a node count', () => {
    expect(selectorOf({ key1: 'value1:2', key2: 'value2:5' })).toMatchObject({
      tags: { key1: 'value1', key2: 'value2' },
      count: 2,
    });
  });

  it('selects no node twice for the same run, and selects every node at some time', () => {
    const seen = new Set<string>();
    for (let seed = 0; seed < 9; seed += 1) {
      const chooser = { below: (bound: number) => seed % bound };
      const chosen = chooseTargets(fleet, selectorOf({ additional: 'value:2' }), chooser).map((target) => target.node);
      expect(new Set(chosen).size).toBe(2);
      for (const node of chosen) seen.add(node);
    }
    expect(seen.size).toBe(3);
  });
});

describe('the default retry delay, as in Dkron', () => {
  it.each([
    [100, 2, 1_000],
    [500, 2, 1_000],
    [999, 3, 1_500],
    [1_000, 2, 1_500],
    [10_000, 2, 3_000],
    [10_000, 5, 4_500],
    [60_000, 2, 4_000],
    [600_000, 3, 6_500],
    [3_600_000, 5, 8_500],
  ])('after a run of %i ms before attempt %i is %i ms', (elapsedMs, attempt, pauseMs) => {
    const now = wallMs(5_000);
    expect(retryAt(wallNs(0n), wallNs(BigInt(elapsedMs) * 1_000_000n), now, attempt)).toBe(now + pauseMs);
  });
});
