import type { Books } from './books.ts';
import { mayBePausedByFailures } from './health-rules.ts';
import type { Origin, Request } from './requests.ts';
import { canBeHeld } from './requests.ts';
import { followsLateResult, followsUser, hasLimit, may, type Outcome, type Purpose, type StartedRun } from './runs.ts';
import { agentFaults, type Job, msOf, msOfTime, serverFaults } from './scenario.ts';
import { SLACK_MS, type Timeline } from './timeline.ts';

/** A request that has led to no run, and its circumstances. */
export interface Case {
  readonly books: Books;
  readonly timeline: Timeline;
  readonly job: Job;
  readonly request: Request;
  /** Carillon has decided on the request between these times. It may have waited in between. */
  readonly fromMs: number;
  readonly untilMs: number;
  /** The other requests for runs of the job. */
  readonly rivals: readonly Rival[];
}

export interface Rival {
  readonly request: Request;
  readonly run: StartedRun | undefined;
  /** Until this time, it may have waited for its start. */
  readonly waitsUntilMs: number;
}

/** Why a request may lead to no run. */
export interface Reason {
  readonly name: string;
  /** How Carillon's notes put it. */
  readonly text?: RegExp;
  /** Whether a due time with this reason needs no note. */
  readonly needsNoNote?: boolean;
  /** Whether a person has chosen it, so that it excuses a deadline. */
  readonly isChoice?: boolean;
  /** Whether a delivery that counts is still listed, in each job of its chain. */
  readonly keepsOwedWork?: boolean;
  /** The origins for which the event `missed` reports it at once. */
  readonly reportedFor?: readonly Origin[];
  /** The origins to which it applies, and what it means for each. */
  readonly fates: Partial<Record<Origin, readonly Outcome[]>>;
  readonly wasTrue: (given: Case) => boolean;
}

const skipped = ['none'] as const;
const notDone = ['absent'] as const;
/** The manual allows both. */
const skippedOrNotDone = ['none', 'absent'] as const;

/** Nobody means to skip a planned run by changing its job. */
const ofInactiveJob = {
  ...{ due: skipped, cycle: skipped, blocked: skipped, manual: skippedOrNotDone, step: skipped },
  ...{ delivery: skippedOrNotDone, plan: notDone },
};
/** A tick that overlaps isn't needed, but each delivery and each cycle has its own input. */
const ofOverlap = { due: skipped, cycle: notDone, delivery: notDone };
const ofObstacle = { due: notDone, cycle: notDone, delivery: notDone, plan: notDone, manual: notDone, step: notDone };

/** A job isn't deleted while another one depends on it. */
export const isEphemeral = (timeline: Timeline, job: Job): boolean =>
  job.ephemeral === true &&
  timeline.jobs.every(
    (one) => !timeline.parentsOf(one).includes(job) || isEphemeral(timeline, one) || timeline.has(one, ['delete']),
  );

/** The notes that no view has seen are lost when an ephemeral job is deleted. */
const nextViewMs = ({ history }: Books, afterMs: number): number =>
  history.views.find(({ atMs }) => atMs > afterMs)?.atMs ?? history.endMs;

export const hasOwnInput = ({ origin }: Request): boolean => origin === 'cycle' || origin === 'delivery';

/** Returns the other requests that may have been waiting at this time. */
const waitingAt = ({ rivals }: Case, atMs: number): readonly Rival[] =>
  rivals.filter(({ request, waitsUntilMs }) => request.fromMs <= atMs + SLACK_MS && waitsUntilMs >= atMs - SLACK_MS);

function isOverlapping(given: Case): boolean {
  const { job, request, fromMs, timeline } = given;
  const decidedMs = Math.max(request.untilMs, timeline.disturbedUntil(fromMs, request.untilMs));
  const mayHaveWaited = hasLimit(job) || timeline.isDisturbed(0, decidedMs);
  return given.rivals.some(
    ({ request: other, run, waitsUntilMs }) =>
      other.fromMs <= decidedMs + SLACK_MS &&
      (run === undefined ? mayHaveWaited && waitsUntilMs >= fromMs : run.untilMs >= fromMs),
  );
}

/** A tick that finds the queue full is skipped. Among deliveries and cycles, the oldest one gives way. */
function hasLostPlaceInQueue(given: Case): boolean {
  const { job, request, rivals, fromMs, untilMs, timeline } = given;
  const isFull = (atMs: number): boolean => waitingAt(given, atMs).length >= (job.queue_limit ?? 1);
  if (timeline.isDisturbed(fromMs, untilMs)) return true;
  if (!hasOwnInput(request)) return isOverlapping(given) && isFull(fromMs);
  const hasOlder = (atMs: number): boolean =>
    rivals.some(
      ({ request: other, run }) =>
        hasOwnInput(other) &&
        other.untilMs < fromMs &&
        run !== undefined &&
        run.first.startMs > atMs + SLACK_MS &&
        // The children of a repair keep their places.
        !run.inputs.some(followsUser) &&
        !followsLateResult(run),
    );
  const arrivalsMs = [request, ...rivals.map((one) => one.request)]
    .filter((one) => one.untilMs >= fromMs && one.fromMs <= untilMs && one.origin !== 'step')
    .flatMap((one) => [one.fromMs, one.untilMs]);
  const mayBeHeld = timeline.has(job, ['pause'], fromMs, untilMs);
  return isOverlapping(given) && arrivalsMs.some((atMs) => isFull(atMs) && (mayBeHeld || !hasOlder(atMs)));
}

/** Whether a fault has delayed a due time for longer than the job's `catchup` allows. */
function isBeyondCatchUp({ job, timeline, fromMs, untilMs }: Case): boolean {
  const { policy = 'all', window = '60s', cap = 100 } = job.catchup ?? {};
  const overMs = timeline.disturbedUntil(fromMs, untilMs);
  const later = timeline.dueTimes(job).filter((dueMs) => dueMs > fromMs && dueMs <= overMs).length;
  return overMs > 0 && (policy === 'skip' || overMs - fromMs > msOf(window) || later >= (policy === 'once' ? 1 : cap));
}

/** Whether a cycle began when its parent's node came back with a late success, and all other nodes were there too. */
function areCutsOver({ job, timeline, request, fromMs, untilMs }: Case): boolean {
  const cuts = timeline.deeds(job, ['cutAgent'], fromMs, untilMs);
  const processes = request.purpose.inputs.flatMap((input) => input.processes);
  const holdsResult = (cut: (typeof cuts)[number]): boolean =>
    processes.some(({ node, endMs }) => node === cut.node && cut.atMs < endMs && endMs < cut.untilMs);
  const backMs = Math.max(...cuts.filter(holdsResult).map((cut) => cut.untilMs));
  const hasOtherFault = timeline.isDisturbed(fromMs, untilMs, ['killAgent', 'killAgents', ...serverFaults]);
  return cuts.length > 0 && !hasOtherFault && cuts.every((cut) => cut.untilMs < backMs + SLACK_MS);
}

/** Returns the pauses that may have held a delivery back. */
const pausesOf = ({ timeline, job, fromMs, untilMs }: Case) => timeline.deeds(job, ['pause'], fromMs, untilMs);

const isHeld = (given: Case): boolean =>
  pausesOf(given).length > 0 || mayBePausedByFailures(given.books, given.job, given.fromMs, given.untilMs);

/** The run that makes up for a pause can find another one in its way. */
const overlapsAfterPause = (given: Case): boolean =>
  !canBeHeld(given.request) &&
  pausesOf(given).some(
    ({ onResume, untilMs }) =>
      onResume === 'run-once' && isOverlapping({ ...given, fromMs: untilMs, request: { ...given.request, untilMs } }),
  );

const isHeldForCertain = ({ timeline, job, request }: Case): boolean =>
  timeline.covering(job, ['pause'], request.fromMs, request.untilMs).length > 0;

/** With `latest_only: true`, older work doesn't start after newer work has started. */
export const mayBeOvertakenAt = ({ started }: Books, { job, work, forMs }: Purpose, atMs: number): boolean =>
  job.latest_only === true &&
  started.some(
    (run) =>
      run.job === job &&
      ![work, ''].includes(run.work) &&
      (run.forMs >= forMs || work.includes('?')) &&
      run.first.startMs <= atMs + SLACK_MS,
  );

/** A skip concerns the next due time at which the job is active. */
export const mayBeSkippedByUser = (timeline: Timeline, job: Job, dueMs: number): boolean =>
  timeline.deeds(job, ['skip'], 0, dueMs).some(({ atMs }) => {
    const isPassedOver =
      timeline.has(job, ['disable', 'pause', 'delete', 'skip'], atMs + 1_000, dueMs) || job.starts_at !== undefined;
    return isPassedOver || timeline.dueTimes(job).find((one) => one > atMs) === dueMs;
  });

/** Every reason that the manual gives for a run that doesn't start. */
export const reasons: readonly Reason[] = [
  {
    name: 'disabled',
    keepsOwedWork: true,
    reportedFor: ['cycle', 'delivery'],
    text: /job (\w+ )?is disabled/,
    needsNoNote: true,
    isChoice: true,
    fates: ofInactiveJob,
    wasTrue: ({ job, timeline, fromMs, untilMs }) =>
      job.disabled === true || timeline.has(job, ['disable'], fromMs, untilMs),
  },
  {
    name: 'deleted',
    text: /job was deleted|there is no job/,
    needsNoNote: true,
    isChoice: true,
    // When the deletion is undone, a job whose runs all count lists the due times and cycles in between.
    fates: { ...ofInactiveJob, due: skippedOrNotDone, cycle: skippedOrNotDone, plan: skippedOrNotDone },
    wasTrue: ({ books, job, timeline, fromMs, untilMs }) =>
      timeline.has(job, ['delete'], fromMs, untilMs) ||
      (isEphemeral(timeline, job) &&
        books.started.some(
          (run) => run.job === job && may(run, 'success') && run.fromMs <= nextViewMs(books, untilMs),
        )),
  },
  {
    name: 'outside its period',
    keepsOwedWork: true,
    reportedFor: ['cycle', 'delivery'],
    text: /not due to start yet|job is expired/,
    needsNoNote: true,
    isChoice: true,
    fates: ofInactiveJob,
    wasTrue: ({ job: { starts_at, expires_at }, fromMs, untilMs }) =>
      (starts_at !== undefined && fromMs < msOfTime(starts_at)) ||
      (expires_at !== undefined && untilMs >= msOfTime(expires_at)),
  },
  {
    // The guarantee P1 has this exception.
    name: 'changed while the leader was late',
    needsNoNote: true,
    fates: { due: skipped },
    wasTrue: ({ job, timeline, fromMs }) =>
      timeline.isDisturbed(fromMs, fromMs) &&
      timeline.has(job, ['edit'], fromMs, timeline.disturbedUntil(fromMs, fromMs)),
  },
  {
    name: 'paused',
    keepsOwedWork: true,
    text: /schedule paused$|paused again/,
    isChoice: true,
    fates: { due: skipped, cycle: skipped, blocked: skipped },
    wasTrue: (given) => pausesOf(given).length > 0 && !canBeHeld(given.request),
  },
  {
    name: 'paused by failures',
    text: /schedule paused: \d+ failures/,
    fates: { due: notDone, cycle: notDone, blocked: skippedOrNotDone },
    wasTrue: ({ books, job, fromMs, untilMs }) => mayBePausedByFailures(books, job, fromMs, untilMs),
  },
  {
    name: 'skipped by a user',
    reportedFor: ['due'],
    text: /a user skipped/,
    isChoice: true,
    fates: { due: skipped },
    wasTrue: ({ job, timeline, fromMs }) => mayBeSkippedByUser(timeline, job, fromMs),
  },
  {
    name: 'a pause that skips',
    reportedFor: ['delivery'],
    text: /schedule paused$/,
    fates: { delivery: skippedOrNotDone, cycle: notDone },
    wasTrue: (given) => canBeHeld(given.request) && pausesOf(given).some(({ onResume }) => onResume === 'skip'),
  },
  {
    name: 'a later delivery in the pause',
    text: /later \w+ took its place/,
    fates: { delivery: skippedOrNotDone, cycle: skipped },
    wasTrue: (given) =>
      given.job.latest_only === true &&
      canBeHeld(given.request) &&
      isHeld(given) &&
      given.rivals.some(({ request }) => canBeHeld(request) && request.untilMs > given.request.purpose.forMs),
  },
  {
    // It stays listed until the later run has succeeded.
    name: 'overtaken',
    text: /a later run .*latest_only/,
    fates: Object.fromEntries(Object.keys(ofObstacle).map((origin) => [origin, skippedOrNotDone])),
    wasTrue: ({ books, request, untilMs }) => mayBeOvertakenAt(books, request.purpose, untilMs),
  },
  {
    name: 'deleted while it waited',
    needsNoNote: true,
    isChoice: true,
    fates: ofObstacle,
    wasTrue: ({ job, timeline, fromMs, untilMs }) =>
      timeline.deeds(job, ['delete'], fromMs, untilMs).some(({ atMs }) => atMs > fromMs),
  },
  {
    name: 'overlap',
    reportedFor: ['due', 'cycle', 'delivery'],
    text: /concurrent execution \(forbid\)/,
    fates: ofOverlap,
    wasTrue: (given) =>
      given.job.concurrency === 'forbid' &&
      (isHeldForCertain(given) ? overlapsAfterPause(given) : isOverlapping(given)),
  },
  {
    name: 'full queue',
    reportedFor: ['due', 'cycle', 'delivery'],
    text: /as many launches wait as may|took its place in the queue/,
    fates: ofOverlap,
    wasTrue: (given) =>
      given.job.concurrency === 'queue' &&
      (isHeldForCertain(given) ? overlapsAfterPause(given) : hasLostPlaceInQueue(given)),
  },
  {
    name: 'replaced',
    reportedFor: ['due', 'cycle', 'delivery'],
    text: /a newer launch takes its place/,
    fates: { ...ofOverlap, plan: skippedOrNotDone, manual: skippedOrNotDone, step: skipped },
    wasTrue: ({ job, rivals, fromMs, untilMs }) =>
      job.concurrency === 'replace' &&
      rivals.some(({ request }) => request.untilMs >= fromMs - SLACK_MS && request.fromMs <= untilMs + SLACK_MS),
  },
  {
    // After an outage, several due times are launched together.
    name: 'replaced before its command started',
    needsNoNote: true,
    fates: { due: skipped },
    wasTrue: ({ job, timeline, fromMs, untilMs }) =>
      job.concurrency === 'replace' && timeline.isDisturbed(fromMs, untilMs),
  },
  {
    name: 'too late',
    text: /not launched in time/,
    fates: { due: notDone },
    wasTrue: isBeyondCatchUp,
  },
  {
    // A new leader doesn't know all nodes at once.
    name: 'no node',
    text: /no target nodes|on which its parent ran/,
    fates: ofObstacle,
    wasTrue: (given) => given.timeline.isDisturbed(given.fromMs, given.untilMs) && !areCutsOver(given),
  },
  {
    name: "the parent's node is unknown",
    text: /no such run is stored/,
    fates: { manual: notDone, plan: notDone, step: notDone, cycle: notDone },
    wasTrue: ({ job, request }) =>
      job.placement === 'parent' && (request.origin !== 'cycle' || job.after !== undefined),
  },
  {
    name: 'lost before its command started',
    needsNoNote: true,
    fates: Object.fromEntries(Object.keys(ofObstacle).map((origin) => [origin, ['failure', 'absent']])),
    wasTrue: (given) =>
      given.job.heartbeat === undefined &&
      given.timeline.isDisturbed(given.fromMs, given.untilMs, agentFaults) &&
      !areCutsOver(given),
  },
  {
    name: 'no ping',
    needsNoNote: true,
    fates: { due: ['failure'] },
    wasTrue: ({ job }) => job.heartbeat !== undefined,
  },
  {
    name: 'no server heard its ping',
    text: /no server could receive|later run began within/,
    needsNoNote: true,
    fates: { due: notDone },
    wasTrue: ({ job, timeline, fromMs, untilMs }) =>
      job.heartbeat !== undefined && timeline.isDisturbed(fromMs, untilMs, serverFaults),
  },
  {
    name: 'changed while it waited for its ping',
    text: /changed while it waited/,
    fates: { due: skipped },
    wasTrue: ({ job, timeline, fromMs, untilMs }) => timeline.has(job, ['disable', 'delete'], fromMs, untilMs),
  },
  { name: 'blocked', reportedFor: ['blocked'], fates: { blocked: notDone }, wasTrue: () => true },
  {
    name: 'still waits',
    needsNoNote: true,
    fates: { due: skipped, cycle: skipped, delivery: skipped, plan: skipped, manual: skipped },
    wasTrue: ({ timeline, untilMs }) => untilMs >= timeline.history.endMs - 1_000,
  },
  {
    name: 'its step waits for capacity',
    fates: { step: skipped },
    wasTrue: ({ job }) => hasLimit(job),
  },
];
