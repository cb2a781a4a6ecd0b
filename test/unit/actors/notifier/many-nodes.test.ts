import { beforeEach, describe, expect, it } from 'vitest';
import { jobName, nodeName, wallMs } from '../../../../src/common/units.ts';
import { openProblems } from '../../../../src/state/problems/problem-reads.ts';
import { type ErrorOn, endAttempts, hostName, hostNames } from '../../../support/state/fleet-jobs.ts';
import { NotifiedWorld } from '../../../support/state/notified-world.ts';
import type { StateHarness } from '../../../support/state/state-harness.ts';

const FULL = 'tar: No space left on device';
const hosts = hostNames(100);
let world: NotifiedWorld;
let state: StateHarness;

beforeEach(async () => {
  world = new NotifiedWorld();
  ({ state } = world);
  await world.pass(60);
  const to = ['mail:ann@b.c', 'webhook:http://pager/'];
  state.setJob('backup', { timezone: 'UTC', notify: { on: ['failure', 'recovery'], to } });
});

function run(errorOn: ErrorOn, nodes = hosts): void {
  state.nowMs = wallMs(state.nowMs + 1);
  state.launch('backup', 0, nodes);
  endAttempts(state, state.running('backup'), errorOn);
}

const failingOn =
  (count: number): ErrorOn =>
  (node) =>
    node < hostName(count) ? FULL : null;

function acknowledge(): void {
  const { id: cause } = openProblems(state.reader)[0] ?? expect.fail('there is no problem');
  const value = { cause, who: 'ann', note: '', atMs: state.nowMs, untilMs: null, jobs: 1, prefix: '' };
  state.apply({ type: 'acknowledge', cause, value });
}

const pagerEvents = (): readonly string[] => world.requests.map(({ body }) => JSON.parse(body).event);

describe('after one host has failed for hours', () => {
  beforeEach(async () => {
    run(failingOn(1));
    await world.pass(5);
    await world.skip(3 * 3_600_000);
    run(failingOn(1));
    await world.pass(5);
  });

  it.each([false, true])('a failure of all hosts is reported within a minute (acknowledged: %s)', async (isKnown) => {
    if (isKnown) acknowledge();
    run(failingOn(100));
    expect(await world.pass(60)).toHaveLength(1);
    expect(world.mails.at(-1)?.text).toContain(`It is failing on 100 of 100 nodes:\nh-[0000–0099]: ${FULL}`);
    expect(openProblems(state.reader)).toMatchObject([{ acknowledgements: [] }]);
  });

  it('two more hosts are no news, but three are', async () => {
    run(failingOn(3));
    expect(await world.pass(120)).toEqual([]);
    run(failingOn(4));
    expect(await world.pass(60)).toHaveLength(1);
  });

  it('an acknowledgement counts from the hosts that were failing then', async () => {
    run(failingOn(3));
    acknowledge();
    run(failingOn(5));
    expect(await world.pass(120)).toEqual([]);
    run(failingOn(6));
    expect(await world.pass(60)).toHaveLength(1);
  });

  it('a host that hangs does not hide that the others fail, and programs only hear of the whole run', async () => {
    const before = pagerEvents().length;
    run((node) => (node === hostName(99) ? undefined : FULL));
    expect(await world.pass(60)).toHaveLength(1);
    expect(pagerEvents()).toHaveLength(before);
    endAttempts(state, state.running('backup'), () => FULL);
    expect(await world.pass(120)).toEqual([]);
    expect(pagerEvents()).toHaveLength(before + 1);
  });

  it('its absence is no recovery, but its success is', async () => {
    run(() => null, hosts.slice(1));
    expect(await world.pass(900)).toEqual([]);
    expect([pagerEvents().includes('recovery'), openProblems(state.reader).length]).toEqual([false, 1]);
    run(() => null);
    expect(await world.pass(10)).toEqual([expect.stringContaining('succeeded again')]);
    expect(pagerEvents().at(-1)).toBe('recovery');
  });

  it.each(['removed', 'unmatched'])('its problem ends without a recovery if it is %s', async (how) => {
    run(() => null, hosts.slice(1));
    const [node, nowMs] = [nodeName(hostName(0)), state.nowMs];
    if (how === 'removed') state.apply({ type: 'releaseNode', node, nowMs });
    else
      state.apply({
        type: 'matchNodes',
        nowMs,
        jobs: [{ job: jobName('backup'), matched: [], unmatched: [node], removed: [] }],
      });
    expect([await world.pass(900), openProblems(state.reader)]).toEqual([[], []]);
    expect(state.reader.get('nodeTotals', 'backup')).toMatchObject({ nodes: 99, failing: 0 });
  });
});

it('the problem is filed under the most common error, and keeps it while a node has it', async () => {
  const errors = [FULL, FULL, 'Permission denied'];
  run((node) => errors[hosts.indexOf(node)] ?? null);
  expect(await world.pass(5)).toEqual([expect.stringContaining(FULL)]);
  errors.splice(1, 1, 'Permission denied');
  run((node) => errors[hosts.indexOf(node)] ?? null);
  expect(await world.pass(120)).toEqual([]);
  expect(openProblems(state.reader)).toMatchObject([{ cause: { values: [FULL] } }]);
  run((node) => (node === hostName(1) ? 'Permission denied' : null));
  expect(openProblems(state.reader)).toMatchObject([{ cause: { values: ['Permission denied'] } }]);
});
