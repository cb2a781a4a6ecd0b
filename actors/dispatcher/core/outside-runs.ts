import { nodeOf } from '../../../src/common/units.ts';
import { runsOutsideNodes } from '../../../src/state/jobs/executors.ts';
import type { AttemptStart } from '../../../src/state/machine/changes.ts';
import {
  isSameProgress,
  mergeProgress,
  noProgress,
  type OutsideProgress,
} from '../../../src/state/runs/attempts/outside-progress.ts';
import type { ProgressItem } from '../../../src/state/runs/command-fields.ts';
import type { OpenAttempt, StoredRuns } from './types.ts';

const storedProgress = (stored: StoredRuns, start: AttemptStart): OutsideProgress =>
  stored.attempt(start.job, start.id)?.progress ?? noProgress;

/** Returns the item that records the reported progress of an attempt, unless the state already contains it. */
export function changedProgress(stored: StoredRuns, start: AttemptStart, progress: OutsideProgress): ProgressItem[] {
  const known = storedProgress(stored, start);
  if (isSameProgress(known, mergeProgress(known, progress))) return [];
  return [{ job: start.job, stamp: start.stamp, node: nodeOf(start.id), progress }];
}

/** Returns the start message of an attempt. Its node must not create a Kubernetes Job again that somebody has deleted. */
export function withEarlierStart(stored: StoredRuns, { start, isPossiblySent }: OpenAttempt): AttemptStart {
  if (!isPossiblySent || !runsOutsideNodes(start)) return start;
  return { ...start, earlierStart: storedProgress(stored, start).isCreated ? 'certain' : 'possible' };
}
