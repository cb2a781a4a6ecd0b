import { describe, expect, it } from 'vitest';
import type { ClusterMember } from '../../../../../actors/api/nodes/cluster-view.ts';
import { nodeName, wallMs } from '../../../../../src/common/units.ts';
import { ApiHarness, testMember, textOf } from '../../../../support/api/api-harness.ts';

const webOf = (name: string, fields: Partial<ClusterMember> = {}): ClusterMember => ({
  ...testMember,
  name: nodeName(name),
  tags: { region: 'global', role: 'web' },
  ...fields,
});

function match(body: object) {
  const api = new ApiHarness();
  api.members = [
    testMember,
    webOf('c'),
    webOf('a'),
    webOf('b'),
    webOf('d', { cordon: { node: nodeName('d'), by: 'ada', sinceMs: wallMs(1) } }),
    webOf('e', { status: 'leaving' }),
    webOf('f', { status: 'failed' }),
    webOf('g', { tags: { region: 'other', role: 'web' } }),
  ];
  return JSON.parse(textOf(api.send('POST', '/v1/nodes/match', { body: JSON.stringify(body) })));
}

describe('POST /v1/nodes/match', () => {
  it('counts the matching nodes of the region by their state, and names the first ones', () => {
    expect(match({ tags: [{ role: 'web:1' }], names: 2 })).toEqual([
      {
        ready: { count: 3, names: ['a', 'b'] },
        cordoned: { count: 1, names: ['d'] },
        draining: { count: 1, names: ['e'] },
        offline: { count: 1, names: ['f'] },
      },
    ]);
  });

  it('responds for each set of tags, in their order', () => {
    const tags = [{ node: 'b' }, { role: 'db' }, { role: 'web', node: 'except a' }, {}];
    expect(match({ tags, names: 0 })).toMatchObject([1, 0, 2, 4].map((count) => ({ ready: { count, names: [] } })));
  });

  it.each([
    { tags: Array.from({ length: 201 }, () => ({})), names: 1 },
    { tags: [{}], names: 51 },
    { tags: [{ role: ['web'] }], names: 1 },
  ])('refuses an invalid request: %#', (body) => {
    expect(match(body)).toMatchObject({ code: 'node_match_invalid' });
  });
});
