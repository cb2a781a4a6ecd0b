import { type JobName, type NodeName, type Stamp, type WallMs, wallMs } from '../../common/units.ts';
import {
  amount,
  count,
  flag,
  later,
  listOf,
  long,
  nullable,
  oneOf,
  record,
  retired,
  type Static,
  sortedStringMap,
  text,
  wrong,
} from '../../encoding/shapes.ts';
import { decodeJob } from '../jobs/job-codec.ts';
import { field, fields, openFields, type RecordCodec } from '../machine/table-row.ts';
import { pausedJobFields } from '../pauses/records.ts';
import { plannedStep, stepStates } from '../reruns/records.ts';
import {
  type HistoryRecord,
  type OutcomeKind,
  type OutcomeRange,
  outcomeKinds,
} from '../runs/history/history-records.ts';
import { isNotDone } from '../runs/reasons/reason-rows.ts';
import {
  type AttemptRecord,
  attemptFields,
  causes,
  lateStartCauses,
  plannedRun,
  type Run,
  rareRunFields,
  rerunRef,
  runInput,
  runParent,
  startedBy,
} from '../runs/records.ts';
import { attemptCodecOf, runCodecOf } from '../runs/storage/run-codec.ts';
import { pastSchedule } from '../schedules/past-schedules.ts';
import { reasonOfText } from './previous-reasons.ts';

/*
 * The records that earlier releases store, where they differ from the current ones. Only the conversion of their states
 * and backups reads them.
 */

const run = { job: text<JobName>(), runStamp: long<Stamp>() };

/** An unfinished run. Its record was deleted when it ended. */
const openRun = record({
  ...run,
  scheduledAtMs: amount<WallMs>(),
  cause: oneOf(...causes),
  pending: count(),
  succeeded: count(),
  /** Negative after some late successes. */
  failed: amount(),
  input: later(runInput),
  origins: retired(),
  ignoresPauses: later(flag),
  rerun: later(rerunRef),
  plan: later(record({})),
  startedBy: later(startedBy),
});
export type PreviousOpenRun = Static<typeof openRun>;

const work = record({
  stamp: long<Stamp>(),
  ...run,
  attempt: count(),
  scheduledAtMs: amount<WallMs>(),
  cause: oneOf(...causes),
  reason: oneOf('retry', 'child', 'rerun', 'start'),
  dueAtMs: amount<WallMs>(),
  node: nullable(text<NodeName>()),
  waitsFor: later(oneOf('queue', 'replace', 'job', 'node', 'pool')),
  sinceMs: later(amount<WallMs>()),
});

/** Runs that didn't start. `runStamp`: a run that has started, but not on all of its nodes. */
const note = record({
  job: text<JobName>(),
  kind: oneOf('missed', 'skipped'),
  fromMs: amount<WallMs>(),
  toMs: amount<WallMs>(),
  count: amount(),
  reason: text(),
  startedBy: later(startedBy),
  runStamp: later(long<Stamp>()),
});
export type PreviousNote = Static<typeof note>;
export const previousNote = fields(note);

const rerunStep = record({
  planned: plannedStep,
  state: oneOf(...stepStates),
  runStamp: nullable(long<Stamp>()),
  endedAtMs: nullable(amount<WallMs>()),
  reason: text(),
});

/** Only releases before 0.6 have these. `left`: the due times for which no run has started. `open`: the running ones. */
const backfill = record({
  job: text<JobName>(),
  total: count(),
  left: listOf(amount<WallMs>()),
  open: listOf(long<Stamp>()),
  input: runInput,
  ownParams: later(listOf(sortedStringMap)),
  who: later(text(), ''),
});
export type PreviousBackfill = Static<typeof backfill>;

/** An attempt can have the results on all nodes of its run. */
export type PreviousAttempt = AttemptRecord & { readonly nodeCounts?: Pick<Run, 'succeeded' | 'failed'> };

export const previousAttempt: RecordCodec<PreviousAttempt> = attemptCodecOf(
  record({ ...attemptFields, nodeCounts: later(record({ succeeded: count(), failed: amount() })) }),
);

/** Release 0.7 stores the due time of the first job in each run of a chain. */
const chainStart = record({ job: text<JobName>(), dueMs: amount<WallMs>() });
export type PreviousRun = Run & { readonly chain?: Static<typeof chainStart> };
export const previousRun: RecordCodec<PreviousRun> = runCodecOf(record({ ...rareRunFields, chain: later(chainStart) }));

/** The results of all runs of a job, by due time. Ranges are stored as a flat list. */
function decodeOutcomes(bytes: Uint8Array): HistoryRecord {
  const reader = openFields(bytes, 'outcomes');
  const ordinal = reader.number();
  const ranges: OutcomeRange[] = [];
  while (reader.remaining > 0) {
    const kind = outcomeKinds[reader.number()] ?? wrong('a kind of outcome', null);
    const [reason, firstMs] = [reader.string(), wallMs(reader.number())];
    const times = { firstMs, lastMs: wallMs(firstMs + reader.number()), count: reader.number() };
    const spacing = reader.plain();
    const spaced =
      typeof spacing === 'boolean' ? { isEven: spacing } : { isEven: false, schedule: pastSchedule.read(spacing, '') };
    ranges.push({ ...outcomeOf(kind, reason), ...times, ...spaced });
  }
  return { ordinal, ranges };
}

function outcomeOf(kind: OutcomeKind, text: string): Pick<OutcomeRange, 'kind' | 'reason' | 'waitedFor' | 'isTrial'> {
  if (kind === 'waited') return { kind, waitedFor: lateStartCauses.find((cause) => cause === text) ?? 'launch' };
  if (kind !== 'skipped' && kind !== 'missed') return text === 'trial' ? { kind, isTrial: true } : { kind };
  const reason = reasonOfText(text, kind);
  return { kind: isNotDone(reason) ? 'missed' : 'skipped', reason };
}

const spread = record({ count: amount(), sumMs: amount(), maxMs: amount(), histogram: listOf(amount()) });

/** The statistics of all jobs, or of one, in a minute or on a day. */
const minuteStats = record({
  minute: amount(),
  launches: amount(),
  succeeded: amount(),
  failed: amount(),
  lost: amount(),
  skipped: amount(),
  missed: amount(),
  lateness: spread,
  duration: spread,
});
export type MinuteStats = Static<typeof minuteStats>;

function decodeJobMinute(bytes: Uint8Array): MinuteStats {
  const reader = openFields(bytes, 'minute');
  reader.number();
  return minuteStats.read(reader.plain(), '');
}

/** `runStamp` is 0 if it arrived during a pause. */
export const previousDelivery = record({
  id: text(),
  keys: listOf(text()),
  runStamp: long<Stamp>(),
  bodyBytes: count(),
});
export type PreviousDelivery = Static<typeof previousDelivery>;

/** In release 0.8, `input` holds a webhook delivery that arrived during the pause, and runs after it. */
export const previousPausedJob = record({ ...pausedJobFields, input: later(runInput) });
export type PreviousPausedJob = Static<typeof previousPausedJob>;

export interface PreviousTable<Value> {
  readonly code: number;
  readonly decode: (bytes: Uint8Array) => Value;
}

const previous = <Value>(code: number, { decode }: Pick<RecordCodec<Value>, 'decode'>): PreviousTable<Value> => ({
  code,
  decode,
});

/** The codes of these tables must never be used again, except for that of the attempts, which are now `attempts`. */
export const previousTables = {
  job: previous(2, { decode: decodeJob }),
  execution: previous(3, previousAttempt),
  openRun: previous(5, fields(openRun)),
  work: previous(6, fields(work)),
  note: previous(7, previousNote),
  minutes: previous(10, field(minuteStats)),
  jobMinute: previous(11, { decode: decodeJobMinute }),
  parents: previous(17, field(listOf(runParent))),
  backfill: previous(20, fields(backfill)),
  rerunStep: previous(51, fields(rerunStep)),
  plan: previous(52, fields(plannedRun)),
  series: previous(
    55,
    fields(record({ first: long<Stamp>(), succeeded: listOf(text<NodeName>()), latest: long<Stamp>() })),
  ),
  outcomes: previous(60, { decode: decodeOutcomes }),
  lostAttempt: previous(82, previousAttempt),
  days: previous(90, field(minuteStats)),
  jobStats: previous(104, field(listOf(minuteStats))),
  deliveries: previous(144, field(listOf(previousDelivery))),
} as const;
