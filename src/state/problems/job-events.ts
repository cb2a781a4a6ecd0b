import type { JobName, Stamp, WallMs } from '../../common/units.ts';
import { lastFailureOf } from './problem-reads.ts';
import type { AffectedJob, JobAlarm, RunEvidence } from './records.ts';

/** The events that `notify.after_failures` and `notify.repeat` apply to, or that a recovery can follow. */
export type JobEvent = TroubleEvent | Recovery;
export type TroubleEvent = RunEvent | AlarmEvent;

interface Event {
  readonly job: JobName;
  /** Undefined if the event is no problem, such as the failure of a disabled job, or a run that was skipped. */
  readonly problem: string | undefined;
  /** See `eventOrder`. */
  readonly order: number;
}

export interface RunEvent extends Event {
  readonly type: 'failure' | 'missed' | 'late';
  readonly evidence: RunEvidence;
  /** Set if a rule of the job has prevented the run on purpose. */
  readonly isSkipped?: true;
  /** Set if a person is reminded of the event: when. */
  readonly remindedMs?: WallMs;
}

export interface AlarmEvent extends Event {
  readonly type: JobAlarm['event'];
  readonly alarm: JobAlarm;
}

export interface Recovery extends Event {
  readonly type: 'recovery';
  /** Set if a planned run has succeeded outside a problem. For people, that repairs nothing. */
  readonly isOfPlan?: boolean;
  readonly runStamp: Stamp;
  readonly atMs: WallMs;
  /** When the trouble began. */
  readonly sinceMs: WallMs;
  /** The last failure that it has ended. */
  readonly failures: Pick<NonNullable<RunEvidence['row']>, 'count' | 'hasPaused'>;
  readonly followsLongRow?: boolean;
  /** The other trouble that it has ended. */
  readonly ended: readonly TroubleEvent['type'][];
  /** Set if it has only ended a short row of failures: the `order` of the recovery from the long row before that. */
  readonly longRowEndOrder?: number | undefined;
}

/** Each command can cause this many events. */
export const EVENTS_PER_COMMAND = 2 ** 16;

export function runEventOf(job: JobName, problem: string | undefined, evidence: RunEvidence): RunEvent {
  const { state } = evidence.run;
  return {
    type: state === 'missed' || state === 'late' ? state : 'failure',
    job,
    problem,
    order: evidence.order ?? 0,
    evidence,
  };
}

/** Returns the recovery of a job that has succeeded in a problem. Undefined if it hasn't, or only had slow runs. */
export function recoveryIn(problem: string, affected: AffectedJob): Recovery | undefined {
  const { job, sinceMs, failures, misses, latest, alarms, firstRevision } = affected;
  const end = affected.end ?? affected.recovery;
  const ended = [
    ...(misses > 0 ? (['missed'] as const) : []),
    ...(latest?.run.state === 'late' ? (['late'] as const) : []),
    ...alarms.flatMap(({ alarm }) => (alarm.event === 'slow' ? [] : alarm.event)),
  ];
  if (end?.how !== 'succeeded' || failures + ended.length === 0) return undefined;
  // After a restore, a problem only says whether the job has failed often enough to be reported.
  const row =
    failures === 0
      ? undefined
      : (lastFailureOf(affected)?.row ?? { count: failures, hasPaused: firstRevision !== null });
  const { order = 0, runStamp, atMs } = end;
  return {
    type: 'recovery',
    job,
    problem,
    order,
    runStamp,
    atMs,
    sinceMs,
    failures: row ?? { count: 0, hasPaused: false },
    followsLongRow: failures > 0 && lastFailureOf(affected)?.followsLongRow === true,
    ended,
    longRowEndOrder: affected.longRowEndOrder,
  };
}

/** Returns the latest events of each kind that a problem has stored about a job, in the order in which they occurred. */
export function eventsIn(problem: string, affected: AffectedJob): readonly JobEvent[] {
  const { job, latest, earlierFailure, failures, alarms } = affected;
  const runs = [...(failures > 0 && earlierFailure ? [earlierFailure] : []), ...(latest ? [latest] : [])];
  const events: readonly JobEvent[] = [
    ...runs.map((evidence) => runEventOf(job, problem, evidence)),
    ...alarms.map(({ alarm, order = 0 }) => ({ type: alarm.event, job, problem, order, alarm })),
    ...[recoveryIn(problem, affected) ?? []].flat(),
  ];
  return events.toSorted((a, b) => a.order - b.order);
}
