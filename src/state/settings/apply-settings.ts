import { type LogIndex, type WallMs, wallMs, ZERO_INSTANT } from '../../common/units.ts';
import { shiftLimits } from '../../schedule/zone-shifts.ts';
import type { ClockChangeRule } from '../../schedule/zone-table.ts';
import { putAndNotify } from '../jobs/apply-job.ts';
import type { Change } from '../machine/changes.ts';
import { isUpgradingFrom013 } from '../machine/command-levels.ts';
import { type CommandResult, DONE } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { firstKeys } from '../runs/planned/find-plan.ts';
import type { CorrectNextRuns } from '../schedules/command-fields.ts';
import { withFormerZone } from './former-zones.ts';
import type { CatchupWindow, UntaggedRule } from './records.ts';

export function setUntagged(ledger: Ledger, untagged: UntaggedRule, out: Change[]): void {
  ledger.chosenUntagged = untagged;
  out.push({ type: 'untaggedSet', untagged });
}

/** Changes the default time zone of running jobs, so that none of their runs is repeated or dropped. */
export function shiftTimezone(ledger: Ledger, index: LogIndex, name: string, nowMs: WallMs, out: Change[]): void {
  const before = ledger.timezone;
  changeTimezone(ledger, index, name, nowMs, out);
  const changed = ledger.timezone;
  if (before === null || changed === null || before.name === name) return;
  if (!hasJobs(ledger)) return;
  const left = [...(before.left ?? []), { name: before.name, untilMs: nowMs }].slice(-shiftLimits.shifts);
  ledger.timezone = { ...changed, left, sinceMs: wallMs(Math.max(before.sinceMs, nowMs - shiftLimits.overlapMs)) };
}

const hasJobs = (ledger: Ledger): boolean => firstKeys(ledger.reads, 'jobIds', '', 1).length > 0;

/**
 * Changes the default time zone. As when a job's own time zone changes, only due times after `sinceMs` are launched.
 */
export function changeTimezone(ledger: Ledger, index: LogIndex, name: string, sinceMs: WallMs, out: Change[]): void {
  const stored = ledger.timezone;
  if (stored?.name === name) {
    ledger.timezone = { ...stored, isChosen: true };
    return;
  }
  // A cluster without jobs has no runs in its former time zone, but may get those of a backup.
  const former =
    stored !== null && hasJobs(ledger) ? withFormerZone(stored.former ?? null, stored.name, name, sinceMs) : null;
  const { left: _, ...kept } = stored ?? {};
  const rules = isUpgradingFrom013(ledger) && { hasEarlierRules: true as const };
  ledger.timezone = { ...kept, ...rules, ...(former && { former }), name, isChosen: true, sinceMs, index };
  out.push({ type: 'timezoneSet', timezone: name });
}

/**
 * Stores the leader's time zone as the default if there is none yet. The leader's schedules already used this time
 * zone, so no due times have to be skipped.
 */
export function adoptTimezone(ledger: Ledger, index: LogIndex, name: string, out: Change[]): void {
  if (ledger.timezone !== null) return;
  const rules = isUpgradingFrom013(ledger) && { hasEarlierRules: true as const };
  ledger.timezone = { name, isChosen: false, sinceMs: wallMs(0), index, ...rules };
  out.push({ type: 'timezoneSet', timezone: name });
}

/** Sets the rule of jobs without `clock_change`. Unless `isChosen`, it is the initial rule, which replaces no other. */
export function setClockChange(
  ledger: Ledger,
  index: LogIndex,
  clockChange: ClockChangeRule,
  isChosen: boolean,
  out: Change[],
): void {
  const stored = ledger.timezone;
  if (stored === null || (!isChosen && stored.clockChange !== undefined)) return;
  ledger.timezone = { ...stored, index, clockChange, isClockChangeChosen: isChosen };
  out.push({ type: 'timezoneSet', timezone: stored.name });
}

/** Like `setClockChange`, for jobs without `catchup`. */
export function setCatchupWindow(
  ledger: Ledger,
  index: LogIndex,
  rule: CatchupWindow,
  isChosen: boolean,
  out: Change[],
): void {
  const stored = ledger.timezone;
  if (stored === null || (!isChosen && stored.catchupWindow !== undefined)) return;
  ledger.timezone = { ...stored, index, catchupWindow: { rule, isChosen } };
  out.push({ type: 'timezoneSet', timezone: stored.name });
}

/**
 * Corrects `next` after the default time zone has changed. Launches that were planned for the previous time zone are
 * ignored, because applying them would overwrite the corrected `next`.
 */
export function applyCorrectNextRuns(
  ledger: Ledger,
  { items }: CorrectNextRuns,
  out: Change[],
  index: LogIndex,
): CommandResult {
  for (const { job: name, next } of items) {
    const job = ledger.job(name);
    if (job !== undefined)
      putAndNotify(ledger, { ...job, scheduleRevision: index, next: next ?? ZERO_INSTANT }, 'updated', out);
  }
  return DONE;
}
