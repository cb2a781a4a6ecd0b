import type { WallMs } from '../../../src/common/units.ts';
import { optional, time } from '../../../src/encoding/json-schema.ts';
import { isBelated } from '../../../src/state/runs/launch/purposes.ts';
import type { RunPurpose } from '../../../src/state/runs/records.ts';
import { timeOf } from '../server/answers.ts';

export const cycleTimeProperties = {
  cycle_at: optional({
    ...time,
    description: 'For a step of a backfill or rerun: the due time of its cycle, if that differs from `scheduled_at`.',
  }),
};

/** A step is scheduled when its parent ends. In a backfill, that time says nothing about the date of its work. */
export const cycleTimeJson = (purpose: RunPurpose | undefined, scheduledAtMs: WallMs) => ({
  cycle_at:
    purpose !== undefined && isBelated(purpose) && purpose.forMs !== scheduledAtMs ? timeOf(purpose.forMs) : undefined,
});
