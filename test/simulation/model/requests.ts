import type { Books } from './books.ts';
import { cyclesOf } from './cycles.ts';
import type { History, Note } from './history.ts';
import {
  eachCounts,
  isDelivered,
  type Purpose,
  purposeOfDueTime,
  purposeOfRequest,
  type Run,
  type StartedRun,
} from './runs.ts';
import { CREATED_S, isOnAllNodes, type Job, msOf, planOf } from './scenario.ts';
import { SLACK_MS } from './timeline.ts';

/** `step`: of a rerun or a backfill, or a part that catches up. `blocked`: a cycle in which a parent lacks the required result. */
export type Origin = 'due' | 'cycle' | 'blocked' | 'delivery' | 'plan' | 'manual' | 'step';

/** Something that asks for a run, and so must have a fate. */
export interface Request {
  readonly origin: Origin;
  readonly purpose: Purpose;
  /** It reaches Carillon between these times. */
  readonly fromMs: number;
  readonly untilMs: number;
  /** False if it may not have been made at all, for example because the result of a parent is unknown. */
  readonly isCertain: boolean;
  /** Set if Carillon says that its run has succeeded, so that no reason can explain its absence. */
  readonly hasSucceeded?: boolean;
  /** Set if Carillon has responded that it is not done, so that it can neither wait nor count as skipped. */
  readonly isTurnedAway?: boolean;
  /** Whether this can be its run. */
  readonly fits: (run: StartedRun) => boolean;
}

/** A delivery waits through pauses, in each job of its chain. */
export const canBeHeld = ({ origin, purpose }: Request): boolean =>
  origin === 'delivery' || (origin === 'cycle' && isDelivered(purpose));

/** Whether the work remains to be done even if its job is disabled, paused or outside its period. */
export const isAlwaysOwed = ({ origin, purpose }: Request): boolean =>
  origin !== 'step' && isDelivered(purpose) && eachCounts(purpose);

/** Whether a run may be the one that follows a pause. It counts as requested. */
export const followsPause = ({ timeline }: Books, { job, first }: StartedRun, requestMs: number): boolean =>
  timeline.deeds(job, ['pause'], requestMs, first.startMs).some(({ untilMs }) => untilMs < first.startMs + 1_000);

/** A schedule such as `@every 10s after the last run` is due at times that the runs determine. */
function dueTimesAfterRuns(books: Books, job: Job): readonly number[] {
  const { timeline } = books;
  const [, pause] = /^@every (\d+s) after/.exec(job.schedule ?? '') ?? [];
  if (pause === undefined) return [];
  const runs = books.started.filter((run) => run.job === job);
  const ends = [{ fromMs: CREATED_S * 1_000, untilMs: CREATED_S * 1_000 + SLACK_MS }, ...runs];
  const isOwn = (run: StartedRun): boolean =>
    run.first.cause === 'schedule' || (!run.isRequested && followsPause(books, run, run.forMs));
  const seen = [...new Set(runs.filter(isOwn).map(({ forMs }) => forMs))];
  const notes = timeline.history.notes.filter((note) => note.job === job.name && !note.isManual);
  // A repetition has the time of the run that it repeats.
  const requestedMsOf = (run: StartedRun): number =>
    steps(books, job).find(({ fits }) => fits(run))?.fromMs ?? run.first.scheduledMs;
  const missing = ends.flatMap((end) => {
    const [fromMs, untilMs] = [end.fromMs + msOf(pause) - 1_000, end.untilMs + msOf(pause) + 1_000];
    const isQuiet =
      !runs.some((run) => run !== end && run.untilMs >= end.fromMs && requestedMsOf(run) <= untilMs) &&
      !notes.some((note) => note.fromMs <= untilMs && note.toMs >= end.fromMs) &&
      !timeline.has(job, ['disable', 'delete', 'deliver', 'deliverAgain', 'restore'], end.fromMs, untilMs) &&
      !timeline.isDisturbed(end.fromMs, untilMs);
    return isQuiet && Number.isFinite(fromMs) ? Math.max(fromMs, end.fromMs + msOf(pause)) : [];
  });
  return [...seen, ...missing];
}

const dueRequests = (books: Books, job: Job): readonly Request[] =>
  [...books.timeline.dueTimes(job), ...dueTimesAfterRuns(books, job)].map((dueMs) => ({
    origin: 'due',
    purpose: purposeOfDueTime(job, dueMs),
    fromMs: dueMs,
    untilMs: dueMs + msOf(job.heartbeat?.grace ?? '0s'),
    isCertain: true,
    fits: (run) => run.work === String(dueMs) && (run.first.cause === 'schedule' || followsPause(books, run, dueMs)),
  }));

const manualRequests = ({ timeline }: Books, job: Job): readonly Request[] =>
  timeline.deeds(job, ['run', 'runOn', 'runFailed', 'trial']).map((deed) => {
    const purpose = purposeOfRequest(job, deed.atMs, (deed.type === 'run' && deed.order) || '');
    return {
      origin: 'manual',
      purpose: deed.type === 'trial' ? { ...purpose, work: '' } : purpose,
      fromMs: deed.atMs,
      untilMs: deed.untilMs,
      isCertain: true,
      fits: ({ first }) =>
        deed.run === undefined ? first.cause === 'manual' && first.startMs >= deed.atMs : first.run === deed.run,
    };
  });

const plans = ({ timeline }: Books, job: Job): readonly Request[] =>
  timeline.deeds(job, ['plan']).map((deed) => {
    const { forMs, order } = planOf(deed);
    const fits = (run: StartedRun): boolean => run.order === order;
    return {
      origin: 'plan',
      purpose: purposeOfRequest(job, forMs, order),
      fromMs: forMs,
      untilMs: forMs,
      isCertain: true,
      fits,
    };
  });

/** The answers with which Carillon says that it already has a delivery. */
export const isKnownDelivery = (outcome = ''): boolean => ['duplicate', 'failed'].includes(outcome);

function deliveries({ timeline }: Books, job: Job): readonly Request[] {
  const all = timeline.deeds(job, ['deliver', 'deliverAgain']);
  // A delivery that was skipped is forgotten, so it is new when it arrives again.
  const acceptedMsOf = (order: string): number =>
    all.find((one) => one.order === order && one.outcome !== 'skipped')?.atMs ?? Number.POSITIVE_INFINITY;
  return all
    .filter(({ type, outcome }) => type === 'deliver' || !isKnownDelivery(outcome))
    .map((deed) => ({
      origin: 'delivery',
      isTurnedAway: deed.outcome === 'not_done',
      purpose: purposeOfRequest(job, Math.min(acceptedMsOf(deed.order), deed.atMs), deed.order),
      fromMs: deed.atMs,
      untilMs: deed.untilMs,
      isCertain: true,
      fits: ({ first }) =>
        first.order === deed.order &&
        first.startMs >= deed.atMs &&
        (deed.run === undefined ||
          deed.run === first.run ||
          timeline.has(job, ['pause'], deed.atMs, first.startMs) ||
          job.pause_after_failures !== undefined),
    }));
}

/** A step that was cancelled or still waits has its fate in its rerun. */
const steps = ({ timeline }: Books, job: Job): readonly Request[] =>
  timeline.history.deeds.flatMap(({ atMs, steps = [] }) =>
    steps
      .filter((step) => step.job === job.name && step.state !== 'waiting')
      // The deletion of a job also cancels a step that has started.
      .filter(({ state }) => state !== 'cancelled' || timeline.has(job, ['delete'], atMs))
      .map(
        ({ scheduledMs, order, state }): Request => ({
          origin: 'step',
          hasSucceeded: state === 'succeeded',
          purpose: order === '' ? purposeOfDueTime(job, scheduledMs) : purposeOfRequest(job, scheduledMs, order),
          fromMs: atMs,
          untilMs: timeline.history.endMs,
          isCertain: state !== 'cancelled',
          fits: ({ first }) =>
            first.cause === 'manual' &&
            first.startMs >= atMs &&
            first.order === order &&
            first.scheduledMs === scheduledMs,
        }),
      ),
  );

/** Whether a note may be about the absent host of a rerun or a backfill, or of a child that follows it. */
export const mayBeAboutStep = ({ history, started }: Books, { job, fromMs, reason }: Note): boolean =>
  reason.endsWith('was away') &&
  started.some((run) => run.job.name === job && run.first.scheduledMs === fromMs && followsStep(history, run));

const followsStep = (history: History, { job, processes: [first], inputs }: Run): boolean =>
  inputs.some((input) => followsStep(history, input)) ||
  history.deeds.some(
    ({ atMs, steps = [] }) =>
      atMs < history.repairMs && steps.some((step) => step.job === job.name && step.scheduledMs === first?.scheduledMs),
  );

/** If a run can't wait for an absent host, the host's part may catch up once, in a run of its own. */
function catchUps(books: Books, job: Job): readonly Request[] {
  if (job.catchup === undefined || !isOnAllNodes(job)) return [];
  const own = books.started.filter((run) => run.job === job);
  // A due time and its backfill can both wait for the same host.
  const unclaimed = new Set(own);
  return own.flatMap((whole): Request | readonly Request[] => {
    const isMissingPart = ({ first, processes }: StartedRun): boolean =>
      first.cause === 'manual' &&
      first.scheduledMs === whole.first.scheduledMs &&
      first.startMs > whole.first.startMs &&
      processes.every(({ node }) => whole.processes.every((one) => one.node !== node));
    const part = whole.mayBeLate ? [...unclaimed].find(isMissingPart) : undefined;
    if (
      part === undefined ||
      [...steps(books, job), ...manualRequests(books, job)].some(({ fits }) => own.find(fits) === part)
    )
      return [];
    unclaimed.delete(part);
    const times = { fromMs: whole.first.startMs, untilMs: part.first.startMs };
    return { origin: 'step', purpose: part, ...times, isCertain: false, fits: (run) => run === part };
  });
}

/**
 * Returns everything that has asked for a run of the job. Several requests can fit a run, so those that identify theirs
 * best come first, and of each kind the latest.
 */
export const requestsFor = (books: Books, job: Job): readonly Request[] =>
  [manualRequests, steps, catchUps, deliveries, plans, dueRequests, cyclesOf].flatMap((find) =>
    find(books, job).toReversed(),
  );
