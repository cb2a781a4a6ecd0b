import fc from 'fast-check';
import { expect, it } from 'vitest';
import { stringify } from 'yaml';
import { YamlText } from '../../../../src/encoding/yaml.ts';
import { Refusal, TrackedValue } from '../../../../src/importers/tracked-value.ts';
import { readXml } from '../../../../src/importers/xml-values.ts';

type Tree = string | readonly TreeMap[] | TreeMap;
interface TreeMap {
  readonly [key: string]: Tree;
}

/** Maps whose keys include those that each object inherits. Lists have two items or more, as in XML. */
const { map: maps } = fc.letrec<{ map: TreeMap; tree: Tree }>((tie) => ({
  map: fc
    .array(fc.tuple(fc.constantFrom('a', 'b', 'c', 'constructor', 'length'), tie('tree')), {
      minLength: 1,
      maxLength: 4,
    })
    .map((entries) => Object.fromEntries(entries)),
  tree: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom('0', 'false', 'text'),
    tie('map'),
    fc.array(tie('map'), { minLength: 2, maxLength: 3 }),
  ),
}));

/** Writes some texts as attributes, and the others as elements. */
function xmlOf(name: string, tree: Tree): string {
  if (typeof tree === 'string') return `<${name}>${tree}</${name}>`;
  if (Array.isArray(tree)) return tree.map((item) => xmlOf(name, item)).join('\n');
  const entries = Object.entries(tree);
  const attributes = entries.filter(([, value]) => value === '0').map(([key]) => ` ${key}='0'`);
  const elements = entries.filter(([, value]) => value !== '0').map(([key, value]) => xmlOf(key, value));
  return `<${name}${attributes.join('')}>\n${elements.join('\n')}</${name}>`;
}

const formats: Readonly<Record<string, (tree: TreeMap) => unknown>> = {
  JSON: (tree) => JSON.parse(JSON.stringify(tree)),
  YAML: (tree) => {
    const yaml = new YamlText(stringify(tree));
    return yaml.read(yaml.documents[0]?.contents, 'text');
  },
  XML: (tree) => readXml(xmlOf('job', tree)).job,
};

type Route = readonly (string | number)[];

function leavesOf(tree: Tree, route: Route = []): readonly { readonly route: Route; readonly text: string }[] {
  if (typeof tree === 'string') return [{ route, text: tree }];
  const children: readonly (readonly [string | number, Tree])[] = Array.isArray(tree)
    ? [...tree.entries()]
    : Object.entries(tree);
  return children.flatMap(([key, child]) => leavesOf(child, [...route, key]));
}

const pathOf = (route: Route): string =>
  route
    .map((step) => (typeof step === 'number' ? `[${step + 1}]` : `.${step}`))
    .join('')
    .slice(1);

const follow = (root: TrackedValue, route: Route): TrackedValue =>
  route.reduce((value, step) => (typeof step === 'number' ? (value.items()[step] ?? root) : value.at(step)), root);

it.each(Object.entries(formats))('each value in %s is either used or in the account, and never both', (_, parse) => {
  const actions = fc.infiniteStream(fc.constantFrom('read', 'harmless', 'report', 'visit', 'overlook'));
  fc.assert(
    fc.property(maps, actions, (tree, stream) => {
      const root = new TrackedValue(parse(tree));
      root.at('a').essential();
      const leaves = leavesOf(tree).map((leaf) => ({ ...leaf, path: pathOf(leaf.route), action: stream.next().value }));
      for (const { route, text, path, action } of leaves) {
        if (action === 'overlook') continue;
        const value = follow(root, route);
        if (action === 'read') expect(value.text()).toBe(text);
        if (action === 'harmless') value.harmless('no effect');
        if (action === 'report') value.report(path);
      }
      const { harmless, differences, unread } = root.account();
      const pathsOf = (wanted: string) => leaves.filter(({ action }) => action === wanted).map(({ path }) => path);
      expect([harmless.map(({ path }) => path), differences]).toEqual([pathsOf('harmless'), pathsOf('report')]);
      for (const { route, action } of leaves) {
        const above = route.map((_, at) => pathOf(route.slice(0, at + 1)));
        const named = unread.filter(({ path }) => above.includes(path)).map(({ isEssential }) => isEssential);
        expect(named).toEqual(action === 'visit' || action === 'overlook' ? [route[0] === 'a'] : []);
      }
    }),
    { numRuns: 50 },
  );
});

it('a value of another type is refused, and not replaced with a default', () => {
  const root = new TrackedValue({ list: ['a'], word: 'many' });
  for (const read of [() => root.at('list').text(), () => root.at('word').count(), () => root.at('word').flag()])
    expect(read).toThrow(Refusal);
});
