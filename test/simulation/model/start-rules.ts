import { type Books, describe, type Entry } from './books.ts';
import { awaitsAll, cycleFinderOf, lacksDueTime } from './cycles.ts';
import { isPausedByFailures, mayComplete } from './health-rules.ts';
import type { Contradiction, Process } from './history.ts';
import { mayBeOvertakenAt } from './reasons.ts';
import { canBeHeld, followsPause } from './requests.ts';
import {
  followsLateResult,
  followsUser,
  hasFailed,
  hasLimit,
  isUnidentified,
  lastAttempts,
  may,
  mayBeRetried,
  must,
  type Run,
  type StartedRun,
} from './runs.ts';
import {
  agentFaults,
  agents,
  isOnAllNodes,
  isPoll,
  type Job,
  msOf,
  msOfTime,
  runsElsewhere,
  serverFaults,
} from './scenario.ts';
import { SLACK_MS } from './timeline.ts';

/* The books explain the requests without runs. These rules say whether a run was allowed, and how it had to proceed. */

interface Start extends Entry {
  readonly run: StartedRun;
}

const isStart = (entry: Entry): entry is Start => entry.run.processes.length > 0;

/** Yields the rules that a run breaks. */
type Check = (books: Books, job: Job, start: Start) => Generator<string>;

const isAutomatic = ({ request: { origin } }: Entry): boolean => ['due', 'cycle', 'delivery'].includes(origin);

const isRunningAt = ({ startMs, endMs }: Process, atMs: number): boolean => startMs < atMs && atMs < endMs;

function* checkPermission(books: Books, job: Job, start: Start): Generator<string> {
  const { timeline } = books;
  const { request, run } = start;
  const { startMs } = run.first;
  if (job.heartbeat !== undefined) return;
  if (startMs < request.fromMs - 1) yield 'a run starts early';
  // Only a later run of a poll may show that its result belongs to this cycle.
  const mayWait = request.origin === 'step' || (awaitsAll(job) && timeline.lineOf(job).some(isPoll));
  if (!mayWait && startMs > start.waitsUntilMs + 1_000 && startMs < books.history.endMs - 1_000)
    yield 'a run starts late without a reason';
  if (!isAutomatic(start)) return;
  // A node that is cut off starts what it has already received.
  const sinceMs = run.mayBeLate ? request.fromMs : startMs;
  if (job.disabled === true || timeline.covering(job, ['disable', 'delete'], sinceMs, startMs).length > 0)
    yield 'a disabled or deleted job runs';
  const ignoresPauses = request.origin === 'cycle' && (followsUser(run) || isUnidentified(run));
  if (!ignoresPauses && timeline.covering(job, ['pause'], sinceMs, startMs).length > 0) yield 'a paused job runs';
  if (request.origin !== 'due') return;
  const dueMs = request.fromMs;
  const isTooEarly = job.starts_at !== undefined && dueMs < msOfTime(job.starts_at);
  if (isTooEarly || (job.expires_at !== undefined && dueMs > msOfTime(job.expires_at)))
    yield 'a job runs outside its period';
  if (isPausedByFailures(books, job, dueMs) && isPausedByFailures(books, job, startMs))
    yield 'a job runs after too many failures';
  const isSkipped = ({ atMs }: { readonly atMs: number }): boolean =>
    timeline.dueTimes(job).find((one) => one > atMs) === dueMs &&
    !timeline.has(job, ['resume', 'delete', 'pause', 'restore'], atMs, dueMs);
  if (timeline.deeds(job, ['skip']).some(isSkipped)) yield 'a skipped due time runs';
  const hasChildren = timeline.jobs.some((one) => timeline.parentsOf(one).includes(job));
  if (
    job.ephemeral === true &&
    !hasChildren &&
    books.of(job).some((one) => must(one, 'success') && !(isOnAllNodes(job) && followsUser(one)) && one.untilMs < dueMs)
  )
    yield 'an ephemeral job runs after its success';
}

/** After downtime, `catchup` limits which due times start late. */
function* checkCatchUp(books: Books, job: Job, { request, run }: Start): Generator<string> {
  const { timeline } = books;
  const dueMs = request.fromMs;
  const [outage] = timeline.covering(job, ['killServers'], dueMs - 2_000, dueMs + 2_000);
  if (
    request.origin !== 'due' ||
    outage === undefined ||
    job.heartbeat !== undefined ||
    followsPause(books, run, dueMs)
  )
    return;
  const { policy = 'all', window = '60s', cap = 100 } = job.catchup ?? {};
  const later = timeline
    .dueTimes(job)
    .filter(
      (one) => one > dueMs && one < outage.untilMs && (job.expires_at === undefined || one < msOfTime(job.expires_at)),
    );
  if (
    policy === 'skip' ||
    outage.untilMs - dueMs > msOf(window) + 1_000 ||
    later.length >= (policy === 'once' ? 1 : cap)
  )
    yield 'a run is caught up although the job does not allow it';
}

function* checkLimits(books: Books, job: Job, start: Start): Generator<string> {
  const { request, run } = start;
  if (runsElsewhere(job) || run.mayBeLate || books.timeline.has(job, ['delete'])) return;
  const others = books
    .entriesOf(job)
    .filter(isStart)
    .filter((one) => one !== start);
  const takesTurns = (one: Start): boolean => isAutomatic(one) || one.request.origin === 'manual';
  // A planned run starts at any time, so only those count that were there first.
  const isInTheWay = (other: Start): boolean =>
    (takesTurns(other) || other.run.first.startMs < request.fromMs - SLACK_MS) &&
    other.run.processes.some((one) => isRunningAt(one, run.first.startMs));
  if (job.concurrency !== undefined && takesTurns(start) && others.some(isInTheWay)) yield 'runs overlap';
  const isAhead = (other: Start): boolean =>
    other.request.origin === 'due' &&
    other.request.fromMs < request.fromMs &&
    other.run.first.startMs > request.fromMs + SLACK_MS;
  const waitsInQueue =
    job.concurrency === 'queue' && request.origin === 'due' && !hasLimit(job) && !books.timeline.has(job, ['pause']);
  if (
    waitsInQueue &&
    others.filter(isAhead).length >= (job.queue_limit ?? 1) &&
    !books.timeline.isDisturbed(0, request.fromMs)
  )
    yield 'too many runs wait in the queue';
  for (const { startMs } of run.processes) {
    const running = books.history.processes.filter((one) => isRunningAt(one, startMs));
    const count = (isCounted: (one: Process) => boolean): number => running.filter(isCounted).length;
    if (count((one) => one.job === job.name) >= (job.max_executions ?? Number.POSITIVE_INFINITY))
      yield 'a job has too many executions';
    const isInPool = ({ job: name }: Process): boolean =>
      books.timeline.job(name).pool !== undefined &&
      !runsElsewhere(books.timeline.job(name)) &&
      !books.timeline.has(books.timeline.job(name), ['delete']);
    if (job.pool !== undefined && count(isInPool) > 0) yield 'a pool has too many executions';
  }
}

// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
function* checkNodes(books: Books, job: Job, start: Start): Generator<string> {
  const { run } = start;
  const { timeline } = books;
  if (job.heartbeat !== undefined) return;
  const firsts = run.processes.filter(({ attempt }) => attempt === 1);
  if (run.processes.some(({ node }) => !agents.some((agent) => agent === node)))
    yield 'a job runs on a node without its tags';
  const hasNodesOfOther = job.placement === 'parent' && run.inputs[0]?.job !== timeline.parentsOf(job)[0];
  if (!isOnAllNodes(job) && firsts.length > 1 && !hasNodesOfOther) yield 'a job runs on too many nodes';
  if (!Object.keys(job.executor_config ?? {}).every((key) => run.first.settings.includes(key)))
    yield 'a command lacks a setting';
  if (timeline.isDisturbed(0, run.untilMs)) return;
  const [one, other] = firsts;
  if (job.rollout !== undefined && one !== undefined && other !== undefined) {
    const lastOnFirst = run.processes.findLast(({ node }) => node === one.node) ?? one;
    if (other.startMs < lastOnFirst.endMs) yield 'a rollout runs on too many nodes at once';
    else if (job.rollout.stop_after !== undefined && hasFailed(lastOnFirst) && lastOnFirst.end !== 'stopped')
      yield 'a rollout continues after a failure';
  }
  if (!isAutomatic(start)) return;
  const mayBeCancelled =
    hasLimit(job) ||
    job.concurrency === 'replace' ||
    job.placement === 'parent' ||
    mayBeOvertakenAt(books, run, run.first.startMs);
  if (isOnAllNodes(job) && firsts.length < agents.length && !mayBeCancelled) yield 'a job leaves out a node';
  const parentNodes = lastAttempts(run.inputs[0]?.job ?? job, run.inputs[0]?.processes ?? []).map(({ node }) => node);
  const followsFirstParent = run.inputs[0]?.job === timeline.parentsOf(job)[0] && !isOnAllNodes(job);
  if (job.placement === 'parent' && followsFirstParent && run.processes.some(({ node }) => !parentNodes.includes(node)))
    yield 'a child runs on another node than its parent';
  const before = books.started.findLast((one) => one.job === job && one.first.startMs < run.first.startMs);
  if (
    job.placement === 'sticky' &&
    !isOnAllNodes(job) &&
    before?.first.cause === run.first.cause &&
    before.first.cause !== 'manual' &&
    before.first.node !== run.first.node
  )
    yield 'a sticky job moves';
}

// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
function* checkAttempts(books: Books, job: Job, { run }: Start): Generator<string> {
  const { timeline } = books;
  if (run.mayBeLate || job.heartbeat !== undefined) return;
  const intervalMs = msOf(job.retry?.interval ?? '1s');
  for (const attempt of run.processes) {
    const own = run.processes.filter(({ node }) => !isOnAllNodes(job) || node === attempt.node);
    const next = own.find((one) => one.attempt === attempt.attempt + 1);
    const limitMs = (own[0]?.startMs ?? 0) + msOf(job.run_timeout ?? '1h');
    // The time that is left for a retry is rounded up to whole seconds.
    const roundingMs = attempt.attempt > 1 ? 1_000 : 0;
    if (Math.min(attempt.endMs, books.history.endMs) > limitMs + roundingMs + SLACK_MS)
      yield 'a run exceeds its time limit';
    const isCancellable = job.concurrency === 'replace' || timeline.has(job, ['stop'], attempt.startMs, attempt.endMs);
    if (attempt.end === 'stopped' && !isCancellable) yield 'a run is stopped without a reason';
    const retryMs = attempt.endMs + intervalMs + 1_000;
    if (next !== undefined) {
      if (!mayBeRetried(job, attempt)) yield 'an attempt is retried although the job does not allow it';
      if (job.retry !== undefined && next.startMs < attempt.endMs + 0.9 * intervalMs - SLACK_MS)
        yield 'a retry is early';
      if (job.retry !== undefined && next.startMs > retryMs && !hasLimit(job)) yield 'a retry is late';
      const isPinned = timeline.deeds(job, ['runOn']).length > 0;
      if (job.retry?.elsewhere === true && next.node === attempt.node && !isPinned && job.rollout === undefined)
        yield 'a retry stays on its node';
    } else if (mayBeRetried(job, attempt) && retryMs < Math.min(limitMs, books.history.endMs) && !hasLimit(job)) {
      const mayBeCancelled =
        mayBeOvertakenAt(books, run, retryMs) ||
        job.concurrency === 'replace' ||
        (job.ephemeral ?? job.expires_at) !== undefined;
      if (!mayBeCancelled && !timeline.has(job, ['stop', 'disable', 'delete'], attempt.startMs, retryMs))
        yield 'a failed attempt is not retried';
    }
  }
}

/** With `latest_only: true`, no attempt starts after one for newer work. Backfills and runs that a user requests are exempt. */
function* checkOrder({ started, timeline }: Books, job: Job, { request, run }: Start): Generator<string> {
  const isKnown = (one: Run): boolean => one.work !== '' && !isUnidentified(one) && !one.mayBeLate && !one.isPart;
  if (job.latest_only !== true || !isKnown(run) || request.origin === 'manual') return;
  if (timeline.has(job, ['delete']) || timeline.lineOf(job).some((one) => timeline.has(one, ['backfill']))) return;
  const newer = started.filter((one) => one.job === job && isKnown(one) && one.forMs > run.forMs + SLACK_MS);
  const isOvertaken = ({ node, startMs }: Process): boolean =>
    newer.some(({ processes }) =>
      processes.some((one) => one.startMs < startMs - SLACK_MS && (one.node === node || !isOnAllNodes(job))),
    );
  if (run.processes.some(isOvertaken)) yield 'older work starts after newer work';
}

function* checkInputs(books: Books, job: Job, { request, run }: Start): Generator<string> {
  const { timeline } = books;
  if (request.origin !== 'cycle') return;
  const mayLackResult = timeline.isDisturbed(0, run.fromMs, [...agentFaults, ...serverFaults]);
  if (run.first.inputs.includes('') && !mayLackResult) yield 'a child lacks the result of a parent';
  if (run.inputs.some(({ work }) => work === '')) yield 'a trial starts a child';
  if ((job.after?.on ?? 'success') !== 'success') return;
  if (run.inputs.some((input) => !may(input, 'success') && !input.isPart)) yield 'a child starts without a success';
  const completes = (part: Run): boolean =>
    books.of(part.job).some((one) => one.work === part.work && may(one, 'failure', 'absent') && mayComplete(part, one));
  if (run.inputs.some((input) => input.isPart && !completes(input))) yield 'a run on one node starts a child';
  const line = timeline.lineOf(job);
  if (!awaitsAll(job) || line.some(({ after }) => after?.on !== undefined || after?.when === 'any')) return;
  const apartMs = Math.max(...run.inputs.map((one) => one.fromMs)) - Math.min(...run.inputs.map((one) => one.untilMs));
  const mayBeRepair = followsUser(run) || followsLateResult(run);
  if (apartMs > msOf(job.after?.within ?? '12h') && !mayBeRepair) yield 'a child uses a result that has expired';
  const findCycle = cycleFinderOf(books, job);
  const isUndated = (input: Run): boolean => input.isPart || lacksDueTime(books, input);
  const cycles = new Set(run.inputs.flatMap((input) => (isUndated(input) ? [] : (findCycle?.(input) ?? []))));
  if (
    cycles.size > 1 &&
    !line
      .slice(1)
      .some((one) => isPoll(one) || (timeline.has(one, ['run', 'runOn', 'plan']) && one.schedule === undefined))
  )
    yield 'a child combines two cycles';
  // A result may serve several cycles, unless the parents of each join are due equally often or have a common ancestor.
  const mayShare = line.some((one) => awaitsAll(one) && cycleFinderOf(books, one) === undefined);
  const isShared = (one: Run): boolean => run.inputs.some((input) => one.job === input.job && one.work === input.work);
  const sharesInput = ({ request: { origin }, run: other }: Entry): boolean =>
    origin === 'cycle' &&
    other.processes.length > 0 &&
    (mayShare ? other.inputs.every(isShared) : other.inputs.some(isShared));
  const backfills = line.flatMap((one) => timeline.deeds(one, ['backfill'])).length;
  // The part of an absent host has a separate run.
  const hasSameNode = ({ run: other }: Entry): boolean =>
    !isOnAllNodes(job) || other.processes.some(({ node }) => node === run.first.node);
  if (books.entriesOf(job).filter(sharesInput).filter(hasSameNode).length > 1 + backfills)
    yield 'a child runs twice for a cycle';
}

/** When a pause ends, a job that was due runs once, for its last due time. The deliveries of the pause run in their order. */
function* checkPauses(books: Books, job: Job): Generator<Contradiction> {
  const { timeline } = books;
  for (const pause of timeline.deeds(job, ['pause'])) {
    const isInPause = ({ request }: Entry): boolean =>
      timeline.covering(job, ['pause'], request.fromMs, request.untilMs).includes(pause);
    const held = books
      .entriesOf(job)
      .filter(isInPause)
      .sort((a, b) => a.request.fromMs - b.request.fromMs);
    // The children of a rerun ignore pauses.
    const isRepair = ({ inputs }: Run): boolean =>
      inputs.some(
        (input) =>
          isRepair(input) ||
          books
            .entriesOf(input.job)
            .some(({ run, request }) => run === input && ['step', 'manual'].includes(request.origin)),
      );
    const details = `${job.name} after the pause of ${pause.atS}`;
    const startsMs = held
      .filter(isStart)
      .flatMap(({ request, run }) => (canBeHeld(request) && !isRepair(run) ? run.first.startMs : []));
    const isCalm =
      !timeline.isDisturbed(pause.atMs, pause.untilMs + 30_000) &&
      timeline.deeds(job, ['pause', 'deliverAgain']).length === 1;
    if (!isCalm || job.heartbeat !== undefined) continue;
    if (startsMs.some((ms, at) => ms < (startsMs[at - 1] ?? 0) - SLACK_MS))
      yield { rule: 'deliveries run out of order', details };
    if (job.latest_only === true && startsMs.length > 1)
      yield { rule: 'more than the last delivery of a pause runs', details };
    const ticks = held.filter(
      ({ request, run }) =>
        request.origin === 'due' ||
        (request.origin === 'cycle' && !canBeHeld(request) && !followsUser({ ...run, processes: [] })),
    );
    const madeUp = ticks.filter(isStart).filter(({ run }) => !isUnidentified(run) || run.first.startMs > pause.untilMs);
    if (madeUp.length > (pause.onResume === 'skip' ? 0 : 1))
      yield { rule: 'a pause is made up for too often', details };
    const mayBeSkipped =
      (job.expires_at ?? job.ephemeral ?? job.pause_after_failures) !== undefined ||
      timeline.has(job, ['disable', 'delete', 'skip'], pause.atMs - 20_000, pause.untilMs + 60_000) ||
      books
        .entriesOf(job)
        .some(({ request }) => request.origin === 'cycle' && Math.abs(request.fromMs - pause.untilMs) < SLACK_MS) ||
      timeline.dueTimes(job).some((dueMs) => Math.abs(dueMs - pause.untilMs) < 1_000);
    const last = ticks.at(-1);
    const isOwed =
      last?.request.isCertain === true &&
      last.reasons.every(({ name }) => name === 'paused') &&
      madeUp.length === 0 &&
      pause.onResume === 'run-once' &&
      !mayBeSkipped;
    if (isOwed && !isStart(last) && last.waitsUntilMs < books.history.endMs && job.concurrency !== 'replace')
      yield { rule: 'a job that was due during a pause does not run afterwards', details };
  }
}

/** The result of a poll waits for the other parent, unless a later real result replaces it. */
function* checkPolls(books: Books, job: Job): Generator<Contradiction> {
  const { timeline } = books;
  const poll = timeline.parentsOf(job).find(isPoll);
  const other = timeline.parentsOf(job).find((parent) => !isPoll(parent));
  const isPlain = timeline
    .lineOf(job)
    .every((one) => (one.disabled ?? one.starts_at ?? one.expires_at ?? one.ephemeral) === undefined);
  const mayNotStart = (job.concurrency ?? job.pause_after_failures ?? job.after?.on) !== undefined || hasLimit(job);
  if (
    poll === undefined ||
    other === undefined ||
    !awaitsAll(job) ||
    !isPlain ||
    mayNotStart ||
    books.history.deeds.length > 0
  )
    return;
  const withinMs = msOf(job.after?.within ?? '12h');
  const successesOf = (parent: Job): readonly Run[] =>
    books.of(parent).filter((run) => run.processes[0]?.cause === 'schedule' && must(run, 'success'));
  for (const result of successesOf(poll)) {
    const isInTime = ({ untilMs }: Run): boolean =>
      untilMs - result.fromMs < withinMs && untilMs < books.history.endMs - 15_000;
    const next = successesOf(other).find((run) => run.forMs > result.untilMs && isInTime(run));
    const empty = next && books.of(poll).find((run) => run.forMs > next.forMs && must(run, 'idle') && isInTime(run));
    if (empty === undefined) continue;
    const usable = books
      .of(poll)
      .filter((run) => run.fromMs >= result.fromMs && run.fromMs <= empty.untilMs && may(run, 'success'));
    if (!books.of(job).some(({ inputs }) => inputs.some((input) => usable.includes(input))))
      yield { rule: 'an empty poll erases a result', details: `${job.name} after ${describe(result)}` };
  }
}

const checks: readonly Check[] = [
  checkPermission,
  checkCatchUp,
  checkLimits,
  checkNodes,
  checkAttempts,
  checkOrder,
  checkInputs,
];

export function* checkStarts(books: Books): Generator<Contradiction> {
  for (const job of books.timeline.jobs) {
    for (const start of books.entriesOf(job).filter(isStart))
      for (const check of checks)
        for (const rule of check(books, job, start))
          yield { rule, details: `${describe(start.run)} at ${Math.round(start.run.first.startMs)}` };
    yield* checkPauses(books, job);
    yield* checkPolls(books, job);
  }
}
