import { describe, expect, it } from 'vitest';
import type { WallMs } from '../../../../../src/common/units.ts';
import { epoch, instantOfMs, jobName, stamp, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import type { JobRecord, SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import type { Change } from '../../../../../src/state/machine/changes.ts';
import { Ledger } from '../../../../../src/state/machine/ledger.ts';
import { RecordReader } from '../../../../../src/state/machine/record-reader.ts';
import { enterRun } from '../../../../../src/state/runs/entrance/enter-run.ts';
import type { Fate, NewRun, OriginType, StartRequest } from '../../../../../src/state/runs/entrance/requests.ts';
import type { roomRules, startRules } from '../../../../../src/state/runs/entrance/rules.ts';
import { findUnusedKeys } from '../../../../../src/state/runs/entrance/unused-keys.ts';
import {
  forDelivery,
  forDueTime,
  partOf,
  repairing,
  repeating,
} from '../../../../../src/state/runs/launch/purposes.ts';
import { runLimits } from '../../../../../src/state/runs/limits.ts';
import { countNotDoneRuns } from '../../../../../src/state/runs/not-done/not-done-reads.ts';
import { recordOfPlan } from '../../../../../src/state/runs/planned/planned-record.ts';
import { because } from '../../../../../src/state/runs/reasons/reasons.ts';
import type { Target } from '../../../../../src/state/runs/records.ts';
import { NODE, StateHarness, submitted, T0 } from '../../../../support/state/state-harness.ts';

const job = jobName('a');
const nowMs = wallMs(T0 + 60_000);
const nowNs = wallNsOf(nowMs);

interface Situation {
  readonly job?: Partial<SubmittedJob>;
  readonly progress?: Partial<JobRecord>;
  readonly before?: (state: StateHarness) => void;
  readonly targets?: readonly Target[];
  readonly isSkipped?: true;
  readonly isRepair?: true;
  /** When the rerun was requested. */
  readonly requestedMs?: WallMs;
  /** The leader's finding that the hours of the job are closed. */
  readonly opensAt?: string;
}

function requestsIn({
  targets = [{ node: NODE, epoch: epoch(1) }],
  isSkipped,
  isRepair,
  opensAt,
  requestedMs = nowMs,
}: Situation) {
  const base = { job, scheduledAtMs: nowMs, nowNs };
  const due: NewRun = { ...base, cause: 'schedule', purpose: forDueTime(nowMs) };
  const requested: NewRun = { ...base, cause: 'manual' };
  const again = isRepair ? repairing : repeating;
  const delivered = forDelivery(nowMs, stamp(nowNs));
  const delivery: NewRun = { ...requested, purpose: delivered, input: { params: {}, delivery: String(nowNs) } };
  const launch = { name: job, scheduleRevision: 0, scheduledAtMs: nowMs, targets, next: null };
  const planned = recordOfPlan({ job, atMs: nowMs, id: 'key', by: '', input: null, failure: '' }, 'id');
  const past = { due: { fromMs: nowMs, toMs: nowMs, count: 1 }, nextMs: 0, reason: because('not_in_time') };
  return {
    schedule: { origin: { type: 'schedule', launch, isSkipped: isSkipped === true }, run: due },
    past_due_times: { origin: { type: 'past_due_times', ...past, isSkipped: isSkipped === true }, run: due },
    parents: { origin: { type: 'parents' }, run: { ...due, cause: 'parent', follows: [] } },
    end_of_pause: { origin: { type: 'end_of_pause' }, run: { ...due, cause: 'manual' } },
    delivery: { origin: { type: 'delivery' }, run: delivery },
    held_delivery: {
      origin: { type: 'held_delivery' },
      run: { ...delivery, purpose: isRepair ? again(delivered) : delivered },
    },
    manual: {
      origin: { type: 'manual', command: { name: job, nowNs, targets, ...(opensAt && { opensAt }) } },
      run: requested,
    },
    bulk_change: { origin: { type: 'bulk_change' }, run: requested },
    plan: { origin: { type: 'plan', planned }, run: { ...requested, plan: planned.plan } },
    rerun: {
      origin: { type: 'rerun', kind: 'rerun' },
      run: { ...requested, purpose: again(forDueTime(nowMs)), turn: { cycles: 1, requestedMs } },
    },
    ping: { origin: { type: 'ping' }, run: due },
    silence: { origin: { type: 'silence' }, run: due },
    absent_parts: {
      origin: { type: 'absent_parts' },
      run: { ...requested, purpose: partOf({ ...forDueTime(nowMs), type: isRepair ? 'repair' : 'first' }, [NODE]) },
    },
    done: { origin: { type: 'done' }, run: { ...requested, purpose: again(forDueTime(nowMs)) } },
  } satisfies Record<OriginType, StartRequest>;
}

const origins = Object.keys(requestsIn({})) as readonly OriginType[];
const heartbeat = { grace: '10m', timeout: '1h' };
const running = (runs: number) => (state: StateHarness) => {
  for (let run = 1; run <= runs; run += 1) state.launch('a', run);
};
const backfilling = (state: StateHarness): void =>
  void state.apply({ type: 'backfill', name: job, nowNs: wallNsOf(T0), dueTimes: [wallMs(T0 - 60_000)], atOnce: 1 });
const pause = { id: 'p', selector: everyJob, reason: '', onResume: 'run-once', by: '', isEnded: false } as const;
const paused = (state: StateHarness): void =>
  void state.apply({ type: 'pauseSchedules', pause: { ...pause, fromMs: T0, untilMs: wallMs(nowMs + 1) } });

type RuleName = keyof typeof startRules | keyof typeof roomRules;

/**
 * Each obstacle, and the fate of each origin in the order of `requestsIn`. S: starts. Q: queued. w: waits. k: skipped. N: not
 * done. r: refused. A dot: the situation can't occur.
 */
const obstacles: Readonly<Record<Exclude<RuleName, 'calendars'> | 'none', readonly [string, Situation]>> = {
  //                due, past, parents, after pause, delivery, held, manual, bulk, plan, rerun, ping, silence, parts, done
  none: ['S N S S S S S S S S S S S S', {}],
  skip: ['k k S S S S S S S S S S S S', { isSkipped: true }],
  expectation: ['S N S S S S S S S S S k S S', { progress: { effectiveFromMs: nowMs } }],
  pause: ['w w w S w w S S S S S k S S', { before: paused }],
  laterPause: ['w w w S w w S S S w S k S S', { before: paused, requestedMs: wallMs(T0 - 1) }],
  outage: [
    'S N S S S S S S S S S N S S',
    {
      before: (state) =>
        state.apply({ type: 'expireAwaited', nowNs, reachedMs: T0, outageEndMs: wallMs(nowMs + 3_600_000) }),
    },
  ],
  request: [
    'N N N N . . r r N r . . . S',
    { job: { params: [{ name: 'day', required: true }] as unknown as SubmittedJob['params'] } },
  ],
  rollback: [
    '. N S S S S S r N S S S S S',
    { before: (state) => state.apply({ type: 'noteRollback', untilMs: nowMs, stamp: stamp(0n) }) },
  ],
  needed: ['S N S S S k S S S r S S r S', { isRepair: true }],
  covered: [
    'k N S S S S S S S S . . S S',
    {
      job: { latestOnly: true, executorConfig: { env: `SINCE=\${run.last_success}` } },
      progress: { lastDone: { forMs: wallMs(nowMs + 1), atMs: nowMs, realForMs: nowMs } },
    },
  ],
  enabled: ['k N k k k w r r N r k k S S', { job: { disabled: true } }],
  failures: ['N N N N w w S S S S . . S S', { job: { pauseAfterFailures: 1 }, progress: { failuresInRow: 1 } }],
  period: ['k N k k k N S S S S S S S S', { job: { expiresAt: instantOfMs(T0) } }],
  // The others are opened, and wait for the hours when they need a node.
  hours: ['S N S S S S r S S S . . S S', { job: { hours: '22:00-05:00' }, opensAt: '22:00' }],
  order: ['S N S S w S S S S S . . S S', { progress: { heldDeliveries: 1 } }],
  forbid: ['k N N Q N w Q Q S w . . w S', { job: { concurrency: 'forbid' }, before: running(1) }],
  manualTurn: ['k N N Q N w Q Q S w . . w S', { job: { concurrency: 'forbid' }, before: running(1) }],
  turn: ['Q N Q Q Q w Q Q S w . . w S', { job: { concurrency: 'queue' }, before: running(1) }],
  cycle: ['S N S S S w S S S w . . S S', { before: backfilling }],
  parameters: [
    'N N N N . . r r N r . . . S',
    { job: { params: [{ name: 'day', default: '${var.gone}' }] as unknown as SubmittedJob['params'] } },
  ],
  node: ['N N S S S S r S S S S S S S', { targets: [] }],
  openRuns: ['N N N N N N r r N r . . . S', { progress: { openRuns: runLimits.openRunsPerJob } }],
  heartbeat: ['w N . . . . r r N r S S . S', { job: { heartbeat } }],
  replace: ['Q N Q Q Q w Q Q S w . . w S', { job: { concurrency: 'replace' }, before: running(1) }],
  queue: ['k N Q Q Q w Q Q S w . . w S', { job: { concurrency: 'queue' }, before: running(2) }],
  capacity: [
    'N N S S S S r S S S . . S S',
    { job: { maxExecutions: 1 }, progress: { attemptsWaiting: runLimits.queuedAttemptsPerJob } },
  ],
};

const letters: Readonly<Record<Fate['type'], string>> = {
  starts: 'S',
  queued: 'Q',
  waits: 'w',
  skipped: 'k',
  not_done: 'N',
  refused: 'r',
};

function enter(origin: OriginType, situation: Situation) {
  const state = new StateHarness();
  const runsElsewhere = origin === 'ping' || origin === 'silence';
  state.setJob(job, { ...situation.job, ...(runsElsewhere && { heartbeat }) });
  situation.before?.(state);
  const ledger = new Ledger(new RecordReader(state.store));
  ledger.nowMs = nowMs;
  const before = ledger.putJob({ ...state.job(job), ...situation.progress });
  const out: Change[] = [];
  const fate = enterRun(ledger, requestsIn(situation)[origin], out);
  const opened = out.filter(({ type }) => type === 'launchBegan').length;
  return { fate, opened, listed: countNotDoneRuns(ledger.job(job) ?? before) - countNotDoneRuns(before) };
}

describe.each(Object.entries(obstacles))('with the obstacle %s', (_, [row, situation]) => {
  it('each origin has its fate, and the state says the same', () => {
    const expected = row.split(' ');
    const found = origins.map((origin, at) => {
      if (expected[at] === '.') return '.';
      const { fate, opened, listed } = enter(origin, situation);
      expect([opened, listed], origin).toEqual([Number('runStamp' in fate), Number(fate.type === 'not_done')]);
      return letters[fate.type];
    });
    expect(found.join(' ')).toBe(row);
  });
});

it.each([
  [{ parentJob: 'b' }, 'calendars has no effect on runs after other jobs', false],
  [{ schedule: '', trigger: { from: 'url' } }, 'calendars has no effect on runs that a webhook starts', false],
  [{ trigger: { from: 'url' } }, 'calendars has no effect on runs that a webhook starts', true],
  [{ schedule: '@manually' }, 'calendars has no effect on manual runs', true],
])('the table shows that calendars have no effect with %j', (fields, text, isHarmless) => {
  const calendars = { except: ['holidays'], only: [] };
  expect(findUnusedKeys(submitted('a', { calendars }))).toEqual([]);
  const unused = findUnusedKeys(submitted('a', { calendars, ...(fields as Partial<SubmittedJob>) }));
  expect(unused).toEqual([{ key: 'calendars', text, isHarmless }]);
});
