import { beforeEach, expect, it } from 'vitest';
import { jobName, nodeName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import type { StateHarness } from '../../../../support/state/state-harness.ts';

let api: ApiHarness;
let state: StateHarness;

beforeEach(() => {
  api = new ApiHarness();
  state = api.state;
  state.setJob('dump', { tags: { kind: 'db' }, retention: { count: 1, age: null } });
  state.setJob('upload', { parentJob: 'dump', schedule: '', placement: 'parent' });
});

function dump(outcomes: Readonly<Record<string, 'success' | 'failed'>>): void {
  state.nowMs = wallMs(state.nowMs + 10_000);
  state.launch('dump', 0, Object.keys(outcomes));
  for (const record of state.running('dump')) state.finish(record, outcomes[record.node] ?? 'lost');
}

/** Returns the nodes to which the state binds the waiting run, although the dispatcher offers another one. */
function boundNodes(): readonly (string | null)[] {
  state.assignAll(['elsewhere']);
  return state.reader.waitingWork(jobName('upload')).map(({ node }) => node);
}

function endUpload(node: string, outcome: 'success' | 'failed'): void {
  state.assignAll([node]);
  for (const record of state.running('upload')) state.finish(record, outcome);
}

it('a rerun of the child returns to the node of its cycle, although the parent has run elsewhere since', () => {
  dump({ n1: 'success' });
  expect(boundNodes()).toEqual(['n1']);
  endUpload('n1', 'failed');
  for (const _ of [1, 2, 3]) {
    dump({ n2: 'success' });
    expect(boundNodes()).toEqual(['n2']);
    endUpload('n2', 'success');
  }
  const { id } = JSON.parse(textOf(api.send('POST', '/v1/reruns/plan', { body: '{"not_repeated":true}' })));
  api.send('POST', '/v1/reruns', { body: JSON.stringify({ not_repeated: true, plan: id }) });
  expect(boundNodes()).toEqual(['n1']);
});

it('after the parent was repaired on one node, the child runs on all nodes that have done the work', () => {
  state.setJob('dump', { tags: { kind: 'db' } });
  dump({ n1: 'success', n2: 'failed' });
  state.nowMs = wallMs(state.nowMs + 1_000);
  state.run('dump', ['n2'], { params: {}, node: nodeName('n2') });
  state.finishAll('dump');
  expect(boundNodes()).toEqual(['n1', 'n2']);
});

it('a backfill of the child uses the node of that due time, and is missed if the parent never ran for it', () => {
  state.setJob('dump', { tags: { kind: 'db' } });
  dump({ n1: 'success' });
  const firstMs = state.nowMs;
  boundNodes();
  endUpload('n1', 'success');
  dump({ n2: 'failed' });
  const dueTimes = [firstMs, wallMs(firstMs - 10_000)];
  state.apply({ type: 'backfill', nowNs: wallNsOf(state.nowMs), name: jobName('upload'), dueTimes, atOnce: 1 });
  expect(boundNodes()).toEqual(['n1']);
  endUpload('n1', 'success');
  expect(boundNodes()).toEqual([]);
  expect(state.reader.notes(jobName('upload')).map(({ reason }) => reason.code)).toContain('parent_node_unknown');
});

it('a job without a parent is rejected', () => {
  const body = JSON.stringify({ name: 'a', schedule: '@daily', executor: 'shell', placement: 'parent' });
  expect(textOf(api.send('POST', '/v1/jobs', { body }))).toContain('requires a parent');
});
