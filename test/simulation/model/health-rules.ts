import type { Books } from './books.ts';
import { awaitsAll } from './cycles.ts';
import type { Contradiction, JobView } from './history.ts';
import { isUnidentified, lastAttempts, may, mayBeRetried, must, presumedResultOf, RACE_MS, type Run } from './runs.ts';
import { agentFaults, callMsOf, type Job, planOf, runsElsewhere } from './scenario.ts';
import { SLACK_MS } from './timeline.ts';

/* Does the job work? */

/** Null if it depends on something that the model doesn't know. */
export type Answer = boolean | null;

export const mayHaveFailed = (run: Run): boolean => may(run, 'failure') || run.mayBeLate;

/** Whether a run on one node can complete a run that has failed: it must be one of the nodes on which that has failed. */
export const mayComplete = (part: Run, failure: Run): boolean =>
  failure.mayBeLate ||
  failure.job.rollout !== undefined ||
  !failure.processes.some(({ node, end }) => node === part.processes[0]?.node && (end === 'success' || end === 'idle'));

/** Whether a run may have been lost before its command started, for a request that the model doesn't know. */
export const mayFailUnseen = ({ timeline }: Books, job: Job, atMs: number): boolean =>
  timeline.isDisturbed(0, atMs, agentFaults) &&
  (timeline.lineOf(job).some((one) => awaitsAll(one) || one.schedule?.endsWith('after the last run')) ||
    timeline.has(job, ['pause'], 0, atMs));

/** With `latest_only: true`, a failure doesn't count if a later run succeeds while it waits for its retry. */
export function mayBeAbandoned({ started }: Books, { job, processes, forMs, untilMs }: Run): boolean {
  const awaitsRetry = job.latest_only === true && lastAttempts(job, processes).some((one) => mayBeRetried(job, one));
  return (
    awaitsRetry &&
    started.some((run) => run.job === job && run.forMs > forMs && may(run, 'success', 'idle') && run.fromMs <= untilMs)
  );
}

/** An ephemeral job is deleted by its success, together with the retry that another run waits for. */
const mayBeDeleted = ({ started }: Books, { job, processes, untilMs }: Run): boolean =>
  job.ephemeral === true &&
  lastAttempts(job, processes).some((one) => mayBeRetried(job, one)) &&
  started.some((run) => run.job === job && may(run, 'success', 'idle') && run.fromMs <= untilMs);

/** A pause can't stop a heartbeat. Its failures in that time are recorded, but are no problem. */
const mayBeMuted = ({ timeline }: Books, { job, forMs }: Run): boolean =>
  job.heartbeat !== undefined && timeline.has(job, ['pause'], forMs, forMs + 1_000);

export const mayBeUntold = (books: Books, failure: Run): boolean =>
  mayBeAbandoned(books, failure) || mayBeDeleted(books, failure) || mayBeMuted(books, failure);

/** A failure is ended by a success that repeats it, or that ends later and is for the same or a later time. */
export function isFailing(books: Books, job: Job, atMs: number): Answer {
  const runs = books.of(job);
  const mayEnd = (success: Run, failure: Run): boolean =>
    may(success, 'success', 'idle') &&
    success.fromMs <= atMs + RACE_MS &&
    success.untilMs >= failure.fromMs &&
    (success.forMs >= failure.forMs ||
      books.timeline.has(job, ['delete'], failure.fromMs, atMs) ||
      isUnidentified(success) ||
      isUnidentified(failure)) &&
    (!success.isPart ||
      runs.some(
        (run) => run.work === success.work && (mayHaveFailed(run) || may(run, 'absent')) && mayComplete(success, run),
      ));
  // A planned run is other work, so its success says nothing about the job's other runs.
  const isPlanned = (run: Run): boolean => isPlannedRun(books, job, run);
  const hasEnded = (success: Run, failure: Run): boolean =>
    must(success, 'success', 'idle') &&
    success.untilMs <= atMs &&
    (success === failure ||
      (!success.isPart &&
        (!isPlanned(success) || isPlanned(failure)) &&
        success.fromMs > failure.untilMs &&
        success.forMs >= failure.forMs &&
        !isUnidentified(success)));
  const isOpen = (failure: Run): boolean =>
    must(failure, 'failure') &&
    failure.untilMs <= atMs &&
    !mayBeAbandoned(books, failure) &&
    !runs.some((run) => mayEnd(run, failure));
  const isOver = (failure: Run): boolean =>
    failure.fromMs > atMs + SLACK_MS ||
    (failure.untilMs <= atMs && !may(failure, 'failure')) ||
    runs.some((run) => hasEnded(run, failure));
  const failures = runs.filter(mayHaveFailed);
  if (failures.some(isOpen)) return true;
  return failures.every(isOver) && !mayFailUnseen(books, job, atMs) ? false : null;
}

/** Whether the job may have failed often enough in a row at some time in this period. */
export function mayBePausedByFailures(books: Books, job: Job, fromMs: number, untilMs: number): boolean {
  if (job.pause_after_failures === undefined) return false;
  if (books.timeline.isDisturbed(0, untilMs, agentFaults)) return true;
  const runs = books.started.filter((run) => run.job === job && run.work !== '');
  const failures = runs.filter((run) => mayHaveFailed(run) && run.fromMs <= untilMs + SLACK_MS);
  const endsRow = (success: Run): boolean =>
    must(success, 'success', 'idle') &&
    success.untilMs < fromMs &&
    !success.isPart &&
    failures.every((one) => one.fromMs > success.untilMs || one.forMs <= success.forMs);
  const resumes = books.timeline.deeds(job, ['resume']).filter((deed) => deed.untilMs < fromMs);
  const sinceMs = Math.max(0, ...runs.filter(endsRow).map((run) => run.fromMs), ...resumes.map(({ atMs }) => atMs));
  return failures.filter((run) => run.untilMs >= sinceMs).length >= job.pause_after_failures;
}

export function isPausedByFailures(books: Books, job: Job, atMs: number): boolean {
  const runs = books.started.filter((run) => run.job === job && run.work !== '');
  const resumes = books.timeline.deeds(job, ['resume', 'edit', 'delete', 'disable', 'restore'], 0, atMs);
  const successes = runs.filter((run) => may(run, 'success', 'idle') && run.fromMs <= atMs);
  const sinceMs = Math.max(0, ...[...resumes, ...successes].map(({ untilMs }) => untilMs));
  const isInRow = ({ first, fromMs, untilMs }: (typeof runs)[number]): boolean =>
    first.cause === 'schedule' && fromMs > sinceMs && untilMs < atMs;
  return (
    runs.filter((run) => must(run, 'failure') && !mayBeAbandoned(books, run) && isInRow(run)).length >=
    (job.pause_after_failures ?? Number.POSITIVE_INFINITY)
  );
}

/** Whether the last news of a job whose calls end before their work is a failure: a timeout, or a report after the status 200. */
function hasJustFailed({ history, timeline }: Books, job: Job, atMs: number): boolean {
  if (timeline.isDisturbed(atMs - 30_000, atMs) || timeline.has(job, ['delete'], 0, atMs)) return false;
  const news = history.processes
    .filter((one) => one.job === job.name)
    .flatMap((one) => {
      const presumed = presumedResultOf(history.scenario, one);
      const report = { result: one.end, ms: one.endMs };
      const response = { result: presumed, ms: one.startMs + callMsOf(job.name) };
      if (presumed === undefined) return report;
      return presumed === one.end ? response : [response, report];
    });
  const successesMs = news.flatMap(({ result, ms }) => (result === 'success' && ms < atMs + RACE_MS ? ms : []));
  const workedMs = Math.max(0, ...successesMs);
  return news.some(({ result, ms }) => result === 'failure' && workedMs + RACE_MS < ms && ms < atMs - RACE_MS);
}

export const isPlannedRun = ({ timeline }: Books, job: Job, { order }: Run): boolean =>
  timeline.deeds(job, ['plan']).some((deed) => planOf(deed).order === order);

/** The problem of a job's planned runs stays open while one of them is not done, even if later runs succeed. */
const owesPlannedRun = ({ timeline }: Books, job: Job, view: JobView | undefined): boolean =>
  timeline.deeds(job, ['plan']).some((deed) => view?.notDone.some(({ order }) => order === planOf(deed).order));

// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
function* checkStates(books: Books): Generator<Contradiction> {
  const { timeline } = books;
  for (const { atMs, jobs } of books.history.views)
    for (const [name, view] of jobs) {
      const job = timeline.job(name);
      const isAnswered = books.history.scenario.answers !== undefined && runsElsewhere(job);
      const expected = isAnswered && hasJustFailed(books, job, atMs) ? true : isFailing(books, job, atMs);
      const details = `${name} at ${Math.round(atMs)}`;
      if (expected === null) continue;
      if (view.isFailing !== expected)
        yield { rule: expected ? 'a failing job is green' : 'a working job is red', details };
      const isDisabled = job.disabled === true || timeline.has(job, ['disable'], atMs, atMs);
      const hasProblem = view.problems.some((state) => /failed|lost/.test(state));
      // Only the most severe problem of a job is listed, and that of a fault shows its latest trouble.
      const mayBeHidden = view.problems.length > 0 && timeline.isDisturbed(0, atMs);
      const last = books.of(job).findLast((run) => must(run, 'failure') && run.untilMs <= atMs);
      const isMuted = last !== undefined && mayBeMuted(books, last);
      // Instances share the problem of their job, which only opens after several failures.
      const needsProblem = expected && job.per_node !== true;
      if (needsProblem && !hasProblem && !isDisabled && !mayBeHidden && !isMuted)
        yield { rule: 'a failing job has no problem', details };
      const isUnfounded = hasProblem && !owesPlannedRun(books, job, view);
      if (!expected && (isUnfounded || view.isPausedByFailures)) yield { rule: 'a working job has a problem', details };
    }
}

/** A job has no problem if its latest scheduled run has succeeded on time, and nothing else has happened since. */
function* checkProblems(books: Books, job: Job): Generator<Contradiction> {
  for (const { atMs, jobs } of books.history.views) {
    const { problems = [] } = jobs.get(job.name) ?? {};
    if (owesPlannedRun(books, job, jobs.get(job.name))) continue;
    const begun = books
      .entriesOf(job)
      .filter(({ request }) => request.fromMs <= atMs + SLACK_MS)
      .map(({ run }) => run);
    const last = begun.findLast(({ processes: [first] }) => first?.cause === 'schedule');
    if (problems.length === 0 || last === undefined || !must(last, 'success', 'idle') || last.untilMs > atMs) continue;
    if (books.timeline.isDisturbed(last.untilMs, atMs, agentFaults)) continue;
    const isOnTime = last.untilMs - last.forMs < 5_000 && atMs - last.forMs < 25_000;
    const isAlone = begun.every((run) => run === last || run.untilMs < last.forMs);
    // The model doesn't know which due times such a job has missed.
    if (job.schedule?.endsWith('after the last run') && books.timeline.isDisturbed(last.untilMs, atMs)) continue;
    if (isOnTime && isAlone && isFailing(books, job, atMs) === false)
      yield { rule: 'a problem has no cause', details: `${job.name} is ${problems} at ${Math.round(atMs)}` };
  }
}

export function* checkHealth(books: Books): Generator<Contradiction> {
  yield* checkStates(books);
  for (const job of books.timeline.jobs) yield* checkProblems(books, job);
}
