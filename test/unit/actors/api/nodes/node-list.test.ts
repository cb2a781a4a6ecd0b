import { beforeEach, describe, expect, it } from 'vitest';
import type { ClusterMember } from '../../../../../actors/api/nodes/cluster-view.ts';
import { nodeName, wallMs } from '../../../../../src/common/units.ts';
import { ApiHarness, testMember, textOf } from '../../../../support/api/api-harness.ts';

interface ListedNode {
  readonly member: { readonly Name: string };
}

const agentOf = (name: string, fields: Partial<ClusterMember> = {}): ClusterMember => ({
  ...testMember,
  name: nodeName(name),
  tags: { version: '0.9.0', zone: 'a' },
  ...fields,
});

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
  const cordon = { node: nodeName('web-4'), by: 'ada', sinceMs: wallMs(1) };
  api.members = [
    agentOf('web-10'),
    agentOf('web-1', { status: 'left' }),
    agentOf('web-2', { tags: { version: '99.10.0', zone: 'b', carillon_crontabs: 'on' } }),
    { ...testMember, tags: { server: 'true', version: '0.9.0' } },
    agentOf('web-3', { tags: { version: '99.9.0' } }),
    agentOf('web-4', { cordon }),
    agentOf('web-5', { status: 'failed' }),
  ];
});

const list = (query = '') => JSON.parse(textOf(api.send('GET', `/v1/nodes?${query}`)));
const namesOf = (nodes: readonly ListedNode[]): readonly string[] => nodes.map(({ member }) => member.Name);

describe('GET /v1/nodes', () => {
  it.each([
    ['', ['web-5', 'web-4', 'web-2', 'web-3', 'web-10', 'web-1'], 6],
    ['_start=1&_end=3', ['web-4', 'web-2'], 6],
    ['_end=1&with=web-10', ['web-10', 'web-5'], 6],
    ['_end=2&with=web-4', ['web-5', 'web-4'], 6],
    ['_end=0&with=unknown', [], 6],
    ['q=ZONE%3Da+up', ['web-4', 'web-10'], 2],
    ['q=down', ['web-5'], 1],
    ['q=cordoned&with=web-2', ['web-4'], 1],
  ])('lists the agents that need attention first, and all servers: %s', (query, agents, total) => {
    const body = list(query);
    expect([namesOf(body.servers), namesOf(body.agents), body.total]).toEqual([['n0'], agents, total]);
  });

  it('counts all nodes and their attempts, whatever is on the page', () => {
    api.state.setJob('a');
    api.state.nowMs = wallMs(api.state.nowMs + 10_000);
    api.state.launch('a', 0, ['n0', 'web-10']);
    expect(list('q=down')).toMatchObject({
      servers: [{ load: { running: 1, jobs: ['a'] } }],
      agents: [{ load: { running: 0 } }],
      newest_version: '99.10.0',
      totals: {
        agents: 6,
        left: 1,
        up: 4,
        down: { count: 1, name: 'web-5' },
        cordoned: { count: 1, name: 'web-4' },
        running: 2,
        waiting: 0,
        with_crontabs: 1,
      },
    });
  });

  it('pages through 2,000 agents in the order of their numbers', () => {
    const names = Array.from({ length: 2_000 }, (_, at) => `web-${at}`);
    api.members = names.map((_, at) => agentOf(`web-${(at * 777) % 2_000}`));
    for (const start of [0, 50, 990, 1_980])
      expect(namesOf(list(`_start=${start}`).agents)).toEqual(names.slice(start, start + 50));
  });
});
