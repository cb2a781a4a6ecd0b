import type { JobName, WallMs } from '../../common/units.ts';
import {
  amount,
  bytes,
  count,
  flag,
  later,
  listOf,
  nullable,
  oneOf,
  record,
  type Static,
  text,
} from '../../encoding/shapes.ts';
import { accessToken, auditShape, loginGroup, tokenRules } from '../access/records.ts';
import { previousPausedJob } from '../conversion/previous-records.ts';
import { delivery } from '../inbound/records.ts';
import { appliedJob } from '../jobs/applied-records.ts';
import { formerName, jobChangeRecord } from '../jobs/history-records.ts';
import { progressFields } from '../jobs/records.ts';
import { allowList, cordon } from '../nodes/records.ts';
import { namedWebhook, runSummary } from '../notifications/records.ts';
import { schedulePause } from '../pauses/records.ts';
import { acknowledgement } from '../problems/records.ts';
import { dayLines } from '../runs/days/records.ts';
import { plannedRun, workRef } from '../runs/records.ts';
import { formerZones } from '../settings/former-zones.ts';
import { untaggedRules } from '../settings/records.ts';
import { variableRecord } from '../variables/records.ts';

/** Cluster settings that are included in a backup. */
export const backedUpSettings = record({
  /** Where jobs without `tags` run: on all nodes or on one. */
  untagged: oneOf(...untaggedRules),
  tokenRule: nullable(oneOf(...tokenRules)),
  tokens: listOf(accessToken),
  /** Truncated hashes of revoked tokens. */
  revoked: listOf(text()),
  /** The default time zone. Absent in backups from older releases. */
  timezone: later(text()),
  /** The table of login groups. Absent in backups from older releases, and if it was never set. */
  loginGroups: later(listOf(loginGroup)),
  /** The stored webhooks. Absent in backups from older releases, and if there are none. */
  webhooks: later(listOf(namedWebhook)),
  /** Absent in backups from older releases, and if there are none. */
  runSummaries: later(listOf(runSummary)),
  /** Absent in backups from older releases, and if there are none. */
  variables: later(listOf(variableRecord)),
  /** These four are absent in backups from releases before 0.7, and if there are none. */
  pauses: later(listOf(schedulePause)),
  cordons: later(listOf(cordon)),
  acknowledgements: later(listOf(acknowledgement)),
  formerNames: later(listOf(formerName)),
  /** The rule of jobs without `clock_change`. Releases before 0.14 leave out `wall_clock`, and the window `minute`. */
  clockChange: later(oneOf('once', 'wall_clock')),
  /** Absent if there are none. */
  defaultRecipients: later(listOf(text())),
  catchupWindow: later(oneOf('half_interval', 'minute')),
  /** Absent if it has its default value. */
  weeklySummary: later(oneOf('never')),
  formerZones: later(formerZones),
  allowLists: later(listOf(allowList)),
});
export type BackedUpSettings = Static<typeof backedUpSettings>;

/** Records of other tables that belong to a job. Absent in backups from older releases, and if there are none. */
export const jobAttachments = {
  id: later(text()),
  /** See the table `firstNames`. */
  firstName: later(text<JobName>()),
  plannedRuns: later(listOf(plannedRun)),
  /** The pauses during which the job was due. */
  dueInPauses: later(listOf(record({ pause: text(), paused: previousPausedJob }))),
  /** See the table `jobUrls`. */
  urlSecret: later(text()),
  /** The lines of the runs that retention has deleted. An empty list means that it has deleted none. */
  days: later(dayLines),
  /** Retention may have deleted the runs that show whether the job works. */
  health: later(
    record({
      status: text(),
      failuresInRow: count(),
      failure: progressFields.failure,
      lastDone: progressFields.lastDone,
      lastDecision: progressFields.lastDecision,
      formerZones: progressFields.formerZones,
    }),
  ),
  /** Set if the job has the usual record in `appliedJobs`. Any other one is in `applied`. */
  isApplied: later(flag),
  applied: later(appliedJob),
};

/** Oldest first. */
export const backedUpAudit = record({ records: listOf(auditShape) });
export type BackedUpAudit = Static<typeof backedUpAudit>;

/** The earlier versions of a job, oldest first. */
export const backedUpChanges = record({ job: text<JobName>(), changes: listOf(jobChangeRecord) });
export type BackedUpChanges = Static<typeof backedUpChanges>;

export const backedUpPool = record({ name: text(), size: count(), rate: later(text()) });
export type BackedUpPool = Static<typeof backedUpPool>;

export const backedUpDelivery = record({ job: text<JobName>(), delivery, body: bytes });
export type BackedUpDelivery = Static<typeof backedUpDelivery>;

/** What may have happened to a job between a backup and its restore. */
export const restoreGap = record({
  job: text<JobName>(),
  /** The work that was unfinished in the backup. */
  open: listOf(workRef),
  /** Its due times since then, and the one after them. */
  due: nullable(
    record({
      fromMs: amount<WallMs>(),
      toMs: amount<WallMs>(),
      count: count(),
      gapsMs: later(listOf(count())),
      nextMs: amount(),
    }),
  ),
});
export type RestoreGap = Static<typeof restoreGap>;
