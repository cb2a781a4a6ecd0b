import type { AttemptStart } from '../../../src/state/machine/changes.ts';
import type { FinishItem } from '../../../src/state/runs/command-fields.ts';

export interface ResultCircumstances {
  /** Whether other attempts of the job wait in a queue, for example during a rollout. */
  readonly hasQueuedWork: boolean;
  /** Whether the node has `--max-executions`, or is stopping. */
  readonly isNodeWaiting: boolean;
  /** Whether a client follows the output of the attempt. */
  readonly isFollowed: boolean;
}

/**
 * Whether something may wait for this result, so that it must be recorded without delay. Only the success of a scheduled
 * run that holds up nothing else can wait.
 */
export function isUrgentResult(
  { cause, stop, exclusive, limited, hasChildren }: AttemptStart,
  { outcome }: FinishItem,
  { hasQueuedWork, isNodeWaiting, isFollowed }: ResultCircumstances,
): boolean {
  const hasClient = cause !== 'schedule' || stop !== null || isFollowed;
  const holdsCapacity = exclusive || limited === true || hasQueuedWork || isNodeWaiting;
  const mayStartRuns = outcome !== 'success' || hasChildren === true;
  return hasClient || holdsCapacity || mayStartRuns;
}
