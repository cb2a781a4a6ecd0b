import { assertNever } from '../../common/assert.ts';
import { type JobName, type LogIndex, laterStamp, type WallMs, wallMs, wallMsOfInstant } from '../../common/units.ts';
import { openAnchorMs } from '../../schedule/after-end.ts';
import { convertSavedPlan, withCancellationTime } from '../conversion/convert-plans.ts';
import { addConvertedAttempt, convertNote, storeConvertedRun, withPurpose } from '../conversion/convert-runs.ts';
import { restorePausedJob } from '../conversion/previous-pauses.ts';
import { upgradeWebhook } from '../conversion/previous-webhooks.ts';
import { upgradeJob, upgradePause } from '../conversion/upgrade-jobs.ts';
import { applySetJobUrl } from '../inbound/job-urls.ts';
import { noteSave } from '../jobs/applied-jobs.ts';
import { applySetJob, putAndNotify } from '../jobs/apply-job.ts';
import type { FormerName } from '../jobs/history-records.ts';
import { isInstanceName, jobOfInstance } from '../jobs/instances/names.ts';
import { jobSchedule } from '../jobs/job-schedule.ts';
import type { Change } from '../machine/changes.ts';
import { isUpgradingFrom013 } from '../machine/command-levels.ts';
import type { CommandResult, ImportRefusal } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { OverlayTable } from '../machine/overlay.ts';
import { putAllowList } from '../nodes/apply-allow-list.ts';
import { applySetCordon } from '../nodes/apply-cordon.ts';
import { restoreOutbound } from '../nodes/apply-outbound.ts';
import { defaultRecipientsIn, setDefaultRecipients } from '../notifications/default-recipients.ts';
import { plainLengthOf } from '../outputs/compressed-outputs.ts';
import { restoreAcknowledgement } from '../problems/acknowledgements.ts';
import { recordPastTroubles } from '../problems/past-troubles.ts';
import { storeAbsence } from '../runs/absences/absences.ts';
import { dropSurplus } from '../runs/history/retention.ts';
import { deriveFromPastRuns, findLatestRun } from '../runs/not-done/past-runs.ts';
import { planOfKey } from '../runs/planned/find-plan.ts';
import { asOwnRecord, isApart, recordOfPlan } from '../runs/planned/planned-record.ts';
import { hasPassedSinceBackup, restorePlan } from '../runs/planned/restore-plans.ts';
import type { Run } from '../runs/records.ts';
import { isTrialRun } from '../runs/runs.ts';
import { deriveDecision, excuseWork } from '../runs/verdict/decisions.ts';
import { catchupWindowOf } from '../schedules/catchup.ts';
import { restartInterval } from '../schedules/interval-after-end.ts';
import { changeTimezone, setCatchupWindow, setClockChange, setUntagged } from '../settings/apply-settings.ts';
import type { Import, ImportItem } from './command-fields.ts';
import { importDelivery, importGap, importWork } from './import-work.ts';
import type { BackedUpSettings } from './records.ts';
import { restoreHealth } from './saved-health.ts';

type Item<Type extends ImportItem['type']> = Extract<ImportItem, { type: Type }>;

/** Restores a part of a backup. Existing history isn't changed, so the same part can be restored twice. */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
export function applyImport(ledger: Ledger, command: Import, out: Change[], index: LogIndex): CommandResult {
  ledger.raiseLastStamp(command.lastStamp);
  const refusals: ImportRefusal[] = [];
  const longer = new Set<JobName>();
  // Recipients already know the past troubles of a job, but not these runs, so they are added afterwards.
  const isNewTrouble = (run: Run): boolean => hasPassedSinceBackup(run, command.nowMs);
  // During an upgrade, the jobs are converted later, together with all others.
  const needsUpgrade = command.hasEarlierDefaults === true && !isUpgradingFrom013(ledger);
  for (const item of command.items) {
    switch (item.type) {
      case 'job': {
        const isNew = ledger.job(item.job.name) === undefined;
        const job = needsUpgrade ? upgradeJob(item.job) : item.job;
        const refusal = importJob(ledger, index, command.nowMs, { ...item, job }, out);
        if (refusal !== null) refusals.push(refusal);
        else importFutureRuns(ledger, command.nowMs, item, isNew, out);
        break;
      }
      case 'execution':
        if (importAttempt(ledger, item)) longer.add(item.record.job);
        break;
      case 'note':
        importNote(ledger, item);
        break;
      case 'run':
        if (!isNewTrouble(item.run)) importRun(ledger, command.nowMs, convertSavedPlan(ledger, command, item.run), out);
        break;
      case 'pool':
        ledger.pools.setLimits(item.name, item.size, item.rate);
        break;
      case 'calendar':
        ledger.calendars.set(item.name, item.days);
        break;
      case 'secret':
        if (ledger.secrets.get(item.name) === undefined)
          ledger.secrets.put({ name: item.name, sealed: item.sealed, changedAtMs: item.changedAtMs });
        break;
      case 'audit':
        ledger.access.audit.restore(item.records);
        break;
      case 'changes':
        if (ledger.job(item.job) !== undefined) ledger.changes.restore(item.job, item.changes);
        break;
      case 'outbound':
        restoreOutbound(ledger, item.record, out);
        break;
      case 'settings':
        if (ledger.chosenUntagged === null) setUntagged(ledger, item.untagged, out);
        if (item.timezone !== undefined && ledger.timezone?.isChosen !== true)
          changeTimezone(ledger, index, item.timezone, command.nowMs, out);
        importTimeRules(ledger, index, item, out);
        importLaterSettings(ledger, item);
        ledger.access.restore(item);
        importHolds(
          ledger,
          command.nowMs,
          { ...item, pauses: needsUpgrade ? (item.pauses ?? []).map(upgradePause) : (item.pauses ?? []) },
          out,
        );
        importNamed(ledger, item);
        if (item.defaultRecipients !== undefined && defaultRecipientsIn(ledger.overlay).length === 0)
          setDefaultRecipients(ledger.overlay, item.defaultRecipients, index);
        break;
      case 'work':
      case 'delivery':
      case 'gap':
        // These come after the work that the restored runs imply.
        break;
      default:
        assertNever(item);
    }
  }
  for (const name of new Set(command.items.flatMap(jobOfHistory))) {
    if (command.hasHealth === true) findLatestRun(ledger, name);
    else deriveFromPastRuns(ledger, name, command.nowMs, command.hasLists === true);
    const job = ledger.job(name);
    if (job !== undefined) recordPastTroubles(ledger, job, command.nowMs, []);
    if (job?.lastDecision === null) deriveDecision(ledger, name, command.nowMs);
  }
  for (const item of command.items) {
    if (item.type === 'work') importWork(ledger, item, command.nowMs, out);
    else if (item.type === 'run' && isNewTrouble(item.run)) importRun(ledger, command.nowMs, item.run, out);
    else if (item.type === 'delivery') importDelivery(ledger, item);
    else if (item.type === 'gap') importGap(ledger, item, command.nowMs, out);
  }
  // Makes the scheduler check the retention of these jobs again, since their history has grown.
  for (const name of longer) {
    const job = ledger.job(name);
    if (job === undefined || job.retention === null) continue;
    out.push({ type: 'jobSet', schedule: jobSchedule(job), how: 'updated', quarantine: job.quarantine });
  }
  return { type: 'imported', refusals };
}

/** Returns the job whose past runs this item adds to. */
function jobOfHistory(item: ImportItem): readonly JobName[] {
  if (item.type === 'execution') return [item.record.job];
  if (item.type === 'note') return [item.note.job];
  return item.type === 'run' ? [item.run.job] : [];
}

/**
 * Restores a job. If it already exists, both are merged as if a client had submitted the job. A new job is only due
 * from now on, because the backup doesn't show what has been launched since. The intervals of `@every` are not shifted
 * (guarantee P8).
 */
function importJob(
  ledger: Ledger,
  index: LogIndex,
  nowMs: WallMs,
  item: Item<'job'>,
  out: Change[],
): ImportRefusal | null {
  const { job, anchorMs, highWaterMs, quarantine } = item;
  const before = ledger.job(job.name);
  if (isInstanceName(job.name) && ledger.job(jobOfInstance(job.name))?.perNode !== true)
    return { job: job.name, code: 'job_not_found', message: 'its job was not restored' };
  const changes: Change[] = [];
  const { id, firstName } = item;
  const identity = id === undefined ? {} : { jobId: id };
  const result = applySetJob(ledger, { nowMs, job, next: job.next, ...identity }, changes, index);
  if (result.type === 'refused') return { job: job.name, code: result.code, message: result.message };
  noteSave(ledger, job.name, item.isApplied === true, false);
  if (item.applied !== undefined) ledger.overlay.table('appliedJobs').put(job.name, item.applied);
  // A job that already has a URL keeps it.
  if (item.urlSecret !== undefined) applySetJobUrl(ledger, { job: job.name, secret: item.urlSecret, replaces: false });
  excuseWork(ledger, job.name, wallMs(Math.max(nowMs, highWaterMs)));
  const set = ledger.job(job.name);
  if (set !== undefined && item.health !== undefined) restoreHealth(ledger, set, before, item.health);
  const stored = ledger.job(job.name);
  // The lines belong to the stored runs, so a job that has runs of its own keeps its lines.
  if (item.days !== undefined && stored?.attemptsKept === 0) ledger.runs.days.set(job.name, item.days);
  if (before !== undefined || stored === undefined) {
    out.push(...changes);
    return null;
  }
  if (firstName !== undefined) ledger.overlay.table('firstNames').put(job.name, firstName);
  const effectiveFromMs = wallMs(Math.max(item.effectiveFromMs, nowMs));
  const failuresInRow = Math.max(stored.failuresInRow, item.failuresInRow ?? 0);
  const restored = { ...stored, next: job.next, effectiveFromMs, anchorMs, highWaterMs, quarantine, failuresInRow };
  // `changes` contains the new job without its restored times, so it is discarded, and the restored job is reported.
  const skipsNext = item.skipsNext === true && wallMsOfInstant(job.next) > nowMs;
  const created = putAndNotify(ledger, { ...restored, skipsNext, returnedMs: nowMs }, 'created', out);
  // The run that was open during the backup will never end here.
  if (anchorMs === openAnchorMs) restartInterval(ledger, created, nowMs, out);
  return null;
}

/** Restores the runs that a job is owed when its pauses end, and the planned runs of a backup in the previous format. */
function importFutureRuns(ledger: Ledger, nowMs: WallMs, item: Item<'job'>, isNewJob: boolean, out: Change[]): void {
  const { name } = item.job;
  for (const run of item.plannedRuns ?? []) importRun(ledger, nowMs, recordOfPlan(run, ''), out);
  for (const { pause: id, paused } of isNewJob ? (item.dueInPauses ?? []) : []) {
    const pause = ledger.pauses.get(id);
    if (pause !== undefined && !pause.isEnded) restorePausedJob(ledger, pause, name, paused);
  }
}

/** Restores pauses, cordons and the nodes' lists. They come before the jobs, so that no job starts that a user has held back. */
function importHolds(
  ledger: Ledger,
  nowMs: WallMs,
  { pauses = [], cordons = [], allowLists = [] }: Item<'settings'>,
  out: Change[],
): void {
  for (const pause of pauses) {
    if (pause.untilMs <= nowMs || ledger.pauses.get(pause.id) !== undefined) continue;
    // The limit on pauses doesn't apply, because the jobs of a pause that is left out would start.
    ledger.pauses.put(pause);
    out.push({ type: 'pauseChanged', how: 'began', pause });
  }
  for (const value of cordons) applySetCordon(ledger, { node: value.node, value }, out);
  for (const { node, prefixes } of allowLists)
    if (ledger.overlay.table('allowLists').get(node) === undefined) putAllowList(ledger, node, prefixes, out);
}

/** Restores records that are identified by a name, unless this cluster already uses the name. */
function importNamed(ledger: Ledger, settings: Item<'settings'>): void {
  const { overlay } = ledger;
  const addMissing = <Value extends { readonly name: string }>(
    table: OverlayTable<Value>,
    values: readonly Value[] = [],
  ): void => {
    for (const value of values) if (table.get(value.name) === undefined) table.put(value.name, value);
  };
  addMissing(overlay.table('webhooks'), settings.webhooks?.map(upgradeWebhook));
  addMissing(overlay.table('runSummaries'), settings.runSummaries);
  addMissing(overlay.table('variables'), settings.variables);
  const formerNames = overlay.table('formerNames');
  ledger.formerNamesAtMost += settings.formerNames?.length ?? 0;
  for (const former of settings.formerNames ?? []) {
    const isUsed = ledger.job(former.name) !== undefined || formerNames.get(former.name) !== undefined;
    if (!isUsed && !leadsTo(formerNames, former.next, former.name)) formerNames.put(former.name, former);
  }
  for (const value of settings.acknowledgements ?? []) restoreAcknowledgement(overlay, value);
}

/** If a job was renamed back after the backup, its restored former name would close a circle. */
function leadsTo(formerNames: OverlayTable<FormerName>, from: JobName, to: JobName): boolean {
  let name: JobName | undefined = from;
  while (name !== undefined && name !== to) name = formerNames.get(name)?.next;
  return name === to;
}

/**
 * Restores an attempt. Returns false if it is ignored, for example because its job doesn't exist. Its run is derived from
 * the attempts, unless the backup also contains its record.
 */
function importAttempt(ledger: Ledger, { record, output }: Item<'execution'>): boolean {
  const { runs } = ledger;
  const job = ledger.job(record.job);
  if (job === undefined || record.state.result === 'running' || runs.get(record)?.result === null) return false;
  if (runs.attempt(record.job, record.stamp, record.node) !== undefined) return false;
  ledger.raiseLastStamp(record.stamp);
  const {
    startedAs: _,
    shortOutput: __,
    ...restored
  } = { ...record, outputBytes: plainLengthOf({ ...record, output }) };
  const attempt = runs.withOutput(restored, output);
  const run = runs.get(record);
  if (run === undefined) storeConvertedRun(runs, [attempt]);
  else addConvertedAttempt(runs, run, attempt);
  runs.change(record, (stored) => withPurpose(ledger, stored));
  const attemptsKept = job.attemptsKept + 1;
  const latest = mayBeTrialOrPart(record) ? 'latestOtherRun' : 'latestRun';
  const counted = { ...job, attemptsKept, [latest]: laterStamp(record.runStamp, job[latest]) };
  // If the job has later runs, retention has deleted this one before, and counted it then.
  const countedRun = record.runStamp < job.latestRun ? record.runStamp : null;
  const dropped = runs.days.ignoring(countedRun, () => dropSurplus(ledger, counted));
  ledger.putJob({ ...counted, attemptsKept: attemptsKept - dropped });
  return true;
}

/** The record of the run, which has its purpose, comes later in the backup. Until then, retention must keep the latest run. */
const mayBeTrialOrPart = (record: Item<'execution'>['record']): boolean =>
  isTrialRun(record) || record.input?.node !== undefined || record.startedBy?.how === 'failed_nodes';

function importNote(ledger: Ledger, { note, stamp }: Item<'note'>): void {
  if (ledger.job(note.job) !== undefined) importAbsence(ledger, convertNote(ledger.runs, note, stamp, false));
}

function importAbsence(ledger: Ledger, run: Run): void {
  ledger.raiseLastStamp(run.runStamp);
  if (ledger.runs.absence(run) === undefined) storeAbsence(ledger, run);
}

/** Restores a run that didn't start or is planned, or completes the record of one whose attempts were restored. */
function importRun(ledger: Ledger, nowMs: WallMs, given: Run, out: Change[]): void {
  const { runs } = ledger;
  const jobId = ledger.overlay.table('jobIds').get(given.job);
  if (jobId === undefined) return;
  // Reruns aren't restored, and their numbers will be used again.
  const { rerun: _, plan, more: __, ...fields } = given.runStamp === 0n ? given : withPurpose(ledger, given);
  if (given.absence !== undefined) {
    importAbsence(ledger, fields);
    return;
  }
  const saved = plan && { ...plan, jobId };
  const stored = isApart(given) ? undefined : runs.get(given);
  if (stored === undefined) {
    if (saved !== undefined) restorePlan(ledger, withCancellationTime({ ...fields, plan: saved }, nowMs), nowMs, out);
    return;
  }
  if (stored.result === null || stored.plan !== undefined) return;
  const { attempts, more } = stored;
  // A run that was unfinished when the backup was made has the result of its attempts, which count as lost.
  const { purpose } = fields;
  const run =
    given.result === null ? { ...stored, ...(purpose && { purpose }) } : { ...fields, attempts, ...(more && { more }) };
  const isNewPlan = saved !== undefined && planOfKey(runs.reads, given.job, saved.id) === undefined;
  runs.put(isNewPlan ? { ...run, plan: saved } : run);
  if (isNewPlan) restorePlan(ledger, asOwnRecord({ ...run, plan: saved }), nowMs, out);
}

/**
 * The restored jobs must be due at the same times as before, so the rule of the backup replaces the initial one. An older
 * backup doesn't say whether somebody has chosen Dkron's rules, so the cluster then keeps its own.
 */
function importTimeRules(ledger: Ledger, index: LogIndex, saved: BackedUpSettings, out: Change[]): void {
  const unsaved = isUpgradingFrom013(ledger)
    ? ({ clockChange: 'wall_clock', catchupWindow: 'minute' } as const)
    : undefined;
  const { clockChange = unsaved?.clockChange, catchupWindow = unsaved?.catchupWindow } = saved;
  const own = ledger.timezone;
  if (
    clockChange !== undefined &&
    clockChange !== (own?.clockChange ?? 'wall_clock') &&
    own?.isClockChangeChosen !== true
  )
    setClockChange(ledger, index, clockChange, true, out);
  if (catchupWindow !== undefined && catchupWindow !== catchupWindowOf(own) && own?.catchupWindow?.isChosen !== true)
    setCatchupWindow(ledger, index, catchupWindow, true, out);
}

function importLaterSettings(ledger: Ledger, { weeklySummary, formerZones: former }: BackedUpSettings): void {
  const { overlay, timezone } = ledger;
  if (timezone !== null && former !== undefined) ledger.timezone = { former, ...timezone };
  if (weeklySummary === 'never' && overlay.single('hasWeeklySummary') === undefined)
    overlay.setSingle('hasWeeklySummary', false);
}
