import { expect } from 'vitest';
import { epoch, nodeName, wallNsOf } from '../../../src/common/units.ts';
import { type ApiHarness, textOf } from './api-harness.ts';

/** Starts a rerun on failed nodes, and offers its work to the nodes that are online. Returns its nodes, or `any` for each that is free. */
export function rerunFailedNodes(api: ApiHarness, job: string): readonly string[] {
  const { state, members } = api;
  const response = api.send('POST', `/v1/jobs/${job}/run-failed`);
  expect([response.status, textOf(response)]).toEqual([200, expect.stringContaining(`"name":"${job}"`)]);
  const online = members.filter(({ status }) => status === 'alive').map(({ name }) => name);
  const work = state.reader.list('work');
  const items = work
    .filter(({ node }) => node === null || online.includes(node))
    .map(({ job, stamp, node }) => ({ job, stamp, targets: [{ node: node ?? nodeName('n0'), epoch: epoch(1) }] }));
  if (items.length > 0) state.apply({ type: 'assign', nowNs: wallNsOf(state.nowMs), items });
  return work.map(({ node }) => node ?? 'any');
}
