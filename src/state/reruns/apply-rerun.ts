import { type JobName, type WallNs, wallMsOf } from '../../common/units.ts';
import { jobLimits } from '../jobs/limits.ts';
import type { Change } from '../machine/changes.ts';
import { isUpgradingFrom013 } from '../machine/command-levels.ts';
import { type CommandResult, DONE, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { runnableOf } from '../pauses/pause-rules.ts';
import { cancelRunAfterPause } from '../pauses/run-after-pause.ts';
import { recordSkippedRun } from '../runs/absences/absences.ts';
import { enterRun, settleRun } from '../runs/entrance/enter-run.ts';
import { checkRun, refusalOf } from '../runs/launch/check-run.ts';
import { hasTooManyRuns } from '../runs/launch/launch-rules.ts';
import { forDueTime, repeating } from '../runs/launch/purposes.ts';
import { notDoneRuns, shortLists } from '../runs/not-done/not-done-reads.ts';
import { because } from '../runs/reasons/reasons.ts';
import type { RunPurpose } from '../runs/records.ts';
import { hasTurns } from '../runs/turns/join-line.ts';
import { dropIfWaiting, dropWaiting } from '../runs/waiting/drop-work.ts';
import type { DraftRerun, StartBackfill, StartRerun, StopRerun } from './command-fields.ts';
import { jobOfList, startFurtherRuns, withFurtherRuns, withoutLists } from './further-runs.ts';
import { onlyClaimsItsSteps } from './held-reruns.ts';
import { listNextSteps } from './list-nodes.ts';
import type { PlannedStep, Rerun } from './records.ts';
import { isRerunActive, type NewRerun, plannedStepsOf } from './reruns.ts';
import { rerunKey } from './step-keys.ts';
import { requestOfStep } from './step-requests.ts';

export const limits = {
  /** Maximum number of unfinished reruns. Each can wait for days, for its hours or for a node. */
  activeReruns: 200,
  /** A rerun starts no step while this many earlier ones have to wait, because each end of a run checks all of them. */
  waitingStepsAhead: 1_000,
} as const;

/** Upgrading from 0.13: its limit. */
const FORMER_ACTIVE_RERUNS = 20;

export function applyStartRerun(ledger: Ledger, command: StartRerun): CommandResult {
  const { nowNs, plan, who, request, atOnce, steps, kind = 'rerun' } = command;
  const draft = command.draft && ledger.reruns.large.draftOf(plan);
  if (draft?.steps !== command.draft?.steps) return draftReplaced;
  const jobs = [...(draft === undefined ? [] : ledger.reruns.large.jobsOf(draft)), ...steps.map(({ job }) => job)];
  const refusal =
    kind === 'rerun' ? refuseOverlap(ledger, jobs, draft === undefined ? steps : null) : refuseSamePlan(ledger, plan);
  if (refusal !== null) return refusal;
  const { permission, cyclesAtOnce } = command;
  const options = { ...(permission && { permission }), ...(cyclesAtOnce && hasTurns(ledger) && { cyclesAtOnce }) };
  const given = { kind, plan, who, request, atOnce, ...runnableOf(ledger), ...options } as const;
  if (draft !== undefined) ledger.reruns.large.addSteps(draft, steps);
  const rerun =
    draft === undefined
      ? ledger.reruns.begin(given, steps, nowNs)
      : ledger.reruns.beginDraft({ ...given, id: draft.id }, jobs, nowNs);
  takeOverFromPauses(ledger, rerun);
  if (command.further !== undefined) ledger.reruns.put(withFurtherRuns(rerun, command.further));
  return DONE;
}

/**
 * A job can only belong to one unfinished rerun. Otherwise, two users who repeat the failed runs of the same night would
 * repeat them twice.
 */
function refuseOverlap(
  ledger: Ledger,
  jobs: readonly JobName[],
  steps: readonly PlannedStep[] | null,
): CommandResult | null {
  for (const job of new Set(jobs)) {
    const other = ledger.reruns
      .activeOf(job)
      .find((rerun) => steps === null || !isBesideHeldRerun(ledger, rerun, job, steps));
    if (other !== undefined)
      return refused(
        'rerun_overlaps',
        `rerun ${other.id} of ${other.who} includes job ${job}: wait for it, or stop it`,
      );
  }
  const most = isUpgradingFrom013(ledger) ? FORMER_ACTIVE_RERUNS : limits.activeReruns;
  const unfinished = ledger.reruns.all('rerun').filter(({ endedAtMs }) => endedAtMs === null);
  if (unfinished.length < most) return null;
  const advice = `wait for one, or stop the oldest with: carillon rerun ${unfinished[0]?.id} --stop`;
  return refused('limit_reached', `there are already ${most} unfinished reruns: ${advice}`);
}

function isBesideHeldRerun(ledger: Ledger, rerun: Rerun, job: JobName, steps: readonly PlannedStep[]): boolean {
  const { reruns, runs } = ledger;
  const running = reruns.runningSteps(rerun);
  if (!onlyClaimsItsSteps(rerun, running, (run) => runs.open(run))) return false;
  const wanted = new Set(steps.filter((step) => step.job === job).map(({ scheduledAtMs }) => scheduledAtMs));
  const open = [...running, ...[...reruns.waitingSteps(rerun)].map(([, step]) => step)];
  return !open.some(({ planned }) => planned.job === job && wanted.has(planned.scheduledAtMs));
}

/** Runs on failed nodes may have jobs in common, because a node that hangs must not prevent another try on the others. */
function refuseSamePlan({ reruns }: Ledger, plan: string): CommandResult | null {
  const same = reruns.all('failed_nodes').find((rerun) => rerun.plan === plan && isRerunActive(rerun));
  return same === undefined ? null : refused('rerun_overlaps', `rerun ${same.id} already repeats these runs`);
}

/**
 * If a rerun includes a run that waits for the end of a pause, the pause must not start it too. This can't be left until
 * the step starts, because the pause may end before that.
 */
function takeOverFromPauses(ledger: Ledger, rerun: Rerun): void {
  if (ledger.pauses.all.length === 0) return;
  for (const [, { planned }] of ledger.reruns.waitingSteps(rerun))
    if (planned.cause === 'skipped' && planned.purpose !== undefined)
      cancelRunAfterPause(ledger, planned.job, planned.purpose);
}

const draftReplaced = refused('rerun_overlaps', 'another large rerun was started at the same time: try again');

/** A client that repeats its request sends the same steps again, so those that are already stored are ignored. */
export function applyDraftRerun({ reruns }: Ledger, { plan, first, steps }: DraftRerun): CommandResult {
  const draft = reruns.large.draftOf(plan) ?? (first === 0 ? reruns.large.beginDraft(reruns.nextId, plan) : undefined);
  if (draft === undefined || first > draft.steps) return draftReplaced;
  if (first === draft.steps) reruns.large.addSteps(draft, steps);
  return DONE;
}

/**
 * Starts a backfill, which runs past due times of a job again. Its input is checked now, and again when each run starts.
 */
export function applyBackfill(ledger: Ledger, command: StartBackfill): CommandResult {
  const { name, nowNs, dueTimes, atOnce, input, ownParams = [], gapsMs = [] } = command;
  const checked = checkRun(ledger, name, input);
  if (!checked.ok) return checked.refusal;
  for (const own of ownParams) {
    const each = checkRun(ledger, name, { ...input, params: { ...input?.params, ...own } });
    if (!each.ok) return each.refusal;
  }
  if (ledger.reruns.backfillOf(name) !== undefined)
    return refused(
      'backfill_running',
      `a backfill of job ${name} is already in progress: wait until it ends, or stop it`,
    );
  if (hasTooManyRuns(checked.job)) return refusalOf(name, because('too_many_runs'));
  // The runs of a child are listed under the times at which they started, and not under those of their cycles.
  const listed =
    checked.job.parentJob === '' ? [] : notDoneRuns(ledger.runs.reads, name, shortLists(ledger.runs.reads, name));
  const cycles = new Map(listed.map(({ atMs, purpose }) => [atMs, purpose]));
  const steps = dueTimes.map((scheduledAtMs, at): PlannedStep => {
    const params = ownParams[at] ?? {};
    const gapBeforeMs = command.gapsBeforeMs?.[at];
    const own = Object.keys(params).length === 0 ? {} : { input: { params } };
    const purpose = repeating(
      cycles.get(scheduledAtMs) ?? {
        ...forDueTime(scheduledAtMs, scheduledAtMs + (gapsMs[at] ?? 0)),
        ...(gapBeforeMs ? { gapBeforeMs } : {}),
      },
    );
    return { job: name, scheduledAtMs, cause: null, after: [], purpose, ...own };
  });
  const given = { kind: 'backfill', who: ledger.requester, atOnce, input: input ?? { params: {} } } as const;
  ledger.reruns.begin({ ...given, ...runnableOf(ledger) }, steps, nowNs);
  return DONE;
}

/** Starts the first steps of a new rerun immediately, before other reruns continue. */
export function beginRerun(
  ledger: Ledger,
  given: NewRerun,
  steps: readonly PlannedStep[],
  nowNs: WallNs,
  out: Change[],
): Rerun {
  const rerun = ledger.reruns.begin(given, steps, nowNs);
  if (rerun.isListing === true) continueLater(ledger, rerun);
  else continueRerun(ledger, rerun, nowNs, out);
  return rerun;
}

/** Continues a run on all instances that has reached the limit of one command. */
export function applyStartNextSteps(ledger: Ledger, { id, nowNs }: StopRerun, out: Change[]): CommandResult {
  ledger.overlay.table('startingReruns').delete(rerunKey(id));
  const rerun = ledger.reruns.get(id);
  if (rerun === undefined || rerun.endedAtMs !== null) return DONE;
  if (rerun.isListing === true) continueLater(ledger, listNextSteps(ledger, rerun));
  else continueRerun(ledger, rerun, nowNs, out);
  return DONE;
}

function continueLater({ overlay }: Ledger, { id }: Rerun): void {
  overlay.table('startingReruns').put(rerunKey(id), id);
}

/** Starting 10,000 instances with one command would hold up all other jobs for seconds. */
function allowedStarts(ledger: Ledger, { kind, id }: Rerun): number {
  if (kind !== 'nodes') return Number.POSITIVE_INFINITY;
  return ledger.overlay.table('startingReruns').get(rerunKey(id)) === undefined ? jobLimits.instancesPerStep : 0;
}

/** Cancels the steps of a rerun that haven't started on any node. Running ones continue. */
export function applyStopRerun(ledger: Ledger, { id, nowNs }: StopRerun, out: Change[]): CommandResult {
  const rerun = ledger.reruns.get(id);
  if (rerun === undefined || !isRerunActive(rerun))
    return refused('rerun_not_found', `there is no unfinished rerun ${id}`);
  stop(ledger, rerun, nowNs, out);
  return DONE;
}

export function applyStopBackfill(ledger: Ledger, name: JobName, out: Change[]): CommandResult {
  const backfill = ledger.reruns.backfillOf(name);
  const isWaiting = backfill !== undefined && isRerunActive(backfill) && backfill.next < backfill.total;
  if (!isWaiting) return refused('backfill_not_found', `job ${name} has no backfill in progress`);
  stop(ledger, backfill, ledger.lastStampNs, out);
  return DONE;
}

/** Cancels the steps of these jobs that haven't begun, in all reruns. Other jobs keep theirs. */
export function stopStepsOf(ledger: Ledger, jobs: ReadonlySet<JobName>, nowNs: WallNs, out: Change[]): void {
  const { reruns } = ledger;
  const ending = {
    state: 'cancelled',
    endedAtMs: wallMsOf(nowNs),
    reason: because('run_stopped', ledger.requester),
  } as const;
  for (const { rerun, isShared } of reruns.activeAmong(jobs)) {
    if (!isShared) {
      stop(ledger, rerun, nowNs, out);
      continue;
    }
    const steps = [...reruns.waitingSteps(rerun)].filter(([, { planned }]) => jobs.has(planned.job));
    for (const [at, step] of steps) reruns.putStep(rerun, at, { ...step, ...ending });
    const lists = rerun.further?.lists.filter((list) => jobs.has(jobOfList(ledger, rerun, list))) ?? [];
    reruns.put(withoutLists({ ...rerun, cancelled: rerun.cancelled + steps.length }, lists));
  }
  for (const job of jobs) reruns.jobChanged(job, nowNs);
}

function stop(ledger: Ledger, rerun: Rerun, nowNs: WallNs, out: Change[]): void {
  const { reruns } = ledger;
  const stoppedAtMs = wallMsOf(nowNs);
  reruns.put({ ...rerun, stoppedAtMs, endedAtMs: rerun.running === 0 ? stoppedAtMs : null });
  for (const { runStamp, planned } of reruns.runningSteps(rerun)) {
    const run = runStamp ? ledger.runs.open({ job: planned.job, runStamp }) : undefined;
    const drop = rerun.kind === 'failed_nodes' ? dropWaiting : dropIfWaiting;
    if (run === undefined || !drop(ledger, run)) continue;
    reruns.setReason(run, because('rerun_stopped'));
    ledger.runs.change(run, (open) => ({ ...open, reason: because('rerun_stopped') }));
    settleRun(ledger, run, nowNs, out);
  }
}

/**
 * Called after each command. If the command has ended runs, starts the next steps of the reruns that waited for them.
 */
export function continueReruns(ledger: Ledger, out: Change[]): void {
  ledger.reruns.large.deleteLeftovers();
  for (const [id, nowNs] of ledger.reruns.takeContinuable()) {
    const before = ledger.reruns.get(id);
    for (const job of before === undefined ? [] : ledger.reruns.fillPlaces(before)) ledger.turns.add(job);
    const rerun = ledger.reruns.get(id);
    if (rerun !== undefined && rerun.endedAtMs === null) continueRerun(ledger, rerun, nowNs, out);
  }
}

/**
 * Starts waiting steps in order, until the concurrency limit is reached. Steps that depend on unfinished steps are left
 * for later, and so are those whose turn hasn't come.
 */
function continueRerun(ledger: Ledger, before: Rerun, nowNs: WallNs, out: Change[]): void {
  const { reruns } = ledger;
  const { atOnce, retrying = 0 } = before;
  const total = plannedStepsOf(before);
  const nowMs = wallMsOf(nowNs);
  const isActive = isRerunActive(before);
  let { next, running, cancelled } = before;
  /** The other runs of a backfill would fail in the same way, unless a user has only stopped some of them. */
  const isHopeless = (): boolean =>
    before.kind === 'backfill' && cancelled > 0 && cancelled > countStoppedSteps(ledger, before);
  const allowed = allowedStarts(ledger, before);
  const isExhausted = (): boolean => running + cancelled - before.running - before.cancelled >= allowed;
  const mayBegin = (): boolean => isActive && running - retrying < atOnce && !isHopeless() && !isExhausted();
  let passed = 0;
  const stepsBefore = new Map<JobName, RunPurpose>();
  for (const [at, step] of mayBegin() ? reruns.waitingSteps(before) : []) {
    const isAwaiting = step.planned.after.some((other) => !hasEnded(ledger, before, other));
    const fate = isAwaiting
      ? null
      : enterRun(ledger, requestOfStep(ledger, before, at, step.planned, nowNs, stepsBefore), out);
    if (fate === null || fate.type === 'waits') {
      passed += 1;
      notePassedStep(stepsBefore, step.planned);
    } else if (fate.type === 'starts' || fate.type === 'queued') {
      reruns.putStep(before, at, { ...step, state: 'running', runStamp: fate.runStamp });
      running += 1;
    } else {
      reruns.putStep(before, at, { ...step, state: 'cancelled', endedAtMs: nowMs, reason: fate.reason });
      cancelled += 1;
    }
    // The other steps of a backfill have the same job, so they have to wait, too.
    const isStuck = fate?.type === 'waits' && before.kind === 'backfill';
    if (isStuck || !mayBegin() || (before.kind === 'rerun' && passed >= limits.waitingStepsAhead)) break;
  }
  if (isActive) {
    const [firstWaiting] = reruns.waitingSteps(before);
    next = firstWaiting?.[0] ?? total;
  }
  if (allowed > 0 && isExhausted() && next < total) continueLater(ledger, before);
  const stoppedAtMs = isActive && isHopeless() ? nowMs : before.stoppedAtMs;
  if (stoppedAtMs !== before.stoppedAtMs && next < total)
    recordSkippedRun(
      ledger,
      before.jobsPrefix as JobName,
      nowMs,
      { ...because('rest_left_out', total - next), request: 'manual' },
      out,
      'manual',
    );
  storeProgress(ledger, { ...before, next, running, cancelled, stoppedAtMs }, mayBegin(), nowNs, out);
}

function notePassedStep(steps: Map<JobName, RunPurpose>, { job, purpose }: PlannedStep): void {
  if (purpose !== undefined && !steps.has(job)) steps.set(job, purpose);
}

/** `hasRoom`: whether the steps have left a place free. Further runs then begin, and keep their places from then on. */
function storeProgress(ledger: Ledger, stepped: Rerun, hasRoom: boolean, nowNs: WallNs, out: Change[]): void {
  const { further, next } = stepped;
  const hasBegunSteps = next === plannedStepsOf(stepped);
  const isTheirTurn = further !== undefined && (hasBegunSteps || hasRoom || further.next > further.first);
  const rerun = isTheirTurn && isRerunActive(stepped) ? startFurtherRuns(ledger, stepped, nowNs, out) : stepped;
  const hasBegunAll = hasBegunSteps && (rerun.further?.lists.length ?? 0) === 0;
  const isOver = rerun.running === 0 && (rerun.stoppedAtMs !== null || hasBegunAll);
  ledger.reruns.put({ ...rerun, endedAtMs: isOver ? wallMsOf(nowNs) : null });
}

/** Returns how many runs users have stopped before they could start. */
function countStoppedSteps({ reruns }: Ledger, rerun: Rerun): number {
  const steps = Array.from({ length: rerun.next }, (_, at) => reruns.step(rerun, at));
  return steps.filter((step) => step?.state === 'cancelled' && step.reason?.code === 'run_stopped').length;
}

function hasEnded({ reruns }: Ledger, rerun: Rerun, step: number): boolean {
  const state = reruns.step(rerun, step)?.state;
  return state !== 'waiting' && state !== 'running';
}
