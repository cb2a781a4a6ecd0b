import { type WallMs, wallMs, wallMsOfInstant } from '../common/units.ts';
import { openAnchorMs } from './after-end.ts';
import type { Schedule } from './compiled-schedule.ts';
import { nextShiftedSecond } from './zone-shifts.ts';

/** Turns the values in a schedule into words in the reader's language. */
export interface Wording {
  /** Returns words that follow "Every". */
  interval(duration: string): string;
  instant(text: string): string;
  /** Null if the expression can't be described. */
  times(expression: string): string | null;
}

export interface ScheduleKind<Compiled = never> {
  /** Matches the schedules of this kind, unless an earlier kind does. Its group is the value that `words` gets. */
  readonly pattern: RegExp;
  /** `fixed`: they don't depend on runs, so each one is a cycle that lasts until the next one. */
  readonly dueTimes: 'none' | 'fixed' | 'after_end';
  next(schedule: Compiled, afterMs: WallMs, anchorMs: WallMs): WallMs | null;
  words(value: string, wording: Wording): string | null;
}

function nextInterval(
  { periodSeconds }: { readonly periodSeconds: number },
  afterMs: WallMs,
  anchorMs: WallMs,
): WallMs {
  const [anchorSecondMs, periodMs] = [Math.floor(anchorMs / 1000) * 1000, periodSeconds * 1000];
  return wallMs(anchorSecondMs + (Math.floor((afterMs - anchorSecondMs) / periodMs) + 1) * periodMs);
}

/** The other types of compiled schedules only combine or restrict these. */
export type SimpleSchedule = Exclude<Schedule, { readonly type: 'union' | 'onDays' | 'inHours' }>;

export const scheduleKinds: {
  readonly [Type in SimpleSchedule['type']]: ScheduleKind<Extract<Schedule, { readonly type: Type }>>;
} = {
  /** Also the kind of jobs that run after others. */
  manually: {
    pattern: /^(?:@manually)?$/,
    dueTimes: 'none',
    next: () => null,
    words: () => 'Manually',
  },
  at: {
    pattern: /^@(?:at|after)\s+([^\s;]+)(?:\s+<P\S*)?$/i,
    dueTimes: 'fixed',
    next({ at, graceMs }, afterMs, anchorMs) {
      const plannedMs = wallMsOfInstant(at);
      // If `@after` was set within its grace period, the job is due right after that.
      const isInGrace = graceMs !== undefined && plannedMs <= anchorMs && anchorMs <= plannedMs + graceMs;
      const atMs = isInGrace ? wallMs(anchorMs + 1) : plannedMs;
      return atMs > afterMs ? atMs : null;
    },
    words: (at, wording) => `Once, on ${wording.instant(at)}`,
  },
  every: {
    pattern: /^@every\s+([^\s;]+)$/i,
    dueTimes: 'fixed',
    next: nextInterval,
    words: (interval, wording) => `Every ${wording.interval(interval)}`,
  },
  afterEnd: {
    pattern: /^@every (\S+) after the last run$/,
    dueTimes: 'after_end',
    // Normally only the first of these times is reached, because its run moves the anchor. The others follow if it is skipped.
    next: (schedule, afterMs, anchorMs) =>
      anchorMs >= openAnchorMs ? null : nextInterval(schedule, wallMs(Math.max(afterMs, anchorMs)), anchorMs),
    words: (interval, wording) => `Every ${wording.interval(interval)} after the last run has ended`,
  },
  cron: {
    pattern: /^(.+)$/s,
    dueTimes: 'fixed',
    next(schedule, afterMs, anchorMs) {
      const second = nextShiftedSecond(schedule, Math.floor(afterMs / 1000), anchorMs);
      return second === -1 ? null : wallMs(second * 1000);
    },
    words: (expression, wording) => wording.times(expression),
  },
};

const allKinds: readonly ScheduleKind[] = Object.values(scheduleKinds);

export const kindOfSchedule = (schedule: string): ScheduleKind =>
  allKinds.find(({ pattern }) => pattern.test(schedule)) ?? scheduleKinds.cron;

export const hasDueTimes = (schedule: string): boolean => kindOfSchedule(schedule).dueTimes !== 'none';
export const hasFixedDueTimes = (schedule: string): boolean => kindOfSchedule(schedule).dueTimes === 'fixed';
export const isDueAfterEnd = (schedule: string): boolean => kindOfSchedule(schedule).dueTimes === 'after_end';

/** Returns null if the schedule can't be described. */
export function describeSchedule(schedule: string, wording: Wording): string | null {
  const { pattern, words } = kindOfSchedule(schedule);
  return words(pattern.exec(schedule)?.[1] ?? '', wording);
}
