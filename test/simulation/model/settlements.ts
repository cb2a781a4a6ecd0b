import type { Books, Entry } from './books.ts';
import { awaitsAll } from './cycles.ts';
import { type Debt, hasTime } from './debts.ts';
import { mayBePausedByFailures } from './health-rules.ts';
import type { Note, Process, View } from './history.ts';
import { isLatestOnly, isManual, mayMoveOn, SAME_TIME_MS } from './list-rules.ts';
import { canBeHeld, isAlwaysOwed } from './requests.ts';
import {
  eachCounts,
  hasWorked,
  isUnidentified,
  lastAttempts,
  may,
  mayBeRepeated,
  presumedResultOf,
  type Run,
  type StartedRun,
} from './runs.ts';
import { agentFaults, agents, isOnAllNodes, type Job, runsElsewhere, serverFaults } from './scenario.ts';
import { RECOVERY_MS, SLACK_MS, type Timeline } from './timeline.ts';

/** One node's share of a debt, at the time of a view. */
export interface Part {
  readonly books: Books;
  readonly timeline: Timeline;
  readonly job: Job;
  readonly debt: Debt;
  /** Null if any node can do the work. */
  readonly node: string | null;
  readonly view: View;
}

/** A new leader has recorded within this time what has happened without it. */
const TAKEOVER_MS = 6_000;

export const nodesOf = (job: Job): readonly Part['node'][] => (isOnAllNodes(job) ? agents : [null]);

export const isOn = (node: Part['node'], process: Process): boolean => node === null || process.node === node;

/** Whether Carillon may not have recorded yet what happened at this time. */
function isRecent({ timeline, job, view }: Part, atMs: number): boolean {
  const outages = timeline.deeds(job, serverFaults, view.atMs - TAKEOVER_MS, view.atMs);
  return atMs > view.atMs - SLACK_MS || outages.some((outage) => outage.atMs < atMs + SLACK_MS);
}

const seemsToSucceed = ({ books, view }: Part, process: Process): boolean =>
  presumedResultOf(books.history.scenario, process) === 'success' && process.startMs < view.atMs;

/** Whether Carillon can know of a success of this command. A node that is cut off can't report it. */
function isKnownSuccess({ timeline, job, view: { atMs } }: Part, process: Process): boolean {
  const { node, endMs } = process;
  if (!hasWorked(process) || endMs > atMs + SLACK_MS) return false;
  const cuts = timeline.deeds(job, ['cutAgent'], endMs - 60_000, atMs).filter((cut) => cut.node === node);
  const isCutOff = cuts.length > 0 && cuts.every((cut) => cut.atMs < endMs && atMs < cut.untilMs);
  return !isCutOff || runsElsewhere(job);
}

const otherRuns = ({ books, job, debt, view }: Part): readonly StartedRun[] =>
  books.started.filter(
    (run) =>
      run.job === job &&
      ![debt.purpose.work, ''].includes(run.work) &&
      (run.first.cause === 'manual' ? run.first.startMs : run.first.scheduledMs) < view.atMs + SLACK_MS,
  );

const begun = ({ debt, view }: Part): readonly Process[] =>
  debt.processes.filter(({ startMs }) => startMs <= view.atMs);

function laterSuccesses(part: Part): readonly StartedRun[] {
  // Work that hasn't started anywhere isn't divided into nodes.
  const node = begun(part).length === 0 ? null : part.node;
  const counts = (one: Process): boolean => isOn(node, one) && (isKnownSuccess(part, one) || seemsToSucceed(part, one));
  return otherRuns(part).filter(({ forMs, processes }) => forMs >= part.debt.purpose.forMs && processes.some(counts));
}

function partsOfParent(part: Part): readonly Part[] {
  const debt = part.debt.parent;
  if (debt === undefined) return [];
  const { job } = debt.purpose;
  return nodesOf(job).map((node) => ({ ...part, job, debt, node }));
}

const isUnderWay = ({ books, job, debt, view }: Part): boolean => {
  const isOwn = (ms: number): boolean => {
    const runs = books.started.filter((run) => run.job === job && run.first.scheduledMs === ms);
    const belongsToOthers =
      runs.length > 0 && runs.every((run) => run.work !== debt.purpose.work && !isUnidentified(run));
    // Two parents can end in the same millisecond.
    const attempts = view.jobs.get(job.name)?.underWayMs.filter((one) => one === ms) ?? [];
    const unfinished = runs.filter(({ untilMs }) => untilMs > view.atMs + SLACK_MS);
    return !belongsToOthers || attempts.length > unfinished.length || debt.purpose.inputs.length === 0;
  };
  return view.jobs.get(job.name)?.underWayMs.some((ms) => hasTime(debt, ms) && isOwn(ms)) === true;
};

const isDone = (part: Part): boolean =>
  part.debt.processes.some((one) => isOn(part.node, one) && isKnownSuccess(part, one));

const isStopped = ({ timeline, job, debt, view }: Part): boolean =>
  debt.entries.some(
    ({
      run: {
        processes: [first],
        untilMs,
      },
    }) => first !== undefined && timeline.has(job, ['stop'], first.startMs, Math.min(untilMs, view.atMs)),
  );

/** An attempt can also be replaced after it was sent to a dead node, on which its command never starts. */
const isReplaced = ({ job, debt }: Part): boolean =>
  job.concurrency === 'replace' &&
  debt.entries.some(({ run }) => (run.processes.length > 0 || may(run, 'failure')) && may(run, 'none'));

/** A stop doesn't erase a failure. */
const hasFailedByItself = (part: Part): boolean =>
  begun(part).some(
    (one) =>
      isOn(part.node, one) &&
      one.end === 'failure' &&
      !part.timeline.isDisturbed(one.endMs, one.endMs, ['cutAgent']) &&
      one.endMs < part.view.atMs,
  );

const lacksOwnInput = ({ request, run }: Entry): boolean =>
  ['due', 'step', 'manual'].includes(request.origin) || run.work.includes('manual');

/** After a pause, new deliveries wait behind those that it has held. Returns since when that line has never been empty. */
function lineBeganMs(books: Books, job: Job, atMs: number): number {
  const isWaiting = ({ request, run, waitsUntilMs }: Entry): boolean =>
    canBeHeld(request) && request.fromMs < atMs && atMs < (run.processes[0]?.startMs ?? waitsUntilMs) + SLACK_MS;
  const arrivalsMs = books
    .entriesOf(job)
    .filter(isWaiting)
    .map(({ request }) => request.fromMs);
  return arrivalsMs.length === 0 ? atMs : lineBeganMs(books, job, Math.min(...arrivalsMs));
}

function isHeld({ books, timeline, job, debt, view: { atMs } }: Part): boolean {
  return debt.entries.some(({ request, run, waitsUntilMs }) => {
    const { origin, fromMs } = request;
    const untilMs = run.processes[0]?.startMs ?? (canBeHeld(request) ? waitsUntilMs : 0);
    if (origin === 'step' || fromMs > atMs + SLACK_MS || untilMs < atMs - SLACK_MS) return false;
    const sinceMs = canBeHeld(request) ? lineBeganMs(books, job, fromMs) : fromMs;
    return timeline.has(job, ['pause'], sinceMs, atMs) || mayBePausedByFailures(books, job, sinceMs, atMs);
  });
}

const mayBeSkipped = ({ request, reasons }: Entry): boolean =>
  reasons.some(
    ({ name, fates, keepsOwedWork }) =>
      name !== 'still waits' && fates[request.origin]?.includes('none') && !(keepsOwedWork && isAlwaysOwed(request)),
  );

/** Several reasons can be true, especially during a fault. If Carillon has noted the run as missed, none of them has skipped it. */
function isSkipped({ books, job, debt, view }: Part): boolean {
  const possible = debt.entries.filter((entry) => entry.request.fromMs < view.atMs + SLACK_MS && mayBeSkipped(entry));
  const hasFailed = debt.processes.some(({ end, endMs }) => end === 'failure' && endMs < view.atMs);
  if (possible.length === 0 || (hasFailed && job.heartbeat === undefined)) return false;
  const notes = books.history.notes.filter(
    (note) => note.job === job.name && (debt.purpose.isRequested || !note.isManual) && note.seenMs <= view.atMs,
  );
  const isAtItsTime = ({ fromMs, toMs }: Note): boolean => {
    const timesMs = [debt.purpose.forMs, ...(debt.parent?.processes ?? []).map(({ endMs }) => endMs)];
    return timesMs.some((ms) => fromMs - SAME_TIME_MS < ms && ms < toMs + SAME_TIME_MS);
  };
  const states = notes.filter(isAtItsTime).map(({ state }) => state);
  const isSimultaneous = ({ work, forMs }: Run): boolean =>
    work !== debt.purpose.work && Math.abs(forMs - debt.purpose.forMs) < SAME_TIME_MS;
  return states.includes('skipped') || !states.includes('missed') || books.of(job).some(isSimultaneous);
}

function isCompletedOtherwise(part: Part): boolean {
  const isShared = (input: Run): boolean =>
    part.debt.purpose.inputs.some(({ job, work }) => input.job === job && input.work === work);
  return awaitsAll(part.job) && otherRuns(part).some(({ inputs }) => inputs.some(isShared));
}

/** A run has no result if a later one succeeds while it waits for its retry, or for the last ping of a heartbeat. */
function isAbandoned(part: Part): boolean {
  const { timeline, job, debt } = part;
  const mayLackPing = job.heartbeat !== undefined && timeline.isDisturbed(debt.sinceMs, debt.sinceMs, serverFaults);
  const mayBeUnfinished = mayLackPing || lastAttempts(job, begun(part)).some((one) => mayBeRepeated(job, one));
  return mayBeUnfinished && isLatestOnly(job) && laterSuccesses(part).length > 0;
}

/** A run with nothing to do starts no other job, even if it repeats work that has blocked one. */
function followsEmptyPoll(part: Part): boolean {
  const isIdle = ({ end, endMs }: Process): boolean => end === 'idle' && endMs < part.view.atMs + SLACK_MS;
  const isEmpty = ({ job, work, inputs }: Run): boolean => {
    const runs = part.books.started.filter(
      (run) => run.job === job && run.work === work && run.first.startMs <= part.view.atMs,
    );
    return runs.length === 0
      ? inputs.some(isEmpty)
      : runs.some((run) => may(run, 'idle') && run.processes.some(isIdle));
  };
  return begun(part).length === 0 && part.debt.purpose.inputs.some(isEmpty);
}

function lacksResultOfParent(part: Part): boolean {
  const hasFailed = partsOfParent(part).some((one) => hasFailedByItself(one) && !isDone(one));
  const tellsNothing = (parent: Part): boolean =>
    ((isStopped(parent) || isReplaced(parent)) && !hasFailed) ||
    isAbandoned(parent) ||
    Object.values(ofWholeChain).some((applies) => applies(parent));
  return begun(part).length === 0 && partsOfParent(part).some(tellsNothing);
}

function isNodeLeftOut(part: Part): boolean {
  const { timeline, job, debt, node } = part;
  const [first] = begun(part);
  if (first === undefined || begun(part).some((one) => isOn(node, one))) return false;
  if (timeline.deeds(job, ['runOn']).some(({ run }) => run === first.run)) return true;
  if (job.placement === 'parent') {
    const isLeftOut = (one: Part): boolean => one.node === node && !isDone(one) && settlementOf(one) !== undefined;
    return debt.parent === undefined || partsOfParent(part).some(isLeftOut);
  }
  // A new leader doesn't know the nodes that are away.
  const absences = timeline.deeds(job, agentFaults, first.scheduledMs - RECOVERY_MS, first.startMs);
  const sinceMs = Math.min(first.scheduledMs, ...absences.map(({ atMs }) => atMs));
  if (timeline.isDisturbed(sinceMs, first.startMs, serverFaults)) return true;
  const isFirstDelivery = ({ request, run }: Entry): boolean =>
    request.origin === 'delivery' && run.processes[0] === first;
  const waitsForNodes = job.catchup !== undefined && (first.cause !== 'manual' || debt.entries.some(isFirstDelivery));
  return !waitsForNodes && timeline.isDisturbed(first.scheduledMs, first.startMs, agentFaults);
}

type Settlements = Readonly<Record<string, (part: Part) => boolean>>;

/** If one of these applies, the later steps needn't be listed either. */
const ofWholeChain: Settlements = {
  'it has only just been requested': (part) => isRecent(part, part.debt.sinceMs),
  'it runs or waits': isUnderWay,
  'it waits for its ping, or ignores it': ({ timeline, job, debt, view }) =>
    job.heartbeat !== undefined &&
    debt.entries.some(
      ({ request, run }) =>
        view.atMs < request.untilMs + SLACK_MS || timeline.has(job, ['disable', 'delete'], request.fromMs, run.untilMs),
    ),
  'a pause holds it back': isHeld,
  'it was skipped for one of the `reasons`': isSkipped,
  'the same request has succeeded': (part) =>
    isManual(part.debt.purpose) &&
    laterSuccesses(part).some((run) => isManual(run) && run.order === part.debt.purpose.order),
  'it may have run without the results that identify it': (part) =>
    otherRuns(part).some(
      (run) =>
        isUnidentified(run) &&
        run.first.startMs > part.debt.sinceMs &&
        (run.first.cause === 'parent' ? part.debt.processes.length === 0 : hasTime(part.debt, run.first.scheduledMs)),
    ),
  'another result of a parent has completed its cycle': isCompletedOtherwise,
  'a later cycle has taken over one of its results': (part) =>
    begun(part).length === 0 && mayMoveOn(part.books, part.debt.purpose, part.view.atMs),
  'a job before it had nothing to do': followsEmptyPoll,
  'its parent has no result': lacksResultOfParent,
};

/** These leave the later steps owed. */
const ofOneJob: Settlements = {
  'it was done': isDone,
  'its application has answered 200, and not reported yet': (part) =>
    part.debt.processes.some((one) => seemsToSucceed(part, one) && isRecent(part, one.endMs)),
  'a person has dismissed it': ({ timeline, job, debt, view }) =>
    timeline.has(
      job,
      ['dismiss'],
      Math.min(debt.sinceMs, ...debt.entries.map(({ request }) => request.fromMs)),
      view.atMs,
    ),
  'a person has stopped it, and not each run counts': (part) =>
    isStopped(part) && !part.timeline.isStep(part.job) && !eachCounts(part.debt.purpose) && !hasFailedByItself(part),
  'a newer run has replaced it, and it has no input of its own': (part) =>
    isReplaced(part) && part.debt.entries.every(lacksOwnInput) && !hasFailedByItself(part),
  'a later run has succeeded, and only the latest counts': (part) =>
    isLatestOnly(part.job) && laterSuccesses(part).length > 0,
  'its node did not count for the run': isNodeLeftOut,
};

const settlements = Object.entries({ ...ofOneJob, ...ofWholeChain });

/** Returns the name of the rule by which the work needn't be listed. Undefined if there is none. */
export const settlementOf = (part: Part): string | undefined => settlements.find(([, applies]) => applies(part))?.[0];
