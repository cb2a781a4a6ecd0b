import type { TimeSliced } from '../../common/time-slices.ts';
import type { JobName, NodeName } from '../../common/units.ts';
import { instanceName } from '../jobs/instances/names.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { StateReads } from '../machine/state-reader.ts';
import { StoredOutcomes } from '../runs/history/stored-outcomes.ts';
import { forDueTime, isEarlierWork, isPart, partOf, purposeOf, repeating, wholeOf } from '../runs/launch/purposes.ts';
import { latestNotDone } from '../runs/not-done/long-lists.ts';
import { notDoneOf } from '../runs/not-done/record-of-run.ts';
import type { NotDoneRun } from '../runs/not-done/records.ts';
import { absentRuns, type Run, type WorkRef } from '../runs/records.ts';
import { isTrialRun, type StoredRun } from '../runs/runs.ts';
import { type PastRun, type PastRunSources, pastRunOf } from './past-runs.ts';
import type { Rerun, RerunStep } from './records.ts';
import { inputOfStep, isRerunActive } from './reruns.ts';
import { stepsPrefix } from './step-keys.ts';
import { workKey } from './triggered-work.ts';

/* Finds what a run on the failed nodes repeats: the latest work of each node, unless it is done or was dismissed. */

type Sources = PastRunSources & { readonly state: Pick<StateReads, 'lastKeys' | 'waitingWork'> };

/** What is stored about one piece of a job's work. */
interface Piece {
  readonly work: WorkRef;
  /** Oldest first. */
  readonly runs: readonly StoredRun[];
  readonly listed?: NotDoneRun;
  /** Set if a person has stopped it before it started. */
  readonly unstarted?: NotDoneRun;
}

/**
 * Returns the runs to repeat, latest first. `isDivided`: whether the job runs on several nodes, which can have different
 * latest work. `unstarted`: see `readUnstartedRequests`.
 */
export function findLatestFailures(
  sources: Sources,
  job: JobRecord,
  isDivided: boolean,
  unstarted?: NotDoneRun,
): readonly PastRun[] {
  const failures: PastRun[] = [];
  const withLaterWork = new Set<NodeName>();
  const withLaterFailure = new Set<NodeName>();
  const pieces = readPieces(sources, job, unstarted);
  const hasMissedDueTime = pieces.find(({ work }) => work.id === '')?.listed?.state === 'missed';
  for (const piece of pieces) {
    const chosen = isDivided ? chosenNodesOf(piece) : undefined;
    const undone = piece.listed ?? findStopped(sources, job, piece);
    // The nodes are still shown as missed, and `status` recommends this command for them.
    if (hasMissedDueTime && undone === undefined && isDroppedRequest(piece)) continue;
    // A successful test with other parameters doesn't repair the run for all nodes.
    const excluded = chosen === undefined ? withLaterFailure : withLaterWork;
    const nodes = (undone?.nodes ?? chosen)?.filter((node) => !excluded.has(node));
    if (undone !== undefined && nodes?.length !== 0) {
      failures.push(repetitionOf(sources, job, piece, { ...undone, ...(nodes && { nodes }) }));
      for (const node of nodes ?? []) withLaterFailure.add(node);
    }
    if (chosen === undefined) break;
    for (const node of chosen) withLaterWork.add(node);
  }
  return failures;
}

/** Whether a person has dismissed or cancelled a requested run, so that it stands for no earlier work. */
const isDroppedRequest = ({ work, runs }: Piece): boolean =>
  work.id !== '' && runs.every(({ result, succeeded }) => result !== null && succeeded === 0);

/** Returns the latest piece first. */
function readPieces({ state }: Sources, job: JobRecord, request: NotDoneRun | undefined): readonly Piece[] {
  const pieces = new Map<string, Piece>();
  const pieceOf = (work: WorkRef): Piece => pieces.get(workKey(job.name, work)) ?? { work, runs: [] };
  const add = (work: WorkRef, known: Partial<Piece>): void => {
    pieces.set(workKey(job.name, work), { ...pieceOf(work), ...known });
  };
  // Tonight's run may already wait for its hours, while last night's is still to be completed.
  const waiting = job.openRuns === 0 ? [] : state.waitingWork(job.name);
  const held = new Set(waiting.flatMap(({ awaits, runStamp }) => (awaits === undefined ? [] : runStamp)));
  for (const run of state.runs(job.name)) {
    const work = purposeOf(run);
    if (work !== null && !held.has(run.runStamp)) add(work, { runs: [...pieceOf(work).runs, run] });
  }
  for (const listed of latestNotDone(state, job.name)) add(listed.purpose, { listed });
  for (const run of state.list('runs', absentRuns(job.name)).filter(isDueTime)) {
    const work = forDueTime(run.absence?.toMs ?? run.scheduledAtMs);
    if (run.reason?.code === 'run_stopped') add(work, { unstarted: notDoneOf(run, work, run.endedAtMs) });
    else if (run.result === 'missed') add(work, {});
  }
  if (request !== undefined) add(request.purpose, { unstarted: request });
  // Retention can delete the latest success, and keep earlier failures.
  const doneMs = job.lastDone?.forMs;
  if (doneMs !== undefined && [...pieces.values()].every(({ work }) => work.forMs !== doneMs))
    add(forDueTime(doneMs), {});
  return [...pieces.values()].sort((a, b) => (isEarlierWork(a.work, b.work) ? 1 : -1));
}

const isDueTime = ({ cause, absence }: Run): boolean => cause === 'schedule' && absence?.times.length !== 0;

/** Returns the nodes for which a person has requested the work. Undefined if it is for the whole job. */
function chosenNodesOf({ runs: [first], listed }: Piece): readonly NodeName[] | undefined {
  const node = (first ?? listed)?.input?.node;
  if (node === undefined) return undefined;
  return [node, ...(listed?.nodes ?? [])];
}

/** Stopped work is usually not listed as not done. Returns the record that it would have. */
function findStopped(sources: Sources, job: JobRecord, { runs, unstarted }: Piece): NotDoneRun | undefined {
  const last = runs.at(-1);
  const stopped = last === undefined ? unstarted : recordOfStop(last);
  if (stopped === undefined) return undefined;
  const outcomes = new StoredOutcomes(sources.state, job.name, sources.rules);
  const isRepeated = last === undefined && outcomes.isRepeated(stopped.atMs);
  return isRepeated || outcomes.settlementOf(stopped.atMs) !== undefined ? undefined : stopped;
}

function recordOfStop(run: StoredRun): NotDoneRun | undefined {
  const purpose = purposeOf(run);
  if (purpose === null || run.result !== 'stopped' || run.reason?.code === 'cancelled') return undefined;
  const nodes = run.failedNodes ?? (isPart(purpose) ? purpose.nodes : undefined);
  return { ...notDoneOf(run, purpose, run.endedAtMs), state: 'failed', ...(nodes && { nodes }) };
}

function repetitionOf(sources: Sources, job: JobRecord, { listed }: Piece, undone: NotDoneRun): PastRun {
  const run = pastRunOf(sources, job, undone, { skipsRecovered: false });
  // The entrance turns away the repair of work that isn't listed.
  const whole = wholeOf(listed === undefined ? repeating(run.purpose) : run.purpose);
  return { ...run, purpose: undone.nodes === undefined ? whole : partOf(whole, undone.nodes) };
}

/**
 * Returns, for each instance of a job, the latest manual run that a person has stopped before it started. Only its rerun
 * still has its parameters.
 */
export function* readUnstartedRequests(
  state: Pick<StateReads, 'list'>,
  job: JobName,
): TimeSliced<ReadonlyMap<JobName, NotDoneRun>> {
  const unstarted = new Map<JobName, NotDoneRun>();
  const requests = state
    .list('reruns')
    .filter(({ kind, jobsPrefix }) => kind === 'nodes' && jobsPrefix.startsWith(instanceName(job, '')));
  for (const rerun of requests.filter(({ cancelled, stoppedAtMs }) => cancelled > 0 || stoppedAtMs !== null)) {
    for (const step of state.list('rerunSteps', stepsPrefix(rerun))) {
      const { job: instance, purpose, scheduledAtMs: atMs } = step.planned;
      const input = inputOfStep(rerun, step.planned) ?? { params: {} };
      if (purpose !== undefined && wasStoppedEarly(rerun, step) && !isTrialRun({ input }))
        unstarted.set(instance, { job: instance, purpose, state: 'missed', atMs, recordedMs: atMs, input });
    }
    yield;
  }
  return unstarted;
}

function wasStoppedEarly(rerun: Rerun, { state, reason }: RerunStep): boolean {
  if (state === 'waiting') return !isRerunActive(rerun);
  return state === 'cancelled' && (reason?.code === 'run_stopped' || reason?.code === 'rerun_stopped');
}
