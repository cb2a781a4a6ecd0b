import fc from 'fast-check';
import { expect, it } from 'vitest';
import { Nodes } from '../../../../../actors/dispatcher/core/nodes.ts';
import type { StringMap } from '../../../../../src/common/string-map.ts';
import { epoch, monoMs, nodeName } from '../../../../../src/common/units.ts';
import { hasNode, liveTags } from '../../../../../src/state/nodes/live-tags.ts';
import { selectorOf } from '../../../../../src/state/nodes/node-selector.ts';
import { tagsWithName, workerOf } from '../../../../../src/state/nodes/targets.ts';

/** What a person means. The naive matcher reads this, and the selector the text that is written for it. */
interface Wish {
  readonly key: string;
  readonly values: readonly string[];
  readonly excludes: boolean;
}

const names = ['a', 'b', 'c', 'd', 'e'];
const value = fc.constantFrom('a', 'b', 'c');
const wishOf = (excludes: fc.Arbitrary<boolean>): fc.Arbitrary<Wish> =>
  fc.record({
    key: fc.constantFrom('role', 'rack', 'dc', 'node'),
    values: fc.uniqueArray(value, { minLength: 1 }),
    excludes,
  });
const wishes = fc.uniqueArray(wishOf(fc.boolean()), { selector: ({ key }) => key, maxLength: 3 });
const count = fc.constantFrom(null, null, 1, 2);
const untagged = fc.constantFrom('all' as const, 'one' as const);
const ownTags: fc.Arbitrary<StringMap> = fc
  .record(
    {
      role: fc.oneof(value, value, fc.constant('a or b')),
      rack: value,
      dc: value,
      carillon_outbound: fc.constant('s1'),
    },
    { requiredKeys: [] },
  )
  .map((tags) => ({ ...tags }));
const fleet = fc.array(ownTags, { minLength: 1, maxLength: names.length });
const named = (all: readonly StringMap[]) => all.map((tags, at) => ({ name: nodeName(names[at] ?? ''), tags }));

const write = (all: readonly Wish[], most: number | null): StringMap =>
  Object.fromEntries(
    all.map(({ key, values, excludes }, at) => [
      key,
      `${excludes ? 'except ' : ''}${values.join(' or ')}${at === 0 && most !== null ? `:${most}` : ''}`,
    ]),
  );

function matchesNaively(all: readonly Wish[], name: string, tags: StringMap): boolean {
  let isAddressed = tags.carillon_outbound === undefined;
  for (const { key, values, excludes } of all) {
    const own = key === 'node' ? name : tags[key];
    const isAmong = values.some((one) => one === own);
    if (excludes ? isAmong : !isAmong && own !== values.join(' or ')) return false;
    if (!excludes && key !== 'dc') isAddressed = true;
  }
  return isAddressed;
}

function chosenBy(dispatcher: Nodes, members: ReturnType<typeof named>, tags: StringMap): readonly string[] {
  const workers = members.map((member) => workerOf(member.name, epoch(1), member.tags));
  for (const node of dispatcher.setWorkers(workers, [])) dispatcher.markReported(node);
  dispatcher.setListed(monoMs(0), new Map(workers.map((worker) => [worker.node, worker.tags])), new Set());
  return dispatcher.choose(tags, () => 0).map(({ node }) => node);
}

const newDispatcher = (rule: 'all' | 'one'): Nodes => Object.assign(new Nodes({ below: () => 0 }), { untagged: rule });

it('the selector and its indexes find the same nodes as a naive matcher, while the tags of the nodes change', () => {
  fc.assert(
    fc.property(wishes, count, untagged, fc.array(fleet, { minLength: 2, maxLength: 4 }), (all, most, rule, fleets) => {
      const tags = write(all, most);
      const selector = selectorOf(tags);
      const dispatcher = newDispatcher(rule);
      const usual = rule === 'one' && all.every(({ excludes }) => excludes) ? 1 : names.length;
      const limit = all.length > 0 && most !== null ? most : usual;
      for (const members of fleets.map(named)) {
        const expected = members.filter((one) => matchesNaively(all, one.name, one.tags)).map(({ name }) => name);
        const matching = members.filter((one) => selector.matches(tagsWithName(one.name, one.tags)));
        expect(matching.map(({ name }) => name)).toEqual(expected);
        expect(hasNode(tags, liveTags(members.map((one) => ({ ...one, status: 'alive' }))))).toBe(expected.length > 0);
        expect(chosenBy(dispatcher, members, tags)).toEqual(expected.slice(0, limit));
      }
    }),
    { numRuns: 1_000 },
  );
});

it('adding an exclusion never adds a node, and never increases their number', () => {
  fc.assert(
    fc.property(wishes, wishOf(fc.constant(true)), count, untagged, fleet, (drawn, exclusion, most, rule, own) => {
      const all = drawn.filter(({ key }) => key !== exclusion.key);
      const before = write(all, most);
      const after = { ...before, ...write([exclusion], null) };
      const members = named(own);
      for (const node of members.map(({ name, tags }) => tagsWithName(name, tags)))
        if (selectorOf(after).matches(node)) expect(selectorOf(before).matches(node)).toBe(true);
      const sizeFor = (tags: StringMap): number => chosenBy(newDispatcher(rule), members, tags).length;
      expect(sizeFor(after)).toBeLessThanOrEqual(sizeFor(before));
    }),
    { numRuns: 1_000 },
  );
});
