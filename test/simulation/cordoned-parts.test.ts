import { expect, it } from 'vitest';
import { Cluster } from './actions/harness/cluster.ts';

it.each([{}, { rollout: { at_once: 1 } }, { per_node: true }])(
  'a job for all nodes with %j lists the work of a cordoned agent without an alert, and a rerun does it',
  { timeout: 120_000 },
  async (fields) => {
    const cluster = await Cluster.start({ agents: 0, outbound: 2 });
    cluster.admitOutbound();
    const timing = { schedule: '30 0 * * * *', catchup: { policy: 'all', window: '10s' } };
    await cluster.apply({ name: 'dump', command: 'true', tags: { kind: 'agent' }, ...timing, ...fields });
    await cluster.must('nodes cordon o2');
    await cluster.runTo(70_000);
    expect(await cluster.ask('GET', '/v1/members/o2/work')).toMatchObject({ owed: { total: 1 } });
    expect(await cluster.ask('GET', '/v1/jobs?not_repeated=true')).toMatchObject([{ name: 'dump' }]);
    await cluster.must('nodes uncordon o2');
    await cluster.must('rerun dump --run --wait');
    expect([cluster.starts.map(({ node }) => node), cluster.messages]).toEqual([['o1', 'o2'], []]);
  },
);
