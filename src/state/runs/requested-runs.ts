import { type JobName, type WallMs, type WallNs, wallMsOf } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { PlannedStep } from '../reruns/records.ts';
import { startByRules } from './apply-finish.ts';
import { type NewRun, openUnplacedRun, startedByParents } from './begin-launch.ts';
import { checkRequestedRun } from './check-run.ts';
import { concludeAbsence } from './conclude-run.ts';
import { hasTooManyRuns, isExclusive } from './launch-rules.ts';
import { forDueTime } from './purposes.ts';
import { because } from './reasons.ts';
import type { Begun, RerunRef, RunInput } from './records.ts';

/** A run that a user has requested in advance or together with others. `rerun` and `plan`: the request. */
interface RequestedRun extends Pick<NewRun, 'rerun' | 'plan' | 'startedBy' | 'purpose'> {
  readonly job: JobName;
  readonly scheduledAtMs: WallMs;
  readonly input: RunInput | undefined;
  /** Whether the run waits until the job's other runs have ended, if these must not overlap. */
  readonly waitsForOthers: boolean;
}

/** Starts a step of a rerun, or a run of a bulk change, with the current definition of its job. */
export function startRequestedRun(
  ledger: Ledger,
  { job: name, scheduledAtMs, input, waitsForOthers, ...request }: RequestedRun,
  nowNs: WallNs,
  out: Change[],
): Begun {
  if (!waitsForOthers && scheduledAtMs <= (ledger.rollback?.untilMs ?? 0))
    return { type: 'refused', reason: because('rolled_back') };
  const checked = checkRequestedRun(ledger, name, input);
  if (!checked.ok) return { type: 'refused', reason: checked.reason };
  const { job } = checked;
  if (waitsForOthers && isExclusive(job) && isBusy(ledger, job, nowNs)) return { type: 'blocked' };
  if (hasTooManyRuns(job)) return { type: 'refused', reason: because('too_many_runs') };
  const times = { scheduledAtMs, stampAtNs: nowNs, nowNs };
  const planned: NewRun = { job: name, cause: 'manual', ...times, ...checked.input, ...request };
  const runStamp = openUnplacedRun(ledger, planned, null, out);
  return runStamp === null ? { type: 'blocked' } : { type: 'started', runStamp };
}

/**
 * Starts the run of a job after a pause. It takes the place of a scheduled run, or of one that other jobs have triggered,
 * so the rules for these runs apply, such as `concurrency`.
 */
export function startAfterPause(
  ledger: Ledger,
  { job, scheduledAtMs, follows, input, purpose = forDueTime(scheduledAtMs) }: PlannedStep,
  { who, rerun }: { readonly who: string; readonly rerun: RerunRef },
  nowNs: WallNs,
  out: Change[],
): Begun {
  const trigger =
    follows === undefined
      ? ({ cause: 'manual', startedBy: { how: 'pause', who } } as const)
      : ({ cause: 'parent', startedBy: startedByParents(follows), follows } as const);
  const run = { job, scheduledAtMs, stampAtNs: nowNs, nowNs, ...trigger, ignoresPauses: false };
  const begun = startByRules(ledger, { ...run, purpose, rerun, ...(input && { input }) }, out);
  const missed = {
    job,
    purpose,
    atMs: scheduledAtMs,
    recordedMs: wallMsOf(nowNs),
    ...(follows && { follows }),
    ...(input && { input }),
  };
  if (begun.type === 'refused') concludeAbsence(ledger, { ...missed, reason: begun.reason }, out);
  return begun;
}

/** Whether another run of the job is unfinished, or is about to start because a pause has ended. */
const isBusy = (ledger: Ledger, { name, openRuns }: JobRecord, nowNs: WallNs): boolean =>
  openRuns > 0 || ledger.pauses.endedFor(name, wallMsOf(nowNs)).length > 0;
