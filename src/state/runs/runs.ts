import { describeStarter, isAdverbial, type Starter } from '../../common/starters.ts';
import { idOfStamp, type Stamp, stamp, stampOfText, type WallMs } from '../../common/units.ts';
import type { AttemptRecord, Run, RunInput, RunResult, StartedBy } from './records.ts';

/** A run that has begun, with all its stored attempts. */
export interface StoredRun extends Run {
  readonly result: RunResult | null;
  /** In the order in which they began. Without those that are hidden, because the job's history was deleted. */
  readonly allAttempts: readonly AttemptRecord[];
}

/** The ID of a run in texts and URLs. */
export const runId = idOfStamp;

/**
 * Returns the stamp of the run with this ID. Also accepts the stamp itself, which has 19 digits. Null if the text is
 * neither.
 */
export const stampOfRunId = (id: string): Stamp | null =>
  /^[0-9]{19}$/.test(id) ? stamp(BigInt(id)) : stampOfText(id);

/**
 * Describes what started a run, such as `by ann` or `rerun of 02:00 by ben`. Empty for scheduled runs. `timeOf` formats the
 * due time of a repeated run. With `input`, the text also says whether the run had a different command or environment
 * than the job.
 */
export function describeTrigger(run: TriggeredRun & WithInput, timeOf: (atMs: WallMs) => string): string {
  const starter = starterOf(run);
  return starter === undefined ? '' : describeStarter(starter, () => timeOf(run.scheduledAtMs));
}

interface WithInput {
  readonly input?: RunInput | undefined;
}

interface TriggeredRun extends Pick<Run, 'cause' | 'scheduledAtMs'> {
  readonly startedBy?: StartedBy | undefined;
}

/** Undefined for scheduled runs. */
export function starterOf({ cause, startedBy, input }: TriggeredRun & WithInput): Starter | undefined {
  if (startedBy === undefined && cause === 'schedule') return undefined;
  const { how = cause === 'parent' ? 'parents' : 'request', who = '', parents } = startedBy ?? {};
  return {
    how,
    // Without tokens, the user is unknown.
    who: who === '' || who === 'local' ? undefined : who,
    parents: how === 'parents' ? parents?.map(({ job }) => job) : undefined,
    differs: isTrialRun({ input }) ? (input?.command === undefined ? 'environment' : 'command') : undefined,
  };
}

/** Describes the start of a run, such as `Started by ann`. */
export function describeStart(run: TriggeredRun & WithInput, timeOf: (atMs: WallMs) => string): string {
  const starter = starterOf(run);
  return starter === undefined
    ? 'Started'
    : `Started ${isAdverbial(starter) ? '' : 'as '}${describeTrigger(run, timeOf)}`;
}

/** Whether a run has repeated an earlier one for the same due time. */
export const isRepetition = ({ cause, startedBy }: Pick<TriggeredRun, 'cause' | 'startedBy'>): boolean =>
  cause === 'manual' &&
  ['rerun', 'backfill', 'pause', 'failed_nodes', 'one_node', 'late_ping'].includes(startedBy?.how ?? '');

/** Whether a user has requested this very run, or it repeats such a run. Other runs of the job can have the same time. */
export const isRequestedRun = (run: Pick<TriggeredRun, 'cause' | 'startedBy'>): boolean =>
  run.cause === 'manual' && (!isRepetition(run) || run.startedBy?.repeats !== undefined);

/** Whether a run had a different command or environment than the job. */
export const isTrialRun = ({ input }: WithInput): boolean => (input?.command ?? input?.env) !== undefined;
