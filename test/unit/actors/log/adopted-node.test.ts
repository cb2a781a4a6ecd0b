import { expect, it } from 'vitest';
import { adoptionProblem } from '../../../../actors/log/recovery/adopted-node.ts';

const problem = (own: string | null, followed: string | null, createsCluster = false) =>
  adoptionProblem({ own, followed }, createsCluster, '/data');

it('an agent can become a server of the cluster that it belongs to', () => {
  expect(problem('a', 'a')).toBeNull();
  expect(problem(null, 'a')).toBeNull();
});

it('an agent that has run no jobs for another cluster can become a server again', () => {
  expect(problem('a', null)).toBeNull();
  expect(problem(null, null, true)).toBeNull();
});

it('an agent that was adopted does not return to its former cluster', () => {
  for (const createsCluster of [false, true])
    expect(problem('a', 'b', createsCluster)).toContain('run `carillon recover --rejoin --data-dir /data`');
});

it('an agent does not create an empty cluster next to its own', () => {
  expect(problem(null, 'a', true)).toContain('start it with --retry-join ADDRESS');
});
