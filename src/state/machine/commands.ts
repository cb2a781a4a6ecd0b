import type { JobName, NodeName, Stamp, WallMs, WallNs } from '../../common/units.ts';
import {
  amount,
  count,
  later,
  listOf,
  long,
  nullable,
  oneOf,
  record,
  type Static,
  text,
} from '../../encoding/shapes.ts';
import { accessChangeFields, loginGroup, type Requester } from '../access/access.ts';
import { applySessionChange, sessionChange } from '../access/sessions.ts';
import { applyImport } from '../backups/apply-import.ts';
import { applySetCalendar } from '../calendars/apply-calendar.ts';
import { applyBeginCrontabSwitch, applyEndCrontabSwitch } from '../crontabs/apply-crontab-switch.ts';
import { applyBeginBulkChange, applyContinueBulkChange } from '../jobs/apply-bulk-change.ts';
import {
  applyDeleteExecutions,
  applyDeleteJob,
  applySetDisabled,
  applySetJob,
  putAndNotify,
  refused,
  refusedInUse,
} from '../jobs/apply-job.ts';
import { applyRenameJob, childrenOf, renameJobFields } from '../jobs/apply-rename.ts';
import { bulkActions, bulkChange, describeBulkChange } from '../jobs/bulk-changes.ts';
import { releaseFormerName } from '../jobs/former-names.ts';
import { acknowledgement, setAcknowledgement } from '../jobs/job-changes.ts';
import { describeSelector } from '../jobs/job-selector.ts';
import { untaggedRules } from '../jobs/records.ts';
import { applySetCordon } from '../nodes/apply-cordon.ts';
import { cordon } from '../nodes/cordons.ts';
import { namedWebhook } from '../notifications/named-webhooks.ts';
import { notifiedMark, setNotifiedMark } from '../notifications/notified-mark.ts';
import { recordSentSummary, runSummary, sentSummary } from '../notifications/run-summaries.ts';
import { applyPauseSchedules, applyResumeSchedules } from '../pauses/apply-pause.ts';
import { schedulePause } from '../pauses/schedule-pauses.ts';
import { applyBackfill, applyStartRerun, applyStopBackfill, applyStopRerun } from '../reruns/apply-rerun.ts';
import { convertRequestedRuns, earlierBackfillOf, openNextEarlierRun } from '../reruns/earlier-requested-runs.ts';
import { applyFinish } from '../runs/apply-finish.ts';
import { applyAssign, applyLaunch, applyMissed, applyReassign, applyRun } from '../runs/apply-launch.ts';
import { applyCancelPlannedRun, applyPlanRun, applyStartPlannedRuns } from '../runs/apply-planned-run.ts';
import { applyStop, applyStopRun } from '../runs/apply-stop.ts';
import { levelOfDetails } from '../runs/execution-result.ts';
import { applyRecordPastResults } from '../runs/history/past-results.ts';
import { applyPrune } from '../runs/history/retention.ts';
import { plannedRun, plannedRunRef } from '../runs/planned-runs.ts';
import { applyRewind } from '../schedules/apply-rewind.ts';
import { applyDeleteSecret, applySetSecret } from '../secrets/apply-secret.ts';
import { adoptTimezone, applyCorrectNextRuns, changeTimezone, setUntagged } from '../settings/apply-settings.ts';
import { variableKey, variableRecord } from '../variables/variables.ts';
import { jobsOfCause, jobsOfPause, jobsOfRerun, jobsOfSteps } from './audited-jobs.ts';
import {
  assignFields,
  backfillFields,
  beginCrontabSwitchFields,
  continueBulkChangeFields,
  correctNextRunsFields,
  endCrontabSwitchFields,
  finishFields,
  importFields,
  launchFields,
  missedFields,
  pruneFields,
  reassignFields,
  rewindFields,
  runFields,
  setCalendarFields,
  setDisabledFields,
  setJobFields,
  setSecretFields,
  startRerunFields,
  stopFields,
  stopRerunFields,
  stopRunFields,
} from './command-fields.ts';
import { oldestLevel, release05Level, release06Level } from './command-levels.ts';
import { DONE } from './command-results.ts';
import { command } from './command-row.ts';
import { bulkChangeItemLevel, cordonLevel, importLevel, jobLevel } from './field-levels.ts';

/** Errors by their code, with the HTTP status of the response and a message that says what to do. */
export type ErrorTexts = Readonly<Record<string, readonly [status: number, sentence: string]>>;

/**
 * The errors with which commands can be refused. The API returns them to clients. Errors that only a handler of the API
 * returns are described in that handler's file.
 */
export const refusals = {
  job_not_found: [404, 'The job does not exist.'],
  job_exists: [409, 'There is already a job with this name: choose another one.'],
  job_renamed: [409, 'The job was renamed: use its new name.'],
  job_changed: [409, 'Other clients changed the job at the same time: send the request again.'],
  job_disabled: [404, 'The job is disabled. To enable it: POST /v1/jobs/{job}/toggle.'],
  parent_not_found: [404, 'The parent job does not exist: create it first.'],
  same_parent: [400, 'A job can not be its own parent.'],
  parent_cycle: [400, 'The parent already runs after this job, so the jobs would form a cycle.'],
  has_dependents: [404, 'Other jobs run after this one: delete them first.'],
  no_targets: [404, "No running node matches the job's tags."],
  limit_reached: [422, 'A limit was reached: /ui/docs/limits lists all limits.'],
  execution_not_found: [404, 'The execution does not exist, or was removed because it is old.'],
  execution_ended: [409, 'The execution has already ended, and no retry is planned.'],
  calendar_in_use: [409, 'Jobs use this calendar: remove it from these jobs first.'],
  secret_in_use: [409, 'Jobs use this secret: remove it from these jobs first.'],
  variable_in_use: [409, 'Jobs use this variable: remove it from these jobs first.'],
  run_invalid: [400, 'The options for the run are invalid: see the message.'],
  backfill_running: [409, 'A backfill of the job is already in progress: wait until it ends, or stop it.'],
  backfill_not_found: [404, 'The job has no backfill in progress.'],
  planned_run_not_found: [
    404,
    'The run is not planned, or it has already started: GET /v1/planned-runs lists all planned runs.',
  ],
  pause_not_found: [404, 'The pause does not exist, or has ended: GET /v1/schedule-pauses lists all pauses.'],
  rerun_overlaps: [409, 'Another rerun includes the same jobs: wait until it ends, or stop it.'],
  crontab_switch_running: [
    409,
    'Another request moves crontab lines of this host: wait until GET /v1/crontabs shows that it is complete.',
  ],
  rerun_not_found: [404, 'The rerun does not exist, or has already ended: GET /v1/reruns lists all reruns.'],
} as const satisfies ErrorTexts;

export type RefusalCode = keyof typeof refusals;

const job = text<JobName>();

/**
 * The commands of the replicated log. Each contains all times, random choices and time zone results that are needed to
 * apply it, so that every server gets the same result. To add a command, add a row with the next free code and the
 * level of the next release.
 */
export const commands = {
  /** Creates or replaces a job. */
  setJob: command({
    code: 1,
    fields: setJobFields,
    level: ({ job, jobId }) => (jobId === undefined ? jobLevel(job) : release06Level),
    purpose: 'change',
    jobs: ({ job }) => [job.name],
    audit: ({ job }) => ({ action: 'job_set', about: job.name }),
    apply: applySetJob,
  }),
  deleteJob: command({
    code: 2,
    /**
     * `running`: whether running executions are stopped, or continue and remain listed. If undefined, they continue but
     * are no longer tracked.
     */
    fields: record({ name: job, running: later(oneOf('kept', 'stopped')) }),
    purpose: 'deletion',
    jobs: ({ name }) => [name],
    audit: ({ name }) => ({ action: 'job_deleted', about: name }),
    apply: (ledger, { name, running }, out) => applyDeleteJob(ledger, name, running ?? 'forgotten', out),
  }),
  /**
   * Dkron's API toggles this setting. The command contains the new value instead, so that applying it twice is
   * harmless.
   */
  setDisabled: command({
    code: 3,
    fields: setDisabledFields,
    purpose: 'change',
    jobs: ({ name }) => [name],
    audit: ({ name, disabled }) => ({ action: disabled ? 'job_disabled' : 'job_enabled', about: name }),
    apply: applySetDisabled,
  }),
  deleteExecutions: command({
    code: 4,
    fields: record({ name: job }),
    purpose: 'deletion',
    jobs: ({ name }) => [name],
    audit: ({ name }) => ({ action: 'executions_deleted', about: name }),
    apply: (ledger, { name }) => applyDeleteExecutions(ledger, name),
  }),
  /** Launches scheduled jobs. All jobs that are due at the same time are in one command. */
  launch: command({
    code: 5,
    fields: launchFields,
    purpose: 'launch',
    isRequested: false,
    apply: applyLaunch,
  }),
  /** Starts a manual run. Also used if a request to save a job contains the query parameter `runoncreate`. */
  run: command({
    code: 6,
    fields: runFields,
    level: (run) => cordonLevel([run]),
    purpose: 'change',
    audit: ({ name }) => ({ action: 'job_run', about: name }),
    apply: applyRun,
  }),
  /** Starts a backfill, which runs past due times of a job again. */
  backfill: command({
    code: 24,
    fields: backfillFields,
    purpose: 'change',
    audit: ({ name }) => ({ action: 'job_backfilled', about: name }),
    apply: applyBackfill,
  }),
  stopBackfill: command({
    code: 25,
    fields: record({ name: job }),
    purpose: 'end',
    audit: ({ name }) => ({ action: 'job_backfill_stopped', about: name }),
    apply: (ledger, { name }, out) => applyStopBackfill(ledger, name, out),
  }),
  /** Sent by releases before 0.6. */
  continueBackfill: command({
    code: 46,
    fields: record({ name: job, nowNs: long<WallNs>() }),
    purpose: 'launch',
    isRequested: false,
    apply(ledger, { name, nowNs }, out) {
      if (earlierBackfillOf(ledger, name)?.open.length === 0) openNextEarlierRun(ledger, name, nowNs, out);
      return DONE;
    },
  }),
  /** Starts a rerun, which repeats past runs of several jobs. */
  startRerun: command({
    code: 37,
    fields: startRerunFields,
    purpose: 'change',
    audit: ({ steps }) => ({ action: 'rerun_started', about: jobsOfSteps(steps) }),
    apply: applyStartRerun,
  }),
  stopRerun: command({
    code: 38,
    fields: stopRerunFields,
    purpose: 'end',
    audit: ({ id }, ledger) => ({ action: 'rerun_stopped', about: String(id), ...jobsOfRerun(ledger, id) }),
    apply: applyStopRerun,
  }),
  missed: command({
    code: 7,
    fields: missedFields,
    level: ({ items }) => (items.some(({ gapsMs }) => gapsMs !== undefined) ? release05Level : oldestLevel),
    purpose: 'end',
    isRequested: false,
    apply: applyMissed,
  }),
  /** Assigns nodes to waiting work. */
  assign: command({
    code: 8,
    fields: assignFields,
    level: ({ items }) => cordonLevel(items),
    purpose: 'launch',
    isRequested: false,
    apply: applyAssign,
  }),
  /**
   * Assigns an execution to the new epoch of its node, if the node was restarted before the execution began (guarantee
   * P2).
   */
  reassign: command({ code: 9, fields: reassignFields, purpose: 'end', isRequested: false, apply: applyReassign }),
  finish: command({
    code: 10,
    fields: finishFields,
    level: ({ items }) => Math.max(...items.map(levelOfDetails), oldestLevel),
    purpose: 'end',
    isRequested: false,
    apply: applyFinish,
  }),
  /**
   * Compares the states of all servers, without changing them. The command contains the hash of the leader's state
   * after the entry `markedIndex` (0 for none). Each server compares it with its own hash for that entry, and stores
   * its hash after this entry for the next check (guarantee P6). Hashes of different formats are not compared.
   */
  checkState: command({
    code: 11,
    fields: record({ format: count(), markedIndex: count(), first: count(), second: count() }),
    purpose: 'change',
    isRequested: false,
    apply: () => DONE,
  }),
  /** Deletes executions that exceed their job's `retention`, at most `limits.executionsPerPrune` per command. */
  prune: command({ code: 12, fields: pruneFields, purpose: 'deletion', isRequested: false, apply: applyPrune }),
  /** Restores a part of a backup. */
  import: command({
    code: 13,
    fields: importFields,
    level: ({ items }) => Math.max(...items.map(importLevel), oldestLevel),
    purpose: 'change',
    jobs: ({ items }) => items.flatMap((item) => (item.type === 'job' ? [item.job.name] : [])),
    audit: () => ({ action: 'restored', about: '' }),
    apply: applyImport,
  }),
  /** Stops an execution, or cancels its pending retry. */
  stop: command({
    code: 14,
    fields: stopFields,
    purpose: 'end',
    audit: ({ job }) => ({ action: 'execution_stopped', about: job }),
    apply: applyStop,
  }),
  stopRun: command({
    code: 82,
    fields: stopRunFields,
    level: release06Level,
    purpose: 'end',
    audit: ({ job }) => ({ action: 'execution_stopped', about: job }),
    apply: applyStopRun,
  }),
  /** Corrects jobs after the clock was ahead and was set back to `nowMs`. */
  rewindClock: command({ code: 15, fields: rewindFields, purpose: 'end', isRequested: false, apply: applyRewind }),
  setPool: command({
    code: 16,
    /** `size`: null removes the limit. */
    fields: record({ name: text(), size: nullable(count()) }),
    purpose: 'change',
    audit: ({ name }) => ({ action: 'pool_set', about: name }),
    apply(ledger, { name, size }) {
      ledger.pools.setSize(name, size);
      return DONE;
    },
  }),
  setUntagged: command({
    code: 17,
    fields: record({ untagged: oneOf(...untaggedRules) }),
    purpose: 'change',
    audit: () => ({ action: 'settings_changed', about: 'untagged_jobs' }),
    apply(ledger, { untagged }, out) {
      setUntagged(ledger, untagged, out);
      return DONE;
    },
  }),
  changeAccess: command({
    code: 18,
    fields: accessChangeFields,
    // Revoking a token counts as a deletion, because it must be possible even if the disk is full.
    purpose: 'deletion',
    audit({ change }) {
      if (change.type === 'setRule') return { action: 'settings_changed', about: 'tokens' };
      if (change.type === 'setToken') return { action: 'token_created', about: change.token.name };
      return { action: 'token_revoked', about: change.name };
    },
    apply(ledger, { change }) {
      ledger.access.apply(change);
      return DONE;
    },
  }),
  /** Adds an entry to the audit log for an action that doesn't change the state. */
  note: command({
    code: 19,
    fields: record({ action: text(), about: text() }),
    purpose: 'deletion',
    audit: ({ action, about }) => ({ action, about }),
    apply: () => DONE,
  }),
  /** Records that the cluster was restored from an older copy of its data. See `Rollback`. */
  noteRollback: command({
    code: 20,
    fields: record({ untilMs: amount<WallMs>(), stamp: long<Stamp>() }),
    purpose: 'end',
    isRequested: false,
    apply(ledger, { untilMs, stamp }, out) {
      ledger.rollback = { untilMs, stamp };
      out.push({ type: 'rolledBack', untilMs });
      return DONE;
    },
  }),
  setCalendar: command({
    code: 21,
    fields: setCalendarFields,
    purpose: 'change',
    audit: ({ name, days }) => ({ action: days === null ? 'calendar_deleted' : 'calendar_set', about: name }),
    apply: applySetCalendar,
  }),
  setSecret: command({
    code: 26,
    fields: setSecretFields,
    purpose: 'change',
    audit: ({ name, replaces }) => ({ action: replaces === null ? 'secret_set' : 'secret_rekeyed', about: name }),
    apply: applySetSecret,
  }),
  deleteSecret: command({
    code: 27,
    fields: record({ name: text() }),
    purpose: 'deletion',
    audit: ({ name }) => ({ action: 'secret_deleted', about: name }),
    apply: (ledger, { name }) => applyDeleteSecret(ledger, name),
  }),
  acknowledge: command({
    code: 30,
    /** `value`: null removes the acknowledgement. */
    fields: record({ cause: text(), value: nullable(acknowledgement) }),
    level: ({ value }) => (value?.state === undefined ? oldestLevel : release06Level),
    purpose: 'deletion',
    audit: ({ cause, value }, ledger) => ({
      action: (value?.jobs ?? 0) === 0 ? 'acknowledgement_deleted' : 'trouble_acknowledged',
      about: cause,
      ...jobsOfCause(ledger, cause, value),
    }),
    apply(ledger, { cause, value }) {
      setAcknowledgement(ledger.overlay, cause, value);
      return DONE;
    },
  }),
  setTimezone: command({
    code: 31,
    /**
     * `changedAtMs`: when a user changed the time zone. Null if a new leader proposes its own time zone, which is
     * ignored if the cluster already has a default.
     */
    fields: record({ timezone: text(), changedAtMs: nullable(amount<WallMs>()) }),
    purpose: 'change',
    audit: () => ({ action: 'settings_changed', about: 'timezone' }),
    apply(ledger, { timezone, changedAtMs }, out, index) {
      if (changedAtMs === null) adoptTimezone(ledger, index, timezone, out);
      else changeTimezone(ledger, index, timezone, changedAtMs, out);
      return DONE;
    },
  }),
  /** Corrects the next runs of jobs that were computed with a previous default time zone. */
  correctNextRuns: command({
    code: 32,
    fields: correctNextRunsFields,
    purpose: 'end',
    isRequested: false,
    apply: applyCorrectNextRuns,
  }),
  pauseSchedules: command({
    code: 33,
    fields: record({ pause: schedulePause }),
    purpose: 'change',
    audit: ({ pause }) => ({ action: 'schedules_paused', about: `${pause.id}: ${describeSelector(pause.selector)}` }),
    apply: (ledger, { pause }, out) => applyPauseSchedules(ledger, pause, out),
  }),
  /**
   * Ends a pause, and resumes up to `jobs` of its jobs. A client's command only ends the pause (`jobs` is 0). The
   * leader then repeats the command until all jobs have resumed.
   */
  resumeSchedules: command({
    code: 34,
    fields: record({ id: text(), nowNs: long<WallNs>(), jobs: count() }),
    purpose: 'end',
    audit: ({ id }, ledger) => ({ action: 'schedules_resumed', about: id, ...jobsOfPause(ledger, id) }),
    apply: applyResumeSchedules,
  }),
  /** Changes, runs or deletes many jobs. The leader continues with `continueBulkChange`, even if the client is gone. */
  beginBulkChange: command({
    code: 35,
    fields: record({ change: bulkChange }),
    level: ({ change }) => (change.action === 'change' || change.action === 'revert' ? release06Level : oldestLevel),
    purpose: 'change',
    audit: ({ change }) => ({
      action: change.undoes === '' ? bulkActions[change.action].audit : 'bulk_change_undone',
      about: `${change.undoes || change.id}: ${describeBulkChange(change)}`,
    }),
    apply: (ledger, { change }, out) => applyBeginBulkChange(ledger, change, out),
  }),
  continueBulkChange: command({
    code: 36,
    fields: continueBulkChangeFields,
    level: ({ items }) => Math.max(...items.map(bulkChangeItemLevel), oldestLevel),
    purpose: 'change',
    isRequested: false,
    apply: applyContinueBulkChange,
  }),
  /** Plans a run of a job for a later time. */
  planRun: command({
    code: 39,
    fields: record({ run: plannedRun }),
    purpose: 'change',
    audit: ({ run }) => ({ action: 'job_run_planned', about: run.job }),
    apply: applyPlanRun,
  }),
  cancelPlannedRun: command({
    code: 40,
    fields: plannedRunRef,
    purpose: 'deletion',
    audit: ({ job: name }) => ({ action: 'planned_run_cancelled', about: name }),
    apply: applyCancelPlannedRun,
  }),
  /** Starts planned runs that are due. Runs that are no longer planned are ignored. */
  startPlannedRuns: command({
    code: 41,
    fields: record({ nowNs: long<WallNs>(), runs: listOf(plannedRunRef) }),
    purpose: 'launch',
    isRequested: false,
    apply: applyStartPlannedRuns,
  }),
  /** Replaces the table of login groups. */
  setLoginGroups: command({
    code: 42,
    fields: record({ groups: listOf(loginGroup) }),
    purpose: 'change',
    audit: () => ({ action: 'settings_changed', about: 'login_groups' }),
    apply(ledger, { groups }) {
      ledger.overlay.setSingle('loginGroups', groups);
      return DONE;
    },
  }),
  changeSession: command({
    code: 43,
    fields: record({ change: sessionChange }),
    // Counts as a deletion, because people must be able to log in even if the disk is full.
    purpose: 'deletion',
    audit({ change }) {
      if (change.type === 'start') return { action: 'logged_in', about: change.session.name };
      return change.type === 'end' ? { action: 'logged_out', about: change.name } : null;
    },
    apply(ledger, { change }) {
      applySessionChange(ledger.overlay, change);
      return DONE;
    },
  }),
  setWebhook: command({
    code: 44,
    fields: record({ webhook: namedWebhook }),
    purpose: 'change',
    audit: ({ webhook }) => ({ action: 'webhook_set', about: webhook.name }),
    apply(ledger, { webhook }) {
      ledger.overlay.table('webhooks').put(webhook.name, webhook);
      return DONE;
    },
  }),
  /**
   * Begins to apply the rules of a release, and to store its records. A new leader sends this command when all servers
   * of the cluster support them, so that all servers switch at the same log entry.
   */
  adoptRules: command({
    code: 47,
    fields: record({ level: count() }),
    level: ({ level }) => level,
    purpose: 'end',
    isRequested: false,
    apply(ledger, { level }) {
      ledger.adoptRules(level);
      convertRequestedRuns(ledger);
      return DONE;
    },
  }),
  recordPastResults: command({
    code: 48,
    fields: record({ after: text(), nowMs: amount<WallMs>() }),
    level: release05Level,
    purpose: 'end',
    isRequested: false,
    apply: applyRecordPastResults,
  }),
  /** The jobs that run after this one are changed, too. */
  renameJob: command({
    code: 60,
    fields: renameJobFields,
    level: release06Level,
    purpose: 'change',
    jobs({ name }, ledger) {
      const job = ledger.job(name);
      return job === undefined ? [] : [name, ...childrenOf(ledger, job).map((child) => child.name)];
    },
    audit: ({ name }) => ({ action: 'job_renamed', about: name }),
    apply: applyRenameJob,
  }),
  setVariable: command({
    code: 80,
    fields: record({ variable: variableRecord }),
    level: release06Level,
    purpose: 'change',
    audit: ({ variable }) => ({ action: 'variable_set', about: variable.name }),
    apply(ledger, { variable }) {
      ledger.overlay.table('variables').put(variable.name, variable);
      return DONE;
    },
  }),
  deleteVariable: command({
    code: 81,
    fields: record({ name: text() }),
    level: release06Level,
    purpose: 'deletion',
    audit: ({ name }) => ({ action: 'variable_deleted', about: name }),
    apply(ledger, { name }) {
      const users = ledger.secrets.usersOf(variableKey(name));
      if (users.length > 0) return refusedInUse('variable_in_use', users, `the variable ${name}`);
      ledger.overlay.table('variables').delete(name);
      return DONE;
    },
  }),
  /** Continues the schedule of a job that was paused because of failed runs. */
  resumeJob: command({
    code: 62,
    fields: record({ name: job }),
    level: release06Level,
    purpose: 'end',
    audit: ({ name }) => ({ action: 'job_resumed', about: name }),
    apply(ledger, { name }, out) {
      const stored = ledger.job(name);
      if (stored === undefined) return refused('job_not_found', `there is no job ${name}`);
      putAndNotify(ledger, { ...stored, failuresInRow: 0 }, 'updated', out);
      return DONE;
    },
  }),
  /** Allows that a new job is created with a name that another job had before. */
  releaseName: command({
    code: 61,
    fields: record({ name: job }),
    level: release06Level,
    purpose: 'deletion',
    audit: ({ name }) => ({ action: 'job_name_released', about: name }),
    apply(ledger, { name }) {
      releaseFormerName(ledger.overlay, name);
      return DONE;
    },
  }),
  /** Moves crontab lines of a host to Carillon or back. The leader continues this, even if the client is gone. */
  beginCrontabSwitch: command({
    code: 49,
    fields: beginCrontabSwitchFields,
    level: release06Level,
    purpose: 'change',
    jobs: ({ begun }) => (begun.to === 'cron' ? begun.jobs : []),
    audit: ({ begun: { to, node, jobs } }) => ({
      action: to === 'cron' ? 'crontabs_restored' : 'crontabs_switched',
      about: `${node}: ${jobs.length} ${jobs.length === 1 ? 'line' : 'lines'}`,
    }),
    apply: applyBeginCrontabSwitch,
  }),
  endCrontabSwitch: command({
    code: 50,
    fields: endCrontabSwitchFields,
    level: release06Level,
    purpose: 'end',
    jobs: ({ enabled }) => enabled.map(({ job }) => job),
    apply: applyEndCrontabSwitch,
  }),
  /** `value`: null if the node may start new executions again. */
  setCordon: command({
    code: 63,
    fields: record({ node: text<NodeName>(), value: nullable(cordon) }),
    level: release06Level,
    // Counts as a deletion, because the node may need maintenance because its disk is full.
    purpose: 'deletion',
    audit: ({ node, value }) => ({ action: value === null ? 'node_uncordoned' : 'node_cordoned', about: node }),
    apply: applySetCordon,
  }),
  /** Records which news people have received, so that the next leader doesn't report it again. */
  recordNotified: command({
    code: 70,
    fields: record({ mark: notifiedMark }),
    level: release06Level,
    purpose: 'end',
    isRequested: false,
    apply(ledger, { mark }) {
      // The leader may still know a job by its former name.
      setNotifiedMark(ledger.overlay, { ...mark, waiting: mark.waiting.map((name) => ledger.currentName(name)) });
      return DONE;
    },
  }),
  setRunSummary: command({
    code: 71,
    fields: record({ summary: runSummary }),
    level: release06Level,
    purpose: 'change',
    audit: ({ summary }) => ({ action: 'summary_set', about: summary.name }),
    apply(ledger, { summary }) {
      ledger.overlay.table('runSummaries').put(summary.name, summary);
      return DONE;
    },
  }),
  deleteRunSummary: command({
    code: 72,
    fields: record({ name: text() }),
    level: release06Level,
    purpose: 'deletion',
    audit: ({ name }) => ({ action: 'summary_deleted', about: name }),
    apply(ledger, { name }) {
      ledger.overlay.table('runSummaries').delete(name);
      return DONE;
    },
  }),
  /** Records that a summary was sent, so that the next leader doesn't send it again. */
  recordSentSummary: command({
    code: 73,
    fields: record({ sent: sentSummary }),
    level: release06Level,
    purpose: 'end',
    isRequested: false,
    apply(ledger, { sent }) {
      recordSentSummary(ledger.overlay, sent);
      return DONE;
    },
  }),
  deleteWebhook: command({
    code: 45,
    fields: record({ name: text() }),
    purpose: 'deletion',
    audit: ({ name }) => ({ action: 'webhook_deleted', about: name }),
    apply(ledger, { name }) {
      ledger.overlay.table('webhooks').delete(name);
      return DONE;
    },
  }),
};

type Commands = typeof commands;

export type CommandBody = {
  readonly [Type in keyof Commands]: { readonly type: Type } & Static<Commands[Type]['fields']>;
}[keyof Commands];

/** A command, and who requested it. */
export type Command = CommandBody & {
  /** The user who requested the command. Undefined if there was none, or if the command comes from an older server. */
  readonly by?: Requester;
  /**
   * Whether previous versions of the changed jobs are stored. Only set together with `by`, and if all servers support
   * it.
   */
  readonly keepsFormer?: true;
};
