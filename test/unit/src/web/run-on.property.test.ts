import fc from 'fast-check';
import { expect, it } from 'vitest';
import { Nodes } from '../../../../actors/dispatcher/core/nodes.ts';
import { epoch, nodeName } from '../../../../src/common/units.ts';
import { workerOf } from '../../../../src/state/nodes/targets.ts';
import { matchesOf, readRunOn, type Tags, tagsFor, targetsOf, writeRunOn } from '../../../../src/web/format/run-on.ts';

const region = 'eu';
const value = fc.constantFrom('a', 'b');
const nodes = fc.array(fc.record({ role: value, zone: value }), { minLength: 1, maxLength: 4 });
const condition = fc.constantFrom('a', 'b', 'a or b', 'except a', 'except a or c');
const count = fc.constantFrom('', '', ':1', ':2', ':0', ':x', ':1:2', ':-1');
const jobTags: fc.Arbitrary<Tags> = fc
  .record(
    {
      role: fc.tuple(condition, count).map((parts) => parts.join('')),
      zone: fc.tuple(condition, count).map((parts) => parts.join('')),
      region: count.map((text) => region + text),
    },
    { requiredKeys: [] },
  )
  .map((tags) => ({ ...tags }));
const untagged = fc.constantFrom('all' as const, 'one' as const);

/** Returns the number of nodes on which the server starts the job. */
function startedOn(tags: Tags, members: readonly Tags[], rule: 'all' | 'one'): number {
  const cluster = new Nodes({ below: () => 0 });
  cluster.untagged = rule;
  const known = members.map((own, at) => workerOf(nodeName(`n${at}`), epoch(1), { ...own, region }));
  for (const node of cluster.setWorkers(known, [])) node.status = 'reported';
  return cluster.choose(tags, () => 0).length;
}

it('the form shows on how many nodes the server runs a job, for all tags and cluster settings', () => {
  fc.assert(
    fc.property(jobTags, nodes, untagged, (tags, members, rule) => {
      const placement = { untagged: rule, region };
      const shown = readRunOn(tags, placement);
      const listed = members.map((own, at) => ({ Name: `n${at}`, Tags: { ...own, region }, Status: 1 }));
      const matching = Number.parseInt(matchesOf(shown.tags, listed, placement).words, 10) || 0;
      expect(startedOn(tags, members, rule)).toBe(Math.min(shown.count ?? matching, matching));

      for (const selected of [1, null]) {
        const written = writeRunOn({ ...shown, count: selected }, placement);
        expect(readRunOn(written, placement)).toEqual({ ...shown, count: selected });
        expect(startedOn(written, members, rule)).toBe(Math.min(selected ?? matching, matching));
        // "One node" is still correct if the cluster setting changes.
        if (selected === 1) expect(startedOn(written, members, 'all')).toBe(Math.min(1, matching));
      }
    }),
    { numRuns: 1_000 },
  );
});

it('draining and cordoned nodes are included, and labelled', () => {
  const node = (Name: string, Status: number) => ({ Name, Status, Tags: { region, role: 'gpu' } });
  const words = (...members: ReturnType<typeof node>[]) =>
    matchesOf({ role: 'gpu' }, members, { untagged: 'all', region });
  expect(words(node('a', 2))).toEqual({ words: '1 node matches, draining', nodes: ['a (draining)'], isBad: true });
  expect(words(node('b', 2), node('a', 1), node('c', 4))).toEqual({
    words: '2 nodes match, 1 draining',
    nodes: ['a', 'b (draining)'],
    isBad: false,
  });
  expect(words()).toEqual({ words: 'No node matches', nodes: [], isBad: true });
  const cordoned = { ...node('d', 1), cordon: { node: 'd', by: 'ann', since: '2026-12-24T09:00:00Z' } };
  expect(words(cordoned)).toEqual({ words: '1 node matches, cordoned', nodes: ['d (cordoned)'], isBad: true });
  expect(words(cordoned, node('b', 2), node('a', 1)).words).toBe('3 nodes match, 1 cordoned, 1 draining');
});

it('a job with the tag `node` can run on the node with this name', () => {
  const members = ['web1', 'web2'].map((Name) => ({ Name, Status: 1, Tags: { region, role: 'web' } }));
  const namesFor = (tags: Tags) => targetsOf(tags, members).map(({ Name }) => Name);
  expect(namesFor({ node: 'web1' })).toEqual(['web1']);
  expect(namesFor({ node: 'web2:1', role: 'web' })).toEqual(['web2']);
  expect(namesFor({ node: 'web3' })).toEqual([]);
});

it('an outbound agent only matches jobs that select it by its name or by a tag of an admin', () => {
  const members = [{ Name: 'web1', Status: 1, Tags: { region, dc: 'dc1', role: 'web', carillon_outbound: 's1' } }];
  const selections: readonly Tags[] = [{}, { region, dc: 'dc1:1' }, { node: 'web1' }, { region, role: 'web:1' }];
  expect(selections.map((tags) => targetsOf(tags, members).length)).toEqual([0, 0, 1, 1]);
});

it('a node that only runs kubernetes jobs matches those, but no shell job', () => {
  const Tags = { region, carillon_kubernetes: 'on', carillon_only: 'carillon_kubernetes' };
  const wordsFor = (executor: string) => {
    const tags = tagsFor({ executor, executor_config: { image: 'busybox' } }, { node: 'k1' });
    return matchesOf(tags, [{ Name: 'k1', Status: 1, Tags }], { untagged: 'one', region }).words;
  };
  expect(['shell', 'kubernetes'].map(wordsFor)).toEqual(['No node matches', '1 node matches']);
});

it('the form writes the tags that it has read, unless the user changes them', () => {
  const placement = { untagged: 'one', region } as const;
  const stored: readonly Tags[] = [
    { role: 'web or api' },
    { rack: 'except r7', role: 'web or api:2' },
    { node: 'except s1', region },
    { node: 'except s1', region: `${region}:1` },
  ];
  expect(stored.map((tags) => writeRunOn(readRunOn(tags, placement), placement))).toEqual(stored);
});
