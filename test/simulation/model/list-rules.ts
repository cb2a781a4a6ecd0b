import { type Books, describe, type Entry } from './books.ts';
import { awaitsAll } from './cycles.ts';
import { type Answer, mayComplete, mayFailUnseen } from './health-rules.ts';
import type { Contradiction, Listed } from './history.ts';
import { unmet } from './matching.ts';
import { isKnownDelivery } from './requests.ts';
import {
  eachCounts,
  followsUser,
  hasLimit,
  hasWorked,
  isUnidentified,
  may,
  must,
  originsOf,
  type Purpose,
  RACE_MS,
  type Run,
} from './runs.ts';
import type { Job } from './scenario.ts';
import { SLACK_MS } from './timeline.ts';

/* Which work wasn't done? */

/** Carillon receives a request within this time. */
export const SAME_TIME_MS = 20;

export const isLatestOnly = (job: Job): boolean => job.latest_only === true || job.heartbeat !== undefined;

export const isManual = ({ work }: Purpose): boolean => work.startsWith('manual');

/** Whether a success can do or settle the work of another run. */
export function maySettle(success: Run, open: Run): boolean {
  if (success.work === open.work) return !success.isPart || mayComplete(success, open);
  if (isUnidentified(success) || isUnidentified(open)) return true;
  const isLater = success.forMs >= open.forMs - SLACK_MS;
  return isLater && (isLatestOnly(open.job) || (isManual(open) && success.order === open.order));
}

/** Whether a success that ends after another run certainly does or settles its work. */
function settles(success: Run, open: Run): boolean {
  if (success.isPart || isUnidentified(success) || isUnidentified(open)) return false;
  const isLater = success.forMs > open.forMs + SLACK_MS;
  const isSameRequest = isManual(open) && isManual(success) && success.order === open.order;
  // A later run only settles earlier ones on its own nodes.
  const hasAllNodes = !success.mayBeLate && success.processes[0]?.cause !== 'manual';
  // With `when: any`, each run of a parent needs its own run of the child, even for the same due time.
  const isFurtherWork = open.job.after?.when === 'any' && success.inputs.some((input) => !open.inputs.includes(input));
  return (
    (success.work === open.work && !isFurtherWork) ||
    (isLater && ((isLatestOnly(open.job) && hasAllNodes) || isSameRequest))
  );
}

/** Whether the work of a run that has failed or didn't start may be no longer open at this time. */
function mayBeClosed(books: Books, run: Run, atMs: number): boolean {
  const { job, fromMs } = run;
  return books.timeline.has(job, ['dismiss'], fromMs, atMs) || mayBeSettled(books, run, atMs);
}

/** A parent's result without a due time can enter a blocked cycle. If it moves on to the next one, that does the work of both. */
export function mayMoveOn({ started, timeline }: Books, { job, inputs }: Purpose, atMs: number): boolean {
  const sinceMs = Math.min(...inputs.map(({ fromMs }) => fromMs));
  const mayEnter = (run: Run): boolean => run.isRequested && may(run, 'success') && !inputs.includes(run);
  const ofParents = awaitsAll(job) ? started.filter((run) => timeline.parentsOf(job).includes(run.job)) : [];
  const hasDueTime = inputs.some(({ isRequested }) => !isRequested);
  return (
    hasDueTime &&
    ofParents.some((run) => mayEnter(run) && sinceMs < run.untilMs && run.fromMs < Math.min(atMs, sinceMs + CYCLE_MS))
  );
}

/** Whether other runs may have done the work, or made it unnecessary. */
function mayBeSettled(books: Books, run: Run, atMs: number): boolean {
  const { job, fromMs } = run;
  // With `latest_only`, a run that fails on one node still settles earlier work on the other.
  const settlesOneNode = (later: Run): boolean => later !== run && isLatestOnly(job) && later.processes.some(hasWorked);
  const isDone = (success: Run): boolean =>
    (may(success, 'success', 'idle') || settlesOneNode(success)) &&
    success.fromMs <= atMs + RACE_MS &&
    (success.untilMs >= fromMs || isLatestOnly(job) || success.work === run.work) &&
    maySettle(success, run);
  if (books.of(job).some(isDone)) return true;
  // A manual run of one parent can complete a cycle.
  const sharesInput = (other: Run): boolean =>
    other !== run && other.inputs.some((input) => run.inputs.includes(input));
  if (
    run.processes.length === 0 &&
    books.started.some(
      (one) => one.job === job && one.first.startMs <= atMs && one.work !== run.work && sharesInput(one),
    )
  )
    return true;
  // A cycle is no longer blocked if the parent's work is settled, or is being repeated.
  const isBlocked = run.processes.length === 0 && run.inputs.some((input) => !must(input, 'success'));
  if (isBlocked && mayMoveOn(books, run, atMs)) return true;
  return isBlocked && run.inputs.some((input) => !must(input, 'success') && mayBeSettled(books, input, atMs));
}

function isClosed(books: Books, run: Run, atMs: number): boolean {
  const { job, untilMs } = run;
  // While a job is deleted, its work isn't in the list that a user dismisses.
  const dismissals = books.timeline
    .deeds(job, ['dismiss'])
    .filter((deed) => !books.timeline.has(job, ['delete'], deed.atMs, deed.untilMs));
  // A request for a certain node is another request.
  const nodeOf = ({ processes: [first] }: Run) =>
    books.timeline.deeds(job, ['runOn']).find((deed) => deed.run === first?.run)?.node;
  const isDismissed = dismissals.some((deed) => deed.atMs > untilMs && deed.untilMs < atMs);
  const isDone = (success: Run): boolean =>
    must(success, 'success', 'idle') &&
    success.untilMs <= atMs &&
    success.fromMs > untilMs &&
    settles(success, run) &&
    (success.work === run.work || nodeOf(success) === nodeOf(run));
  return isDismissed || books.of(job).some(isDone);
}

/** Whether a newer run has certainly stopped that of a delivery, a cycle or a plan, whose work is then not done. */
export const isCutShort = ({ timeline }: Books, { request, run }: Entry): boolean =>
  ['delivery', 'cycle', 'plan'].includes(request.origin) &&
  run.processes.length > 0 &&
  must(run, 'none') &&
  !(request.origin === 'cycle' && run.isRequested && followsUser(run) && run.work.includes('manual')) &&
  !timeline.has(run.job, ['stop', 'delete'], request.fromMs, run.untilMs);

/** Whether a later due time in the same pause has certainly taken the place of this one. */
function isLeftByPause(books: Books, entry: Entry, atMs: number): boolean {
  const { timeline } = books;
  const { job, forMs } = entry.run;
  const isPaused = ({ request, reasons }: Entry): boolean =>
    request.origin === 'due' && reasons.length === 1 && reasons[0]?.name === 'paused';
  if (!eachCounts(entry.run) || !isPaused(entry) || job.heartbeat !== undefined) return false;
  if (timeline.has(job, ['delete', 'restore', 'dismiss'], 0, atMs)) return false;
  const [pause, ...others] = timeline.deeds(job, ['pause']);
  const isLater = (other: Entry): boolean => isPaused(other) && other.run.forMs > forMs && other.run.untilMs <= atMs;
  return pause?.onResume === 'run-once' && others.length === 0 && books.entriesOf(job).some(isLater);
}

/** Whether the list must have an item for this request. */
function isListed(books: Books, entry: Entry, atMs: number): Answer {
  const { run, request } = entry;
  if (run.work === '') return false;
  // A deletion lists the unfinished runs, until they succeed.
  const wasInterrupted = run.processes.length > 0 && books.timeline.has(run.job, ['delete'], request.fromMs, atMs);
  if (wasInterrupted && (atMs < run.untilMs || must(run, 'none'))) return null;
  if (run.fromMs > atMs + SLACK_MS) return false;
  const isOver = run.untilMs <= atMs;
  // A late success is lost if retention has deleted its attempt.
  const mayCountAsLost = run.mayBeLate && (!isOver || run.job.retention !== undefined);
  const isReplaced =
    may(run, 'none') &&
    run.processes.length > 0 &&
    run.job.concurrency === 'replace' &&
    (request.origin !== 'due' || eachCounts(run));
  const isStoppedButOwed =
    (eachCounts(run) || books.timeline.isStep(run.job)) &&
    may(run, 'none') &&
    run.processes.length > 0 &&
    books.timeline.has(run.job, ['stop'], request.fromMs, run.untilMs);
  if (!may(run, 'failure', 'absent') && !mayCountAsLost && !isReplaced && !isStoppedButOwed) return false;
  if (isOver && isClosed(books, run, atMs)) return false;
  return isOver &&
    (must(run, 'failure', 'absent') ||
      isCutShort(books, entry) ||
      isLeftByPause(books, entry, atMs) ||
      (isStoppedButOwed && eachCounts(run) && must(run, 'none') && run.job.concurrency !== 'replace')) &&
    !run.isPart &&
    !mayBeClosed(books, run, atMs)
    ? true
    : null;
}

const followsJoin = ({ inputs, processes }: Run): boolean =>
  (inputs.length > 1 && processes.length > 0) || inputs.some(followsJoin);

/** Whether an item of the list can stand for this request. */
export function standsFor(
  { scheduledMs, order }: Pick<Listed, 'scheduledMs' | 'order'>,
  { run, request }: Entry,
): boolean {
  if (order !== run.order) return false;
  if (order.length > 1 || scheduledMs === run.processes[0]?.scheduledMs) return true;
  if (!run.isRequested && scheduledMs === run.forMs) return true;
  // If a later result of a parent completes a blocked cycle, the cycle keeps its time.
  const isEarlierInCycle = scheduledMs < run.forMs && run.forMs < scheduledMs + CYCLE_MS / 2;
  if (isEarlierInCycle && followsJoin(run)) return true;
  const isNear = (fromMs: number, untilMs: number): boolean =>
    fromMs - SLACK_MS <= scheduledMs && scheduledMs <= untilMs + SLACK_MS;
  if (run.job.heartbeat !== undefined) return isNear(request.fromMs, request.untilMs);
  // If its due time was paused or skipped, the run of a heartbeat has the time of its first ping.
  const isAtPing = ({ job, forMs, processes }: Run): boolean =>
    job.heartbeat !== undefined &&
    (isNear(forMs, forMs + SLACK_MS) || processes.some(({ endMs }) => isNear(endMs, endMs)));
  if (originsOf(run).some(isAtPing)) return true;
  if (run.isRequested && [run, ...run.inputs].some(({ forMs }) => isNear(forMs, forMs))) return true;
  return request.origin === 'cycle' && run.processes.length === 0 && isNear(request.fromMs, request.untilMs);
}

/** If a blocked cycle is repeated without the results of its parents, only its time identifies it. */
const mayBeSameWork = (one: Run, other: Run): boolean =>
  one.work === other.work || ([one, other].some(isUnidentified) && Math.abs(one.forMs - other.forMs) < SAME_TIME_MS);

/** If a schedule counts from the last run, only Carillon's notes show which due times were missed. */
const followsUnknownDueTime = ({ timeline, history }: Books, job: Job, { scheduledMs }: Listed): boolean =>
  history.notes.some(
    ({ job: name, state, fromMs, toMs }) =>
      state === 'missed' &&
      fromMs <= scheduledMs &&
      scheduledMs <= toMs &&
      timeline.rootsOf(job).some((root) => root.name === name && root.schedule?.endsWith('after the last run')),
  );

function* checkList(books: Books, job: Job, items: readonly Listed[], atMs: number): Generator<Contradiction> {
  const answers = new Map(books.entriesOf(job).map((entry) => [entry, isListed(books, entry, atMs)]));
  const withAnswer = (answer: Answer): readonly Entry[] =>
    [...answers.keys()].filter((entry) => answers.get(entry) === answer);
  const ofSameWork = ({ run }: Entry): readonly Entry[] =>
    books.entriesOf(job).filter((one) => one.run.work === run.work);
  const open = withAnswer(true).filter(
    (entry, at, all) => all.findIndex(({ run }) => mayBeSameWork(run, entry.run)) === at,
  );
  for (const { run, request, reasons } of unmet(open, items, (entry, item) =>
    ofSameWork(entry).some((one) => standsFor(item, one)),
  )) {
    const why = reasons.map(({ name }) => name).join(' or ') || 'failed';
    yield {
      rule: `work that wasn't done is not listed (${request.origin})`,
      details: `${describe(run)} (${why}) at ${Math.round(atMs)}`,
    };
  }
  // The model doesn't know all requests of such jobs.
  const hasUnknownRequests =
    books.timeline.lineOf(job).some((one) => awaitsAll(one) || one.schedule?.endsWith('after the last run')) ||
    books.timeline.has(job, ['backfill'], 0, atMs) ||
    books.timeline.lineOf(job).some((one) => books.of(one).some(isUnidentified)) ||
    mayFailUnseen(books, job, atMs);
  const mayBeOpen = [...withAnswer(true), ...withAnswer(null)];
  for (const item of items) {
    if (mayBeOpen.some((entry) => ofSameWork(entry).some((one) => standsFor(item, one)))) continue;
    if (item.state === 'blocked' && followsUnknownDueTime(books, job, item)) continue;
    const isKnown =
      job.after === undefined &&
      !books.of(job).some(isUnidentified) &&
      !job.schedule?.endsWith('after the last run') &&
      withAnswer(false).some((entry) => standsFor(item, entry));
    if (isKnown ? !mayFailUnseen(books, job, atMs) && !books.timeline.lineOf(job).some(awaitsAll) : !hasUnknownRequests)
      yield {
        rule: 'work that was done or skipped is listed',
        details: `${job.name} for ${item.scheduledMs}${item.order} at ${Math.round(atMs)}`,
      };
  }
}

/** The parents of a job are due at most this far apart in one cycle. */
export const CYCLE_MS = 20_000;

/** Whether a later delivery has succeeded before this time, so that repeating this one would undo it. */
const isOvertaken = (books: Books, delivery: Run, atMs: number): boolean =>
  books
    .of(delivery.job)
    .some(
      (run) =>
        run.order.startsWith('h') &&
        run.forMs > delivery.forMs &&
        must(run, 'success') &&
        run.untilMs < atMs &&
        run.fromMs > delivery.untilMs,
    );

const mayBeOvertaken = (books: Books, delivery: Run, atMs: number): boolean =>
  books
    .of(delivery.job)
    .some(
      (run) =>
        run.processes.length > 0 &&
        run.forMs <= atMs &&
        (run.untilMs > atMs || may(run, 'success', 'idle')) &&
        run.untilMs >= delivery.forMs,
    );

/** The ID of a delivery follows its work, and an old delivery only runs after a newer one if the job asks for that. */
function* checkDeliveries(books: Books, job: Job): Generator<Contradiction> {
  const entries = books.entriesOf(job);
  const deliveries = entries.filter(({ request }) => request.origin === 'delivery');
  for (const [at, { run }] of deliveries.entries())
    if (
      run.processes.length > 0 &&
      deliveries.slice(0, at).some((one) => one.run.work === run.work && one.run.processes.length > 0)
    )
      yield { rule: 'a delivery runs twice', details: describe(run) };
  for (const { request, run } of entries) {
    const original = deliveries.findLast((one) => one.run.work === run.work && one.request.fromMs < request.fromMs);
    const isRepeated =
      original?.run.forMs === run.forMs && run.processes.length > 0 && !books.timeline.has(job, ['delete']);
    if (isRepeated && job.latest_only !== false && isOvertaken(books, original.run, request.fromMs))
      yield { rule: 'an old delivery is repeated after a later one has succeeded', details: describe(run) };
    if (
      isRepeated &&
      request.origin === 'delivery' &&
      must(original.run, 'absent') &&
      isClosed(books, original.run, request.fromMs)
    )
      yield { rule: 'a settled delivery runs when it arrives again', details: describe(run) };
  }
  for (const { order, outcome, atMs } of books.timeline.deeds(job, ['deliverAgain'])) {
    const earlier = entries.filter(({ request, run }) => run.order === order && request.fromMs < atMs);
    const hasNeverStarted = earlier.every(
      (entry) => must(entry.run, 'absent') && isListed(books, entry, atMs) === true,
    );
    const isWanted = earlier.every(({ run }) => job.latest_only === false || !mayBeOvertaken(books, run, atMs));
    if (earlier.length > 0 && hasNeverStarted && isWanted && isKnownDelivery(outcome))
      yield { rule: 'a delivery that never started counts as a duplicate', details: `${job.name} for ${order}` };
  }
}

/** In the end, one rerun of everything that is listed does all missing work, unless a rule or a user prevents a run. */
function* checkRepair(books: Books): Generator<Contradiction> {
  const { timeline } = books;
  const { views, repairMs, processes, endMs } = books.history;
  if (processes.some((one) => one.cause === 'manual' && one.endMs > endMs - 15_000)) return;
  const isFree = (job: Job): boolean =>
    !hasLimit(job) &&
    [job.disabled, job.expires_at, job.ephemeral, job.concurrency, job.heartbeat, job.after?.within].every(
      (key) => key === undefined,
    ) &&
    job.placement !== 'parent' &&
    job.pause_after_failures === undefined &&
    !timeline.has(job, ['edit', 'delete']) &&
    // A rerun leaves out the deliveries from before a later success, unless the job needs each of them.
    (job.trigger === undefined || job.latest_only === false);
  for (const [name, { notDone }] of views.at(-1)?.jobs ?? []) {
    const left = notDone.map(({ scheduledMs }) => scheduledMs).filter((ms) => ms < repairMs - 10_000);
    const line = timeline.lineOf(timeline.job(name));
    const isParentSettled = line.slice(1).some((job) => isLatestOnly(job) || timeline.has(job, ['dismiss', 'run']));
    if (left.length > 0 && line.every(isFree) && !isParentSettled)
      yield { rule: 'a rerun of everything leaves work', details: `${name} for ${left}` };
  }
}

export function* checkLists(books: Books): Generator<Contradiction> {
  for (const job of books.timeline.jobs) yield* checkDeliveries(books, job);
  for (const { atMs, jobs } of books.history.views)
    for (const [name, { notDone }] of jobs) yield* checkList(books, books.timeline.job(name), notDone, atMs);
  yield* checkRepair(books);
}
