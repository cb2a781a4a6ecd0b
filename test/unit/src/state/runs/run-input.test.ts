import { describe, expect, it } from 'vitest';
import { epoch, jobName, type NodeName, nodeName, wallMs, wallNs, wallNsOf } from '../../../../../src/common/units.ts';
import type { SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import type { AttemptStart } from '../../../../../src/state/machine/changes.ts';
import type { RunInput, UnplacedWork } from '../../../../../src/state/runs/records.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

const day = { name: 'day', default: 'today', choices: null, help: null };
const input: RunInput = { params: { day: 'monday' }, command: 'load', env: 'A=1', node: nodeName('n0') };

function stateWith(fields: Partial<SubmittedJob> = {}): StateHarness {
  const state = new StateHarness();
  state.setJob('a', { params: [day], ...fields });
  return state;
}

const lastStart = (state: StateHarness): AttemptStart | undefined =>
  state.changes.flatMap((change) => (change.type === 'attemptOpened' ? [change.start] : [])).at(-1);

const workOf = (state: StateHarness): readonly UnplacedWork[] => state.reader.list('work');

/** Assigns all waiting runs of the job to a node. */
function assign(state: StateHarness, node: NodeName): void {
  const items = workOf(state).map(({ job, stamp }) => ({
    job,
    stamp,
    targets: [{ node, epoch: epoch(1) }],
  }));
  state.apply({ type: 'assign', nowNs: wallNs(BigInt(state.nowMs) * 1_000_000n), items });
}

it.each([true, false])(
  'a backfill can have different parameters for each run (rules of this release: %s)',
  (hasRules) => {
    const state = stateWith();
    if (hasRules) state.adoptRules();
    const ownParams = [{ day: 'first' }, {}, { day: 'last' }, {}];
    const dueTimes = ownParams.map((_, at) => wallMs(T0 - (9 - at) * 3_600_000));
    const common = { input: { params: { day: 'common' } }, atOnce: 2 };
    state.apply({ type: 'backfill', nowNs: wallNsOf(T0), name: jobName('a'), dueTimes, ...common, ownParams });
    state.assignAll();
    if (!hasRules) state.adoptRules();
    for (const _ of dueTimes) {
      for (const record of state.running('a')) state.finish(record, 'success');
      state.assignAll();
    }
    const runs = state.attemptsOfJob('a').map((run) => [run.scheduledAtMs, run.input?.params.day]);
    expect(runs).toEqual(dueTimes.map((dueMs, at) => [dueMs, ownParams[at]?.day ?? 'common']));
  },
);

describe('the input of a run', () => {
  it('overrides the settings of the job for this run only', () => {
    const state = stateWith();
    expect(state.run('a', ['n0'], input).type).toBe('launched');
    expect(lastStart(state)).toMatchObject({
      params: { day: 'monday' },
      executorConfig: { command: 'load', env: 'A=1' },
    });
    expect(state.job('a').executorConfig).toEqual({ command: 'true' });
  });

  it("consists of the job's parameter defaults for a scheduled launch", () => {
    const state = stateWith();
    state.launch('a', 10_000);
    expect(state.running('a')[0]?.input).toEqual({ params: { day: 'today' } });
  });

  it.each([
    ['a retry', { retries: 1 }, 'failed'],
    ['a rerun of a lost execution', { onLost: 'rerun' }, 'lost'],
  ] as const)('is retained for %s, even after a server restart', (_, fields, outcome) => {
    const state = stateWith(fields);
    state.run('a', ['n0'], input);
    const [first] = state.running('a');
    if (first === undefined) throw new Error('no execution is running');
    state.finish(first, outcome);
    state.restart();
    expect(workOf(state)[0]?.node).toBe('n0');
    assign(state, nodeName('n1'));
    expect(state.running('a')[0]).toMatchObject({ attempt: 2, input });
    expect(lastStart(state)?.params).toEqual(input.params);
  });

  it('is retained while the run is queued, and when it is reassigned', () => {
    const state = stateWith({ maxExecutions: 1 });
    state.run('a', ['n0']);
    state.run('a', ['n0'], input);
    const [first] = state.running('a');
    if (first === undefined) throw new Error('no execution is running');
    state.finish(first, 'success');
    assign(state, nodeName('n0'));
    const [second] = state.running('a');
    if (second === undefined) throw new Error('no execution is running');
    expect(second.input).toEqual(input);
    const { job, stamp, node } = second;
    state.apply({ type: 'reassign', nowNs: wallNs(0n), items: [{ job, stamp, node, epoch: epoch(2) }] });
    expect(state.running('a')[0]).toMatchObject({ epoch: 2, input });
  });

  it('is rejected if the job no longer declares the parameters', () => {
    const state = stateWith({ params: null });
    expect(state.run('a', ['n0'], input)).toMatchObject({ type: 'refused', code: 'run_invalid' });
  });
});
