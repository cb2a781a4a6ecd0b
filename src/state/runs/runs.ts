import { assertNever } from '../../common/assert.ts';
import { idOfStamp, type Stamp, stamp, stampOfText, type WallMs } from '../../common/units.ts';
import type { ExecutionRecord, Run, RunInput, RunResult, StartedBy } from './records.ts';

/** A run that has begun, with all its stored attempts. */
export interface StoredRun extends Run {
  readonly result: RunResult | null;
  /** In the order in which they began. Without those that are hidden, because the job's history was deleted. */
  readonly executions: readonly ExecutionRecord[];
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
export function describeTrigger({ input, ...run }: TriggeredRun & WithInput, timeOf: (atMs: WallMs) => string): string {
  return `${describeStarter(run, timeOf)}${isTrialRun({ input }) ? ` (different ${input?.command === undefined ? 'environment' : 'command'})` : ''}`;
}

interface WithInput {
  readonly input?: RunInput | undefined;
}

interface TriggeredRun extends Pick<Run, 'cause' | 'scheduledAtMs'> {
  readonly startedBy?: StartedBy | undefined;
}

function describeStarter({ cause, startedBy, scheduledAtMs }: TriggeredRun, timeOf: (atMs: WallMs) => string): string {
  if (startedBy === undefined) return { schedule: '', manual: 'manually', parent: 'by its parent' }[cause];
  const { how, who, parents = [] } = startedBy;
  // Without tokens, the user is unknown.
  const by = who === '' || who === 'local' ? '' : ` by ${who}`;
  switch (how) {
    case 'request':
      return by === '' ? 'manually' : by.slice(1);
    case 'plan':
      return `planned${by}`;
    case 'rerun':
    case 'backfill':
      return `${how} of ${timeOf(scheduledAtMs)}${by}`;
    case 'pause':
      return 'after the pause';
    case 'failed_nodes':
      return `rerun on failed nodes${by}`;
    case 'one_node':
      return `on one node${by}`;
    case 'parents':
      return `by ${parents.map(({ job }) => job).join(' and ')}`;
    default:
      return assertNever(how);
  }
}

/** Describes the start of a run that `describeTrigger` has described, such as `Started by ann`. */
export function describeStart(trigger: string): string {
  if (trigger === '') return 'Started';
  return `Started ${/^(?:by|after|manually|on)\b/.test(trigger) ? '' : 'as '}${trigger}`;
}

/** Whether a run has repeated an earlier one for the same due time. */
export const isRepetition = ({ cause, startedBy }: Pick<TriggeredRun, 'cause' | 'startedBy'>): boolean =>
  cause === 'manual' && ['rerun', 'backfill', 'pause', 'failed_nodes', 'one_node'].includes(startedBy?.how ?? '');

/** Whether a user has requested this very run, or it repeats such a run. Other runs of the job can have the same time. */
export const isRequestedRun = (run: Pick<TriggeredRun, 'cause' | 'startedBy'>): boolean =>
  run.cause === 'manual' && (!isRepetition(run) || run.startedBy?.repeats !== undefined);

/** Whether a run had a different command or environment than the job. */
export const isTrialRun = ({ input }: WithInput): boolean => (input?.command ?? input?.env) !== undefined;
