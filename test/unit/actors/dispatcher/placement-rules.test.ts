import { expect, it } from 'vitest';
import { Nodes } from '../../../../actors/dispatcher/core/nodes.ts';
import { PlacementRules } from '../../../../actors/dispatcher/core/placement-rules.ts';
import { epoch, jobName, nodeName } from '../../../../src/common/units.ts';

it('with placement `sticky`, jobs are distributed evenly, and only the jobs of a removed node move', () => {
  const rules = new PlacementRules(new Nodes({ below: () => 0 }), {
    get: () => undefined,
    job: () => undefined,
    attemptsByRun: () => [],
  });
  const names = ['a', 'b', 'c', 'd'];
  const nodesWithout = (removed: string): readonly (string | undefined)[] => {
    const left = names.filter((name) => name !== removed);
    const workers = left.map((name) => ({ node: nodeName(name), epoch: epoch(1), tags: {} }));
    return Array.from({ length: 200 }, (_, at) => rules.order(workers, 'sticky', jobName(`job${at}`))[0]?.node);
  };
  const before = nodesWithout('');
  const counts = names.map((name) => before.filter((node) => node === name).length);
  for (const count of counts) expect(count).toBeGreaterThan(20);
  const after = nodesWithout('c');
  expect(after.filter((node, at) => node !== before[at]).length).toBe(counts[2]);
});
