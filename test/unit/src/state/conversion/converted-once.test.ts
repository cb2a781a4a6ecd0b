import { describe, expect, it } from 'vitest';
import { epoch, jobName, nodeName, stamp, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { previousPausedJob } from '../../../../../src/state/conversion/previous-records.ts';
import { endHold, oldestDeliveries } from '../../../../../src/state/inbound/deliveries.ts';
import { tableKey } from '../../../../../src/state/machine/keys.ts';
import { encodeFields, fields } from '../../../../../src/state/machine/table-row.ts';
import { pausedJobKey } from '../../../../../src/state/pauses/schedule-pauses.ts';
import { eventsIn } from '../../../../../src/state/problems/job-events.ts';
import { partKey } from '../../../../../src/state/problems/problem-reads.ts';
import { forRequest } from '../../../../../src/state/runs/launch/purposes.ts';
import { takeNotDone } from '../../../../../src/state/runs/not-done/not-done-ledger.ts';
import { planOfKey } from '../../../../../src/state/runs/planned/find-plan.ts';
import { countKey } from '../../../../../src/state/runs/planned/plan-keys.ts';
import { countUpcoming } from '../../../../../src/state/runs/planned/plan-lists.ts';
import { workOfPlan } from '../../../../../src/state/runs/planned/planned-record.ts';
import { FateWorld } from '../../../../support/api/fate-world.ts';
import { HOUR_MS, ReminderWorld } from '../../../../support/api/reminder-world.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';
import { StateHarness } from '../../../../support/state/state-harness.ts';

/** Returns a state with a failed attempt that only has its output, as releases before 0.8 have stored it. */
function withoutEnding(output: string, droppedBytes: number): StateHarness {
  const state = new StateHarness();
  state.setJob('a');
  state.run('a');
  state.finish(state.running('a')[0]!, 'failed', output, undefined, undefined, droppedBytes);
  const { ending: _, ...attempt } = state.reader.attemptsOfJob(state.job('a').name)[0]!;
  state.rewrite((ledger) => ledger.runs.putAttempt(attempt));
  return state;
}

function upgrade(state: StateHarness): StateHarness {
  state.upgrade();
  return state;
}

function restore(state: StateHarness): StateHarness {
  const restored = new StateHarness();
  restoreBytes(restored, backupBytes(state), (command) => restored.apply(command));
  return restored;
}

describe.each([
  ['an upgrade', upgrade],
  ['a restore', restore],
])('%s', (_, convert) => {
  it('gives the channels of release 0.8 one incident for all trouble that a success ends', () => {
    const state = new StateHarness();
    const id = '{{if eq .Event "failure" "recovery" "success"}}{{printf "carillon-%s" .JobName}}{{end}}';
    state.apply({
      type: 'setWebhook',
      webhook: { name: 'pager', url: `http://a/${id}`, headers: [], body: id, accepted: '' },
    });
    const body = '{{if .EndsWithSuccess}}{{printf "carillon-%s" .JobName}}{{end}}';
    expect(convert(state).reader.list('webhooks')).toMatchObject([{ url: `http://a/${body}`, body }]);
  });

  it.each([
    ['exit status 3\na\nno disk \n\n', 0, { code: 'exit', value: '3', error: 'exit status 3', line: 'no disk' }],
    ['exit status 3\n', 0, { code: 'exit', value: '3', error: 'exit status 3', line: '' }],
    ['signal: killed\nx', 0, { code: 'signal', value: 'killed', error: 'signal: killed', line: 'x' }],
    ['Output in syslog', 0, { code: 'error', error: 'Output in syslog', line: '' }],
    ['', 0, { code: 'error', error: '', line: '' }],
    ['rt of a long line\nERROR: no disk\ndone\n', 10, { code: 'error', error: '', line: 'ERROR: no disk' }],
  ])(
    'stores the ending of an old attempt with the output %j, of which %i bytes were dropped',
    (output, droppedBytes, ending) => {
      const state = convert(withoutEnding(output, droppedBytes));
      expect(state.reader.attemptsOfJob(state.job('a').name)).toMatchObject([{ ending }]);
    },
  );
});

describe('a planned run that release 0.10 has left among the runs of its job', () => {
  const remind = jobName('remind');

  function withEndedRun(outcome: 'succeeded' | 'repeated'): ReminderWorld {
    const world = new ReminderWorld({ retention: { count: 1, age: null } });
    world.fails = () => outcome === 'repeated';
    world.put('k');
    world.pass(HOUR_MS);
    world.state.rewrite((ledger) => {
      const { runs } = ledger;
      const own = planOfKey(runs.reads, remind, 'k')!;
      const run = { ...runs.get(own.run)!, plan: runs.get(own.run)!.plan! };
      takeNotDone(ledger, remind, workOfPlan(run));
      runs.plans.change(own, 'succeed', run, 'job');
      if (outcome === 'repeated') runs.history.markRepeated(remind, run.scheduledAtMs);
    });
    world.fails = () => false;
    world.state.upgrade();
    return world;
  }

  it.each(['succeeded', 'repeated'] as const)('counts as done if it has %s, until its key expires', (outcome) => {
    const world = withEndedRun(outcome);
    for (const key of ['l', 'm', 'n']) {
      world.put(key);
      world.pass(HOUR_MS);
    }
    expect(world.state.attemptsOfJob('remind').map(({ input }) => input?.params.text)).not.toContain('k');
    expect(world.read('k').result).toBe('succeeded');
    world.pass(48 * HOUR_MS);
    world.put('o');
    expect(planOfKey(world.state.reader, remind, 'k')).toBeUndefined();
  });
});

it('an upgrade counts the upcoming planned runs that release 0.11 has not counted', () => {
  const world = new ReminderWorld();
  for (const key of ['k', 'l']) world.put(key);
  world.state.rewrite((ledger) => ledger.overlay.table('planIndex').delete(countKey(ledger.idOf(jobName('remind')))));
  world.state.upgrade();
  world.put('m');
  expect([...countUpcoming(world.state.reader, null)].map(([, runs]) => runs)).toEqual([3]);
});

it('a delivery that release 0.8 has kept for the end of a pause runs then, once, with its body', () => {
  const world = new FateWorld();
  const { state } = world;
  const job = jobName('a');
  const resume = world.pause();
  world.deliver(1);
  const [delivery] = oldestDeliveries(state.reader, job, 'held', 1);
  const { id, work, held } = delivery!;
  state.rewrite((ledger) => endHold(ledger, job, delivery!));
  const purpose = forRequest(work.forMs, stamp(BigInt(id)));
  const paused = { note: stamp(0n), dueMs: work.forMs, isOwed: true, purpose };
  const value = fields(previousPausedJob).encode({ ...paused, input: { params: held!.params, delivery: id } });
  const key = tableKey('pausedJobs', pausedJobKey(state.reader.list('schedulePauses')[0]!, job)).slice();
  state.store.publish([{ key, value }]);
  state.upgrade();
  resume();
  expect([world.drain(), world.notDone(), world.deliver(1).outcome]).toEqual([['1'], [], 'duplicate']);
});

it('a delivery that a backup of 0.8 keeps for the end of a pause is listed with its body, and does not run', () => {
  const source = new FateWorld();
  source.pause();
  const { id: pause } = source.state.reader.list('schedulePauses')[0]!;
  const input = { params: { order: '1' }, delivery: '1' };
  const dueInPauses = [{ pause, paused: { note: stamp(0n), dueMs: source.state.nowMs, isOwed: true, input } }];
  const world = new FateWorld();
  const { state } = world;
  world.ask('DELETE', '/v1/jobs/a');
  restoreBytes(state, backupBytes(source.state), (command) => {
    if (command.type !== 'import') return void state.apply(command);
    const items = command.items.map((item) => (item.type === 'job' ? { ...item, dueInPauses } : item));
    state.apply({ ...command, items });
  });
  state.apply({ type: 'resumeSchedules', id: pause, nowNs: wallNsOf(state.nowMs), jobs: 100 });
  expect([world.drain(), world.notDone()]).toEqual([[], ['missed 1']]);
});

it('a planned run that stays missed in a backup of 0.10, although a rerun has done it, is restored as done', () => {
  const source = new ReminderWorld();
  const remind = jobName('remind');
  source.put('k');
  source.ask('POST', '/v1/jobs/remind/toggle');
  source.pass(HOUR_MS);
  const missed = planOfKey(source.state.reader, remind, 'k')!.run;
  source.ask('POST', '/v1/jobs/remind/toggle');
  source.rerun();
  source.pass(1_000);
  expect([missed.result, source.delivered]).toEqual(['missed', ['k']]);
  const restored = new StateHarness();
  restored.nowMs = source.state.nowMs;
  restoreBytes(restored, backupBytes(source.state), (command) => {
    if (command.type !== 'import') return void restored.apply(command);
    const items = command.items.map((item) =>
      item.type === 'run' && item.run.plan !== undefined && item.run.runStamp === missed.runStamp
        ? { ...item, run: missed }
        : item,
    );
    restored.apply({ ...command, items, hasHealth: false });
  });
  expect(planOfKey(restored.reader, remind, 'k')?.run.result).toBe('succeeded');
});

it('an alarm of release 0.7 becomes an event that recipients get', () => {
  const state = withoutEnding('exit status 1\n', 0);
  const times = { sinceMs: state.nowMs, raisedMs: wallMs(state.nowMs + 1) };
  const alarm = { event: 'overdue', ...times, limit: '1h', explanation: '', attemptId: '' } as const;
  state.rewrite(({ problems, overlay }) => {
    const { problem, affected } = problems.ofJob(jobName('a'))[0]!;
    const alarms = [{ alarm, revision: 1, isOver: false }];
    overlay.table('affectedJobs').put(partKey(problem.id, 'a'), { ...affected, alarms });
  });
  state.upgrade();
  const events = eventsIn('', state.reader.list('affectedJobs')[0]!);
  expect(events.find(({ type }) => type === 'overdue')?.order).toBeGreaterThan(0);
});

it('a launch that an early release has remembered with its job is not applied twice', () => {
  const state = new StateHarness();
  state.setJob('a');
  const origin = { node: nodeName('s'), actor: 'api', epoch: 1, sequence: 7 };
  const targets = [{ node: nodeName('n0'), epoch: epoch(1) }];
  const command = { type: 'run', name: jobName('a'), nowNs: wallNsOf(state.nowMs), targets } as const;
  const result = state.apply(command, origin);
  const keys: string[] = [];
  state.reader.scan('remembered', '', (key, one) => one.sequence !== 7 || keys.push(key) > 0);
  const { runStamp } = state.running('a')[0]!;
  const value = encodeFields([1, 7, ['launched', ['the job'], runStamp]]);
  state.store.publish([{ key: tableKey('remembered', keys[0]!).slice(), value }]);
  state.upgrade();
  expect([state.apply(command, origin), state.job('a').openRuns]).toEqual([result, 1]);
});
