import { assert } from '../../../common/assert.ts';
import { epoch, type NodeName, type Stamp, wallMsOf, wallNsOf } from '../../../common/units.ts';
import { noNode } from '../../inbound/records.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { continueLatestRun } from '../../reruns/node-parts.ts';
import { restartInterval } from '../../schedules/interval-after-end.ts';
import { noteDeadNodes, openParts } from '../absences/absent-parts.ts';
import { type Opening, openAttempt, openOrQueue, openUnplacedWork } from '../attempts/open-attempt.ts';
import { parentBegan } from '../chains/apply-after.ts';
import { findImpliedNode } from '../chains/parent-parts.ts';
import { findLackingParts } from '../chains/partly-done-steps.ts';
import { checkRun, triesDisabledJob } from '../launch/check-run.ts';
import { defaultInput, isExclusive } from '../launch/launch-rules.ts';
import { forPlan, forRequest, isPart, partOf, planKeyOf, wholeOf } from '../launch/purposes.ts';
import { planOpened } from '../planned/plan-events.ts';
import { repetitionBegan } from '../planned/plan-repetitions.ts';
import { isPlanned } from '../planned/planned-record.ts';
import { newRun, type RunPurpose, type Target, type UnplacedWork, type WaitCause } from '../records.ts';
import { isTrialRun } from '../runs.ts';
import { storedOriginOf } from '../timing/origins.ts';
import { drawActiveRunsIntoLine, hasTurns } from '../turns/join-line.ts';
import { awaitsPool } from '../waiting/capacity.ts';
import { countActiveRuns, findHeldRuns, wouldOverlap } from '../waiting/hold-work.ts';
import { completeInput, findGivenParams } from './given-params.ts';
import { nodesToRepeat, passOnToSubstitutes } from './missing-parts.ts';
import type { Fate, NewRun, StartRequest } from './requests.ts';
import { appliesTo, awaitsManualTurn, isBehindOtherCycles, roomRules, startRules, takesTurns } from './rules.ts';

/** Opens the run of a request that has passed all rules. */
export function openRun(
  ledger: Ledger,
  job: JobRecord,
  request: StartRequest,
  out: Change[],
): Extract<Fate, { runStamp: Stamp }> {
  const { origin } = request;
  const run = withOrigin(ledger, job, request, completed(ledger, job, request));
  // The stamp of a scheduled run is its due time.
  const runStamp = ledger.allotStamp(origin.type === 'schedule' ? wallNsOf(run.scheduledAtMs) : run.nowNs);
  if (origin.type === 'done') {
    openDone(ledger, job, run, runStamp, out);
    return { type: 'starts', runStamp };
  }
  if (origin.type === 'rerun' && origin.kind === 'failed_nodes') passOnToSubstitutes(ledger, job, run);
  const isBehindOtherRuns = awaitsManualTurn(ledger, request);
  if (isBehindOtherRuns) drawActiveRunsIntoLine(ledger, job);
  if (run.awaits !== undefined) {
    openHeld(ledger, job, { origin, run }, runStamp, out);
    return { type: 'queued', runStamp };
  }
  if (origin.type === 'schedule' && isBehindOtherCycles(ledger, job, request)) {
    openWithoutNode(ledger, job, { ...run, awaits: 'turn', closing: undefined }, runStamp, null, out);
    return { type: 'queued', runStamp };
  }
  if (isBehindOtherRuns) {
    // Nodes and hours are looked at again when it is the turn of the run.
    const later = { ...run, absentNodes: undefined, closing: undefined };
    if (wouldOverlap(ledger, job.name)) openWithoutNode(ledger, job, later, runStamp, 'queue', out);
    else openWithoutNode(ledger, job, { ...later, awaits: 'turn' }, runStamp, null, out);
    return { type: 'queued', runStamp };
  }
  const waitsFor = waitForOtherRuns(ledger, job, request);
  if (waitsFor !== null) {
    openWithoutNode(ledger, job, run, runStamp, waitsFor, out);
    return { type: 'queued', runStamp };
  }
  const { targets, absent } = nodesOf({ origin, run });
  if (targets.length + absent.length === 0) openWithoutNode(ledger, job, run, runStamp, null, out);
  else if (origin.type === 'ping' || origin.type === 'silence')
    openElsewhere(ledger, job, { origin, run }, runStamp, out);
  else openOnNodes(ledger, job, run, runStamp, { targets, absent, isCatchUp: origin.type === 'absent_parts' }, out);
  if (origin.type === 'schedule') noteDeadNodes(ledger, { job: job.name, runStamp }, origin.launch);
  else if (origin.type === 'plan') noteDeadNodes(ledger, { job: job.name, runStamp }, origin.launch ?? {});
  else if (origin.type === 'manual') noteDeadNodes(ledger, { job: job.name, runStamp }, origin.command);
  return { type: 'starts', runStamp };
}

/** Adds what a run that isn't scheduled has to remember of its request. */
function withOrigin(ledger: Ledger, job: JobRecord, request: StartRequest, run: NewRun): NewRun {
  if (request.origin.type === 'schedule') return run;
  const isNew =
    run.purpose?.given === undefined || (request.origin.type === 'rerun' && request.origin.kind === 'backfill');
  const given = isNew && hasTurns(ledger) ? findGivenParams(ledger, job, request, run.input) : undefined;
  return { ...run, given, origin: storedOriginOf(request) };
}

/** Returns the run with the values of all its parameters. */
function completed(ledger: Ledger, job: JobRecord, { origin, run }: StartRequest): NewRun {
  if (!appliesTo(startRules.request, origin.type)) {
    const passed = run.purpose?.given === undefined ? undefined : run.input && completeInput(ledger, job, run.input);
    if (passed?.ok === true) return { ...run, input: passed.input };
    const needsDefaults = run.input === undefined && job.params !== null;
    return needsDefaults ? { ...run, ...defaultInput(ledger.withVariables(job)) } : run;
  }
  const checked = checkRun(ledger, job.name, run.input, triesDisabledJob(ledger, { origin, run }));
  assert(checked.ok, 'the entrance must have checked the input');
  const filled = { ...run, ...checked.input };
  if (origin.type === 'rerun' && origin.kind === 'rerun')
    return { ...filled, purpose: missingPartOf(ledger, job, filled) ?? filled.purpose };
  if (origin.type !== 'manual') return filled;
  return { ...filled, ...continueLatestRun(ledger, job, origin.command, filled.input) };
}

function missingPartOf(ledger: Ledger, job: JobRecord, run: NewRun): RunPurpose | undefined {
  const nodes = nodesToRepeat(ledger, job, run);
  return nodes && run.purpose && partOf(wholeOf(run.purpose), nodes);
}

function waitForOtherRuns(ledger: Ledger, job: JobRecord, { origin, run }: StartRequest): WaitCause | null {
  if (!isExclusive(job) || !appliesTo(roomRules.queue, origin.type) || countActiveRuns(ledger, job) === 0) return null;
  if (job.concurrency === 'queue' || takesTurns(job, run)) return 'queue';
  assert(job.concurrency === 'replace', 'with forbid, no run may overlap another one');
  return job.openRuns > findHeldRuns(ledger, job.name).length ? 'replace' : null;
}

interface Nodes {
  readonly targets: readonly Target[];
  /** Nodes that run the job as soon as they are available. */
  readonly absent: readonly NodeName[];
  /** See `UnplacedWork`. */
  readonly isCatchUp?: boolean;
}

const elsewhere: Nodes = { targets: [{ node: noNode, epoch: epoch(0) }], absent: [] };

/** Without nodes, the dispatcher chooses them later. */
function nodesOf({ origin, run: { purpose } }: StartRequest): Nodes {
  switch (origin.type) {
    case 'schedule':
      return { targets: origin.launch.targets, absent: origin.launch.absentNodes ?? [] };
    case 'plan':
      return { targets: origin.launch?.targets ?? [], absent: origin.launch?.absentNodes ?? [] };
    case 'manual':
      return { targets: origin.command.targets, absent: [] };
    case 'rerun':
    case 'absent_parts':
      return { targets: [], absent: isPart(purpose) ? purpose.nodes : [] };
    case 'ping':
    case 'silence':
      return elsewhere;
    default:
      return { targets: [], absent: [] };
  }
}

function openOnNodes(
  ledger: Ledger,
  job: JobRecord,
  run: NewRun,
  runStamp: Stamp,
  { targets, absent, isCatchUp }: Nodes,
  out: Change[],
): void {
  const { cause, scheduledAtMs, nowNs } = run;
  storeRun(ledger, job, run, runStamp, targets.length + absent.length, out);
  const opening: Opening = { stamp: runStamp, runStamp, job: job.name, attempt: 1, scheduledAtMs, cause };
  // An attempt with the stamp of its run is stored in the record of the run, which is much cheaper to write and to read.
  const keepsStamp = targets.length === 1;
  for (const target of targets) openOrQueue(ledger, opening, target, nowNs, out, keepsStamp);
  openParts(ledger, job, isCatchUp ? { ...opening, isCatchUp } : opening, absent, nowNs, out);
}

/** The dispatcher chooses the nodes when the hold is over, unless the run only repeats the parts of some. */
function openHeld(ledger: Ledger, job: JobRecord, { origin, run }: StartRequest, runStamp: Stamp, out: Change[]): void {
  const chosen = origin.type === 'manual' && run.series !== undefined ? origin.command.targets : [];
  if (chosen.length === 0) openWithoutNode(ledger, job, run, runStamp, null, out);
  else openOnNodes(ledger, job, run, runStamp, { targets: [], absent: chosen.map(({ node }) => node) }, out);
}

/** Opens the run of a heartbeat. If its ping is missing, nothing has started, so nobody is told of a start. */
function openElsewhere(
  ledger: Ledger,
  job: JobRecord,
  { origin, run }: StartRequest,
  runStamp: Stamp,
  out: Change[],
): void {
  const changes: Change[] = [];
  openOnNodes(ledger, job, run, runStamp, elsewhere, changes);
  for (const change of changes) {
    if (change.type === 'launchBegan') out.push({ ...change, isPinged: true });
    else if (change.type !== 'attemptOpened' || origin.type === 'ping') out.push(change);
  }
}

/** Nothing starts, so the attempt needs no capacity, and nobody is told of a start. */
function openDone(ledger: Ledger, job: JobRecord, run: NewRun, runStamp: Stamp, out: Change[]): void {
  const { cause, scheduledAtMs, nowNs } = run;
  storeRun(ledger, job, run, runStamp, 1, out);
  const opening = { stamp: runStamp, runStamp, job: job.name, attempt: 1, scheduledAtMs, cause };
  openAttempt(ledger, opening, { node: noNode, epoch: epoch(0) }, nowNs, []);
}

export function openWithoutNode(
  ledger: Ledger,
  job: JobRecord,
  run: NewRun,
  runStamp: Stamp,
  given: WaitCause | null,
  out: Change[],
): void {
  const { cause, scheduledAtMs, nowNs, input } = run;
  const sinceMs = wallMsOf(nowNs);
  // The end of a parent frees a place in its pool. A child can only get it by its priority if it is in the queue by then.
  const isQueued = cause === 'parent' && awaitsPool(ledger, job);
  const waitsFor = given ?? (isQueued ? 'pool' : null);
  const impliedNode = findImpliedNode(ledger, job, run.startedBy?.parents);
  const work: UnplacedWork = {
    stamp: runStamp,
    job: job.name,
    runStamp,
    attempt: 1,
    scheduledAtMs,
    cause,
    reason: cause === 'parent' ? 'child' : 'start',
    dueAtMs: sinceMs,
    // The input only contains a node if the run is part of a rerun.
    node: input?.node ?? impliedNode,
    waits: waitsFor === null ? null : { for: waitsFor, sinceMs },
    ...(run.awaits && { awaits: run.awaits }),
  };
  storeRun(ledger, job, impliedNode === null ? run : { ...run, impliedNode }, runStamp, 1, out);
  openUnplacedWork(ledger, work, job, out);
}

/** Stores a new run with this number of pending attempts, and updates the job's number of unfinished runs. */
function storeRun(
  ledger: Ledger,
  job: JobRecord,
  given: NewRun,
  runStamp: Stamp,
  pending: number,
  out: Change[],
): void {
  assert(pending > 0, 'a run must begin with an attempt');
  const {
    cause,
    scheduledAtMs,
    input,
    startedBy,
    ignoresPauses,
    rerun,
    plan,
    series,
    waitedFor,
    absentNodes,
    windowMs,
    runnable,
    permission,
    closing,
    impliedNode,
    origin,
    turn,
  } = given;
  const nowMs = wallMsOf(given.nowNs);
  const plain = newRun(job.name, runStamp, scheduledAtMs, cause, pending);
  const purpose = choosePurpose(job, given, runStamp);
  const details = {
    lacks: findLackingParts(ledger, job, purpose, startedBy?.parents),
    input,
    startedBy,
    purpose,
    ignoresPauses,
    rerun,
    plan,
    series,
    waitedFor,
    absentNodes,
    windowMs,
    runnable,
    permission,
    closing,
    impliedNode,
    origin,
    turn,
  };
  const set = Object.entries(details).filter(([, value]) => value !== undefined);
  const run = set.length === 0 ? plain : Object.assign(plain, Object.fromEntries(set));
  ledger.runs.add(run);
  if (isPlanned(run)) planOpened(ledger.runs, run);
  else repetitionBegan(ledger, run);
  const counted = ledger.changeProgress(job, {
    openRuns: job.openRuns + 1,
    oldestOpenRun: job.openRuns === 0 ? runStamp : job.oldestOpenRun,
    blocked: job.blocked !== null && purpose?.forMs === job.blocked.forMs ? null : job.blocked,
  });
  restartInterval(ledger, counted, nowMs, out);
  if (purpose !== undefined && job.dependentJobs !== null && ledger.followers > 0)
    parentBegan(ledger, job, purpose, nowMs);
  const planKey = planKeyOf(run);
  out.push({ type: 'launchBegan', job: job.name, runStamp, cause, scheduledAtMs, ...(planKey && { planKey }) });
}

/** The time until the next due time defines the cycles of children, and the catch-up window of each run that repeats this one. */
const needsGap = ({ dependentJobs }: JobRecord, { windowMs }: NewRun): boolean =>
  dependentJobs !== null || windowMs !== undefined;

/** Undefined if `purposeOf` can derive it, so that frequent scheduled runs don't store it. */
function choosePurpose(job: JobRecord, run: NewRun, runStamp: Stamp): RunPurpose | undefined {
  const { cause, purpose, scheduledAtMs, plan, key } = run;
  if (isTrialRun(run) || (cause === 'schedule' && !needsGap(job, run))) return undefined;
  const chosen =
    purpose ?? (plan === undefined ? forRequest(scheduledAtMs, runStamp, key) : forPlan(scheduledAtMs, plan));
  return run.given === undefined ? chosen : { ...chosen, given: run.given };
}
