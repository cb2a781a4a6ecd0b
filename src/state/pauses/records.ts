import { type Stamp, stamp, type WallMs } from '../../common/units.ts';
import {
  amount,
  constant,
  flag,
  later,
  listOf,
  long,
  oneOf,
  record,
  retired,
  type Static,
  text,
} from '../../encoding/shapes.ts';
import { jobSelector } from '../jobs/job-selector.ts';
import { parentEnd, runPurpose } from '../runs/records.ts';

/** What happens when a pause ends: each job that was due runs once, or not at all. */
export const resumeRules = ['run-once', 'skip'] as const;

/**
 * A pause of schedules. The selected jobs don't start if they are due from `fromMs` (inclusive) to `untilMs`
 * (exclusive). The pause is deleted when all its jobs have resumed.
 */
export const schedulePause = record({
  id: text(),
  selector: jobSelector,
  reason: text(),
  onResume: oneOf(...resumeRules),
  /** The name of the client's token. */
  by: text(),
  fromMs: amount<WallMs>(),
  untilMs: amount<WallMs>(),
  /** Whether the pause has ended, and its jobs are being resumed. */
  isEnded: flag,
  /** Set if planned runs wait too. */
  holdsPlanned: later(constant(true)),
  /** Set if they start afterwards even with `skip`, because nobody has asked to drop them. */
  keepsPlanned: later(constant(true)),
});
export type SchedulePause = Static<typeof schedulePause>;

export const dropsPlanned = ({ holdsPlanned, keepsPlanned, onResume }: SchedulePause): boolean =>
  holdsPlanned === true && keepsPlanned !== true && onResume === 'skip';

/** What a pause does with planned runs unless somebody chooses. */
export const usualHold = { holdsPlanned: true, keepsPlanned: true } as const;

export const NO_NOTE = stamp(0n);

/** A job that was due during a pause, or whose deliveries wait for its end. */
export const pausedJobFields = {
  /**
   * ID (stamp) of the note that lists the due times skipped during the pause. `NO_NOTE` if the job wasn't due during
   * this pause.
   */
  note: long<Stamp>(),
  /** The latest due time. 0 if there is none. */
  dueMs: amount<WallMs>(),
  /** Whether the job runs once when the pause ends. */
  isOwed: flag,
  /** The parent runs that would have triggered the job. Undefined if it was due by its own schedule. */
  follows: later(listOf(parentEnd)),
  /** Undefined if the job wasn't due. For a run that is owed, the default is the purpose of `dueMs`. */
  purpose: later(runPurpose),
} as const;
export const pausedJob = record({ ...pausedJobFields, input: retired() });
export type PausedJob = Static<typeof pausedJob>;
