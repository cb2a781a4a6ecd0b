import { beforeEach, describe, expect, it, vi } from 'vitest';
import { jobNodeOf } from '../../../../../actors/api/jobs/nodes/node-groups.ts';
import { NodeSurveys } from '../../../../../actors/api/jobs/nodes/node-surveys.ts';
import { nodeName, wallMs } from '../../../../../src/common/units.ts';
import { ApiHarness, testMember, textOf } from '../../../../support/api/api-harness.ts';
import { endAttempts, hostNames, matchNodes, runInstances } from '../../../../support/state/fleet-jobs.ts';

vi.mock('../../../../../actors/api/jobs/nodes/node-groups.ts', { spy: true });

const hosts = hostNames(600);
const failing = ['h-0100', 'h-0101'];
const errorOn = (node: string): string | null => (failing.includes(node) ? 'Full' : null);
const firstPage = '_end=50';

let api: ApiHarness;

function start(isPerNode: boolean): void {
  api = new ApiHarness();
  api.members = hosts.map((name) => ({ ...testMember, name: nodeName(name) }));
  const job = { name: 'dump', schedule: '@every 1h', tags: { dc: 'dc1' }, command: 'work', per_node: isPerNode };
  api.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
  if (isPerNode) {
    matchNodes(api.state, 'dump', { matched: hosts });
    runInstances(api.state, 'dump', hosts, 3_600_000, errorOn);
  } else {
    api.state.run('dump', hosts);
    endAttempts(api.state, api.state.running('dump'), errorOn);
  }
}

/** Returns the response, and how many nodes were judged for it. */
function read(query: string) {
  vi.mocked(jobNodeOf).mockClear();
  const page = JSON.parse(textOf(api.send('GET', `/v1/jobs/dump/nodes?${query}`)));
  return { page, judged: vi.mocked(jobNodeOf).mock.calls.length };
}

const advance = (ms: number): void => {
  api.state.nowMs = wallMs(api.state.nowMs + ms);
};

describe.each([true, false])('a page of many nodes, with per_node: %s', (isPerNode) => {
  beforeEach(() => start(isPerNode));

  it('only judges its rows and the examples of its groups, for a second after all were judged', () => {
    const first = read(firstPage);
    expect(first.judged).toBe(hosts.length);
    advance(999);
    expect(read(firstPage)).toEqual({ page: first.page, judged: 50 + 2 });
    expect(read('_start=50&_end=60').judged).toBe(10 + 2);
    expect(read('_end=0').judged).toBe(2);
    const failed = read(`group=${first.page.groups[0].id}`);
    expect(failed).toMatchObject({ judged: 2 + 1, page: { total: 2, nodes: failing.map((node) => ({ node })) } });
    advance(1);
    expect(read(firstPage).judged).toBe(hosts.length);
  });

  it('has a node that has just gone away in its totals', () => {
    read(firstPage);
    api.members = api.members.map((member) => (member.name === 'h-0500' ? { ...member, status: 'failed' } : member));
    expect(read('_end=0').page.totals).toMatchObject({ away: 1, fine: 597 });
  });

  it('has a failure that has just happened in its totals', () => {
    read(firstPage);
    if (isPerNode) runInstances(api.state, 'dump', ['h-0500'], 3_600_000, () => 'Full');
    else {
      api.state.run('dump', ['h-0500']);
      endAttempts(api.state, api.state.running('dump'), () => 'Full');
    }
    expect(read('_end=0').page.totals).toMatchObject({ failed: 3 });
  });
});

it('a row whose error has changed is listed in its new group', () => {
  start(true);
  const [{ id }] = read(firstPage).page.groups;
  runInstances(api.state, 'dump', ['h-0101'], 3_600_000, () => 'Locked');
  expect(read(`group=${id}`).page).toMatchObject({ total: 1, nodes: [{ node: 'h-0100' }] });
});

it('a row has its latest success, even if the totals are reused', () => {
  start(true);
  const before = read('q=h-0300').page.nodes[0].last_success;
  runInstances(api.state, 'dump', ['h-0300'], 3_600_000, () => null);
  const { page, judged } = read('q=h-0300');
  expect(judged).toBe(2);
  expect(page.nodes[0].last_success).not.toEqual(before);
});

it('requests during a pass share it, or the next one if they need a new survey', () => {
  start(true);
  const turns: (() => void)[] = [];
  const after = (delayMs: number, turn: () => void) => {
    if (delayMs === 0) turns.push(turn);
    return () => undefined;
  };
  const surveys = new NodeSurveys({ ...api.services, after });
  const job = api.state.job('dump');
  const answers: string[] = [];
  vi.mocked(jobNodeOf).mockClear();
  for (const _ of [1, 2]) surveys.readRecent(job, (__, isEarlier) => answers.push(isEarlier ? 'shared' : 'first'));
  for (const _ of [1, 2]) surveys.readNew(job, () => answers.push('next'));
  expect(answers).toEqual([]);
  for (const turn of turns) turn();
  expect(answers).toEqual(['first', 'shared', 'next', 'next']);
  expect(jobNodeOf).toHaveBeenCalledTimes(2 * hosts.length);
});

it('the totals have the change that a client has just made to a node outside the page', () => {
  start(true);
  read(firstPage);
  api.signature = { by: { who: 'ann', from: '', atMs: api.state.nowMs } };
  const pause = { selector: { names: ['dump@h-0500'] }, until: '1h' };
  expect(textOf(api.send('POST', '/v1/schedule-pauses', { body: JSON.stringify(pause) }))).not.toContain('"code"');
  expect(read(firstPage).page.totals).toMatchObject({ paused: 1, fine: 597 });
});
