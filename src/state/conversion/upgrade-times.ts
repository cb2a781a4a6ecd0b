import { instantOfMs, type JobName, type LogIndex, type WallMs, wallMs, wallMsOfInstant } from '../../common/units.ts';
import { putAndNotify } from '../jobs/apply-job.ts';
import { launchesFixedTimes } from '../jobs/job-schedule.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { applyPlanRun } from '../runs/planned/apply-planned-run.ts';
import { isAtNamedMidnights } from '../schedules/local-time.ts';
import { withFormerZone } from '../settings/former-zones.ts';
import { movesToOwnZone, type ZonesAtUpgrade } from './zones-at-upgrade.ts';

/* Before 0.14, clusters had Dkron's rules for times unless somebody chose others, and `@daily` ignored the zone of its job. */

const HOUR_MS = 3_600_000;
/** The offsets are those of the moment of the upgrade, and daylight saving time may have changed them since the last run. */
const SLACK_MS = 2 * HOUR_MS;

/** Removes Dkron's rules unless somebody has chosen them. The leader then proposes those of its configuration. */
export function upgradeTimeRules(ledger: Ledger, index: LogIndex, out: Change[]): void {
  if (ledger.timezone === null) return;
  const { hasEarlierRules: _, clockChange, catchupWindow, ...others } = ledger.timezone;
  const keepsClockChange = clockChange === 'once' || others.isClockChangeChosen === true;
  const keepsWindow = catchupWindow?.rule === 'half_interval' || catchupWindow?.isChosen === true;
  ledger.timezone = {
    ...others,
    index,
    ...(keepsClockChange && clockChange !== undefined && { clockChange }),
    ...(keepsWindow && catchupWindow !== undefined && { catchupWindow }),
  };
  out.push({ type: 'timezoneSet', timezone: others.name });
}

export function moveToOwnZones(ledger: Ledger, { nowMs, zones }: ZonesAtUpgrade, index: LogIndex, out: Change[]): void {
  const names: JobName[] = [];
  ledger.visitJobsAfter('', (job) => !movesToOwnZone(job) || names.push(job.name) > 0);
  const laterMsOf = new Map(zones.map(({ name, laterMs }) => [name, laterMs]));
  for (const job of names.flatMap((name) => ledger.job(name) ?? [])) {
    const laterMs = laterMsOf.get(job.timezone);
    if (laterMs === 0) continue;
    const isAtMidnight = laterMs !== undefined && isAtNamedMidnights(job.schedule);
    // Any other schedule only begins anew, so that no past time seems to be missed.
    const times = isAtMidnight ? moveMidnights(ledger, job, laterMs, nowMs) : { effectiveFromMs: nowMs };
    // A rerun keeps the dates of its original run.
    const formerZones = withFormerZone(job.formerZones, '', job.timezone, nowMs);
    putAndNotify(
      ledger,
      { ...(ledger.job(job.name) ?? job), ...times, formerZones, scheduleRevision: index },
      'updated',
      out,
    );
  }
}

/** Each date gets one run: a date that has run doesn't run again, and one whose new time has passed keeps its old one. */
function moveMidnights(ledger: Ledger, job: JobRecord, laterMs: number, nowMs: WallMs): Partial<JobRecord> {
  const oldNextMs = wallMsOfInstant(job.next);
  if (oldNextMs <= 0) return {};
  const newNextMs = wallMs(oldNextMs + laterMs);
  const from = (atMs: number) => wallMs(Math.max(job.effectiveFromMs, Math.min(atMs, nowMs)));
  if (newNextMs <= nowMs && laterMs < 0) {
    const kept = { job: job.name, atMs: oldNextMs, id: 'upgrade', input: null, by: '', failure: '' };
    const isKept = launchesFixedTimes(job) && applyPlanRun(ledger, { run: kept }).type !== 'refused';
    return isKept ? { effectiveFromMs: from(newNextMs + SLACK_MS) } : {};
  }
  const doneMs = wallMs(newNextMs - SLACK_MS);
  const lastMs = Math.max(job.highWaterMs, job.effectiveFromMs) + laterMs + SLACK_MS;
  const movedUntilMs = lastMs > nowMs ? wallMs(Math.min(lastMs, doneMs)) : job.movedUntilMs;
  return { effectiveFromMs: from(doneMs), movedUntilMs, next: instantOfMs(newNextMs) };
}
