import { type JobName, type WallMs, wallMsOf } from '../../common/units.ts';
import { pooledText } from '../../encoding/msgpack.ts';
import type { ZoneSource } from '../../schedule/zone-table.ts';
import type { Store, StoreWrite } from '../../store/port.ts';
import { isInstanceName } from '../jobs/instances/names.ts';
import { recountInstances } from '../jobs/instances/undone-counts.ts';
import type { JobRecord } from '../jobs/records.ts';
import { singleKey, tableKey } from '../machine/keys.ts';
import { Ledger } from '../machine/ledger.ts';
import { STATE_FORMAT } from '../machine/state-meta.ts';
import { StateReader } from '../machine/state-reader.ts';
import { stateWrites } from '../machine/state-writes.ts';
import { SINGLES_CODE } from '../machine/tables.ts';
import { recordPastTroubles } from '../problems/past-troubles.ts';
import { partKey } from '../problems/problem-reads.ts';
import type { OutcomeRange } from '../runs/history/history-records.ts';
import { runLimits } from '../runs/limits.ts';
import { deriveFromPastRuns } from '../runs/not-done/past-runs.ts';
import { takeRefusedEvents } from '../runs/planned/plan-ledger.ts';
import { keyOfRun, type Run, type StoredOrigin } from '../runs/records.ts';
import { deriveDecision } from '../runs/verdict/decisions.ts';
import { indexInstance } from '../runs/verdict/unproved-instances.ts';
import { RELEASE_011_LEVEL } from './adopt-rules.ts';
import type { ConversionStep } from './conversion-step.ts';
import { limits } from './conversion-step.ts';
import { convertBegunPlans, convertOwnPlans, convertPlanLists, countUpcomingPlans } from './convert-plans.ts';
import { withPurpose } from './convert-runs.ts';
import { copyParentResults, moveUndonePlans } from './convert-undone-plans.ts';
import { convertDeliveries } from './previous-deliveries.ts';
import { storeEndings } from './previous-endings.ts';
import { storeLearnedOffsets } from './previous-offsets.ts';
import { convertParentEnds } from './previous-parent-ends.ts';
import { holdPausedDeliveries } from './previous-pauses.ts';
import { previousRun } from './previous-records.ts';
import { shortenRememberedLaunches } from './previous-results.ts';
import { upgradeStoredWebhooks } from './previous-webhooks.ts';

const RELEASE_08_FORMAT = 4;
const RELEASE_010_FORMAT = 6;
const RELEASE_012_FORMAT = 8;

/** Adds to the next jobs what earlier releases don't store. After them and the planned runs, marks the state as converted. */
export function completeJobs(store: Store, origin: number, zones?: ZoneSource): ConversionStep {
  const reader = new StateReader(store);
  const ledger = new Ledger(reader, zones);
  const format = reader.meta().format ?? 0;
  const hasPlanStates = format >= RELEASE_012_FORMAT;
  const mayHaveListedPlans = !hasPlanStates && reader.single('convertedJob') === undefined;
  if (mayHaveListedPlans && moveUndonePlans(ledger, limits.recordsPerStep)) {
    const moved = stateWrites(ledger.drain(), reader.appliedIndex());
    return { writes: [{ key: singleKey('check'), value: null }, ...moved], jobs: 0 };
  }
  const nowMs = wallMsOf(ledger.lastStampNs);
  ledger.nowMs = nowMs;
  const jobs = completeNextJobs(store, ledger, reader, format, nowMs);
  const deliveryDeletions = jobs === 0 ? convertDeliveries(store, ledger) : [];
  const lastPlan =
    jobs === 0
      ? convertOwnPlans(ledger, reader.single('convertedPlan') ?? '', limits.recordsPerStep, hasPlanStates)
      : null;
  if (lastPlan !== null) ledger.overlay.setSingle('convertedPlan', lastPlan);
  const hasConvertedRecords = jobs === 0 && lastPlan === null && deliveryDeletions.length === 0;
  const isComplete =
    hasConvertedRecords &&
    convertPlanLists(ledger, limits.recordsPerStep) === 0 &&
    !copyParentResults(ledger, limits.recordsPerStep);
  if (isComplete) completeCluster(store, ledger, reader);
  const { tables, singles } = ledger.drain();
  const before = singles.counters ?? reader.meta();
  const timezone = before.timezone && { ...before.timezone, hasEarlierRules: true as const };
  const counters = { ...before, ...(isComplete && { origin, format: STATE_FORMAT, timezone }) };
  const writes = stateWrites({ tables, singles: { ...singles, counters } }, reader.appliedIndex());
  const refusals = takeRefusedEvents(ledger);
  return {
    // The hash is computed anew after the conversion.
    writes: [
      { key: singleKey('check'), value: null },
      ...deliveryDeletions,
      ...writes,
      ...(isComplete ? lastWrites(store) : []),
    ],
    jobs,
    refusals,
  };
}

/** Deletes the records that track the progress of the conversion, and converts the remembered results of commands. */
function lastWrites(store: Store): readonly StoreWrite[] {
  const positions = [
    'convertedJob',
    'convertedPlan',
    'convertedWork',
    'copiedWork',
    'collectedEnds',
    'lacksProblems',
  ] as const;
  const keys = [...positions.map(singleKey), pooledText(SINGLES_CODE, 'toldBefore').slice()];
  return [...keys.map((key) => ({ key, value: null })), ...shortenRememberedLaunches(store)];
}

/** Converts what needs all jobs with their runs. */
function completeCluster(store: Store, ledger: Ledger, reader: StateReader): void {
  upgradeStoredWebhooks(ledger);
  holdPausedDeliveries(store, ledger);
  countUpcomingPlans(ledger);
  if ((reader.single('ruleLevel') ?? 0) < RELEASE_011_LEVEL) storeLearnedOffsets(ledger);
  // The offsets decide which of the results that still wait belong together.
  const collected = reader.single('collectedEnds');
  if (collected !== undefined) convertParentEnds(ledger, collected);
}

/** Returns the number of jobs that it has completed. */
function completeNextJobs(store: Store, ledger: Ledger, reader: StateReader, format: number, nowMs: WallMs): number {
  const hasPurposes = format >= RELEASE_08_FORMAT;
  const hasDays = format >= RELEASE_010_FORMAT;
  const names = reader.allNamesAfter(reader.single('convertedJob') ?? '', limits.jobsPerStep);
  let [jobs, records] = [0, 0];
  for (const name of names) {
    if (records >= limits.recordsPerStep) break;
    records += storeEndings(ledger, name);
    records += hasPurposes ? 1 : completeJob(store, ledger, name, nowMs);
    const job = ledger.job(name);
    if (job !== undefined && !hasDays) records += beginDays(ledger, job, nowMs);
    completeProblems(ledger, reader, job, nowMs);
    orderAlarms(ledger, reader, name);
    records += convertBegunPlans(ledger, name, format >= RELEASE_012_FORMAT);
    records += completeInstances(ledger, reader, name);
    records += storeOrigins(ledger, name);
    deriveDecision(ledger, name, nowMs);
    records += job?.notesKept ?? 0;
    ledger.overlay.setSingle('convertedJob', name);
    jobs += 1;
  }
  return jobs;
}

/** Returns the number of records that it has read. */
function completeJob(store: Store, ledger: Ledger, name: JobName, nowMs: WallMs): number {
  // Release 0.7 only gives the jobs of earlier releases their IDs when the cluster adopts its rules.
  ledger.identifyJob(name, nowMs);
  const runs: Run[] = [];
  ledger.runs.visit(name, (run) => runs.push(run) > 0);
  for (const run of runs) {
    const bytes = store.get(tableKey('runs', keyOfRun(name, run.runStamp)));
    const chain = bytes && previousRun.decode(bytes).chain;
    ledger.runs.change(run, (stored) => withPurpose(ledger, { ...stored, ...(chain && { chain }) }));
  }
  deriveFromPastRuns(ledger, name, nowMs);
  return 1 + runs.length;
}

/** Returns the number of open runs that it has read. */
function storeOrigins(ledger: Ledger, name: JobName): number {
  const job = ledger.job(name);
  const open = job === undefined ? [] : ledger.runs.openRunsOf(job);
  for (const run of open)
    if (run.cause !== 'schedule' && run.plan === undefined) ledger.runs.put({ ...run, origin: inferOrigin(run) });
  return open.length;
}

function inferOrigin({ cause, startedBy }: Run): StoredOrigin {
  if (cause === 'parent') return 'parents';
  if (startedBy?.how === 'webhook') return 'delivery';
  if (startedBy?.how === 'pause') return 'end_of_pause';
  return ['rerun', 'backfill', 'failed_nodes'].includes(startedBy?.how ?? '') ? 'rerun' : 'manual';
}

/** Begins the lines of a job with the deleted runs that its history still has. Returns the number of their ranges. */
function beginDays({ runs, overlay }: Ledger, job: JobRecord, nowMs: WallMs): number {
  const { name, successCount, errorCount, attemptsKept } = job;
  const ranges: OutcomeRange[] = [];
  overlay.table('history').visit(`${name}\0`, (_, record) => {
    ranges.push(...record.ranges);
    return true;
  });
  // A record only outlasts the week by chance, so the ones after it may be gone.
  const sinceMs = nowMs - runLimits.outcomeDays * 86_400_000;
  runs.days.forget(name);
  runs.days.addRanges(
    name,
    ranges.filter(({ kind, lastMs }) => kind !== 'succeeded' || lastMs >= sinceMs),
  );
  const hasDeletedRuns =
    overlay.table('deletedMinutes').get(name) !== undefined || successCount + errorCount > attemptsKept;
  if (hasDeletedRuns) runs.days.markGap(name, nowMs);
  return ranges.length;
}

/** Enters an instance into the index of its job, or counts the listed work of a job's instances. Returns the number of records read. */
function completeInstances(ledger: Ledger, reader: StateReader, name: JobName): number {
  const job = ledger.job(name);
  if (isInstanceName(name)) indexInstance(ledger.overlay, name, undefined, job);
  return job?.perNode === true ? recountInstances(ledger.overlay, reader, name) : 0;
}

function completeProblems(ledger: Ledger, reader: StateReader, job: JobRecord | undefined, nowMs: WallMs): void {
  if (job === undefined || !reader.single('lacksProblems')) return;
  const ranges = reader.list('history', `${job.name}\0`).flatMap((page) => page.ranges);
  recordPastTroubles(ledger, job, nowMs, ranges);
}

/** Release 0.7 doesn't store who knows of an alarm. As a new event, it is sent once more, and later gets its all-clear. */
function orderAlarms({ problems, overlay }: Ledger, reader: StateReader, name: JobName): void {
  for (const { problem, affected } of problems.ofJob(name)) {
    if (affected.alarms.every(({ order }) => order !== undefined)) continue;
    problems.beginCommand(reader.appliedIndex());
    const alarms = affected.alarms.map((one) => ({ ...one, order: one.order ?? problems.nextOrder() }));
    overlay.table('affectedJobs').put(partKey(problem.id, name), { ...affected, alarms });
  }
}
