import { expect, it } from 'vitest';
import { mayMissParentsNode } from '../../../../../src/state/jobs/definition/chain-notes.ts';

const nodes = [{ node: 'server' }, { node: 'w1', kind: 'w' }, { node: 'w2', kind: 'w' }, { node: 'db1', kind: 'db' }];
const job = (tags: Readonly<Record<string, string>> | null) => ({ executor: 'shell', tags, placement: null });

it.each([
  [{ kind: 'w:1' }, { kind: 'w:1' }, true],
  [{ kind: 'w:1' }, null, true],
  [{ node: 'w1' }, { kind: 'w:1' }, true],
  [{ kind: 'w:1' }, { node: 'w1' }, true],
  [{ kind: 'w' }, { kind: 'w:1' }, false],
  [{ kind: 'db:1' }, { kind: 'db:1' }, false],
  [{ kind: 'db' }, { kind: 'w:1' }, false],
  [{ node: 'w1' }, { node: 'w2' }, false],
])("after a parent with the tags %j, a child with %j may miss its parent's node: %s", (parent, child, expected) => {
  const cluster = { nodes, untagged: 'one' } as const;
  expect(mayMissParentsNode(job(child), job(parent), cluster)).toBe(expected);
  expect(mayMissParentsNode({ ...job(child), placement: 'parent' }, job(parent), cluster)).toBe(false);
  expect(mayMissParentsNode(job(child), { ...job(parent), executor: 'http' }, cluster)).toBe(false);
});

it('a cluster with one node needs no note', () => {
  expect(mayMissParentsNode(job(null), job(null), { nodes: [{ node: 'a' }], untagged: 'one' })).toBe(false);
});
