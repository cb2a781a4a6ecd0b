import type { RolloutPolicy } from '../../jobs/records.ts';
import type { Run } from '../records.ts';

type Counted = Pick<Run, 'pending' | 'succeeded' | 'failed'> | undefined;

const shareOf = (run: Counted, percent: number): number =>
  run === undefined ? 0 : ((run.pending + run.succeeded + run.failed) * percent) / 100;

/** Returns how many nodes of a run may have an attempt at the same time. */
export const nodesAtOnce = ({ atOnce, atOncePercent }: RolloutPolicy, run: Counted): number =>
  Math.max(atOnce, Math.floor(shareOf(run, atOncePercent ?? 0)));

/** Returns the number of failed nodes after which a run starts on no further ones. */
export const failuresToStop = ({ stopAfter, stopAfterPercent }: RolloutPolicy, run: Counted): number =>
  Math.min(
    stopAfter ?? Number.POSITIVE_INFINITY,
    stopAfterPercent == null ? Number.POSITIVE_INFINITY : Math.ceil(shareOf(run, stopAfterPercent)),
  );
