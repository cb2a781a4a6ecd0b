import type { History, Process } from './history.ts';
import { agentFaults, agents, callMsOf, isOnAllNodes, type Job, msOf, type Scenario } from './scenario.ts';
import { SLACK_MS, type Timeline } from './timeline.ts';

/** `none`: the run says nothing about its job, for example because it was stopped. `absent`: it should have started. */
export type Outcome = 'success' | 'idle' | 'failure' | 'none' | 'absent';

/** What a run is for. */
export interface Purpose {
  readonly job: Job;
  /** Runs that repeat each other have the same text. Empty for trials. With `?` if a parent's run is unknown. */
  readonly work: string;
  /** The time that it is for. */
  readonly forMs: number;
  /** The value of its parameter. */
  readonly order: string;
  /** The runs of its parents. */
  readonly inputs: readonly Run[];
  /** Whether it follows from a request for this very run, and not from a due time. */
  readonly isRequested: boolean;
}

/**
 * The model doesn't know exactly when Carillon learns of a result, and during a fault not even which result it records.
 * So it only requires what is true for all possible outcomes and times.
 */
export interface Result {
  readonly outcomes: readonly Outcome[];
  /** Whether it may have counted as lost before its real result arrived. */
  readonly mayBeLate: boolean;
  /** Carillon learns of the result between these times. */
  readonly fromMs: number;
  readonly untilMs: number;
}

/** A run, or a request that has led to none. */
export interface Run extends Purpose, Result {
  /** Empty if it didn't start. */
  readonly processes: readonly Process[];
  /** Whether it only ran on some nodes of a job that runs on several. */
  readonly isPart: boolean;
}

export interface StartedRun extends Run {
  /** Whether it is the part of a host that was away, and so has the request of an earlier run. */
  readonly isPostponed: boolean;
  readonly first: Process;
}

export const may = (run: Run, ...outcomes: readonly Outcome[]): boolean =>
  run.outcomes.some((one) => outcomes.includes(one));
export const must = (run: Run, ...outcomes: readonly Outcome[]): boolean =>
  run.outcomes.every((one) => outcomes.includes(one));

export const isUnidentified = ({ work }: Purpose): boolean => work.includes('?');

/** Returns the runs of jobs without parents from which a run follows. */
export const originsOf = (run: Run): readonly Run[] =>
  run.inputs.length === 0 ? [run] : run.inputs.flatMap(originsOf);

/** Whether a user has started this run, or one of those before it. */
export const followsUser = (run: Pick<Run, 'inputs' | 'processes'>): boolean =>
  run.processes[0]?.cause === 'manual' || run.inputs.some(followsUser);

/** Whether a late report may have started this run, or one of those before it. Such a run counts as a repair. */
export const followsLateResult = ({ inputs }: Pick<Run, 'inputs'>): boolean =>
  inputs.some((input) => input.mayBeLate || followsLateResult(input));

/** Whether the work is a delivery, or a cycle that only deliveries have begun. */
export const isDelivered = ({ order, inputs }: Purpose): boolean =>
  inputs.length === 0 ? order.startsWith('h') : inputs.every(isDelivered);

const followsCountingJob = ({ inputs }: Purpose): boolean =>
  inputs.some((input) => input.job.latest_only === false || followsCountingJob(input));

/** Whether no later run can take the place of this work. A child without `latest_only` follows the jobs before it. */
export const eachCounts = (purpose: Purpose): boolean =>
  purpose.job.latest_only === undefined ? followsCountingJob(purpose) : !purpose.job.latest_only;

export const purposeOfDueTime = (job: Job, forMs: number): Purpose => ({
  ...{ job, forMs, work: String(forMs) },
  ...{ order: '', inputs: [], isRequested: false },
});

/** Deliveries and planned runs have unique parameters. Other requests differ in their times. */
export const purposeOfRequest = (job: Job, forMs: number, order: string): Purpose => ({
  ...{ job, forMs, order, inputs: [], isRequested: true },
  work: order.length > 1 ? order : `manual ${Math.round(forMs)}`,
});

/** A cycle is for the earliest due time among the runs of the parents. */
export function purposeOfCycle(job: Job, inputs: readonly Run[]): Purpose {
  const isRequested = inputs.every((one) => one.isRequested);
  const forMs = Math.min(...inputs.filter((one) => one.isRequested === isRequested).map((one) => one.forMs));
  const work = inputs.map((one) => `${one.job.name}(${one.work})`).join('+');
  return { job, work, forMs, order: '', inputs, isRequested };
}

/** Whether attempts of the job can wait for capacity. */
export const hasLimit = (job: Job): boolean => (job.pool ?? job.max_executions ?? job.rollout) !== undefined;

/** Returns the last attempt on each node of a run. */
export const lastAttempts = (job: Job, processes: readonly Process[]): readonly Process[] =>
  processes.filter(
    (one) => !processes.some((other) => other.attempt > one.attempt && (!isOnAllNodes(job) || other.node === one.node)),
  );

/** Whether the job's settings allow another attempt after this one. */
export const mayBeRetried = (job: Job, { end, attempt }: Process): boolean =>
  attempt <= (job.retries ?? 0) &&
  (end === 'vanished' ||
    ((end === 'failure' || end === 'timeout') && job.executor_config?.no_retry_codes === undefined));

/** Whether a retry, or `on_lost`, can follow this attempt. */
export const mayBeRepeated = (job: Job, process: Process): boolean =>
  mayBeRetried(job, process) || (job.on_lost !== undefined && process.end === 'vanished');

/** Returns when Carillon stops waiting for an application to report the result of an attempt. */
export function givenUpAt(job: Job, { startMs }: Process): number {
  const within = job.executor_config?.result_within;
  return within === undefined ? Number.POSITIVE_INFINITY : startMs + msOf(within) - SLACK_MS;
}

export const hasWorked = ({ end }: Process): boolean => end === 'success' || end === 'idle';

/** Returns the result that the end of a call suggests before its application reports. Undefined if there is no such time. */
export function presumedResultOf({ answers }: Scenario, process: Process): 'success' | 'failure' | undefined {
  const { job, settings, startMs, endMs } = process;
  if (answers === undefined || !settings.includes('result_within') || endMs < startMs + callMsOf(job)) return undefined;
  return answers === 'ok' ? 'success' : 'failure';
}

/** Returns the commands of a job whose attempts have stayed open for as long as they ran. */
export const watchedProcessesOf = ({ scenario, processes }: History, { name }: Job): readonly Process[] =>
  processes.filter((one) => one.job === name && presumedResultOf(scenario, one) === undefined);

/** The longest time for which the model expects a part of a run to wait for capacity. */
const LONGEST_WAIT_MS = 60_000;
/** Events within this time can reach Carillon in either order, such as the end of a process and a request to stop it. */
export const RACE_MS = 100;

/** Work only has nothing to do if that is true on all its nodes, including those that an earlier run has covered. */
const hasSucceededElsewhere = ({ job, work }: Purpose, own: readonly Process[], earlier: readonly Run[]): boolean =>
  isOnAllNodes(job) &&
  earlier
    .flatMap((run) => (run.work === work ? run.processes : []))
    .some(({ node, end }) => end === 'success' && own.every((one) => one.node !== node));

/** Derives what each run was for, and how it has ended, from the commands that ran and from the actions of users. */
class RunReader {
  readonly runs: StartedRun[] = [];
  readonly #timeline: Timeline;

  constructor(timeline: Timeline) {
    this.#timeline = timeline;
  }

  add(first: Process, processes: readonly Process[]): void {
    const job = this.#timeline.job(first.job);
    const earlier = this.runs.filter((run) => run.job === job && run.work !== '');
    const latest = earlier.findLast((run) => !run.isPart);
    const request = this.#timeline.history.deeds.find(({ run }) => run === first.run);
    // A run on one node continues the latest run, and has its time. If that has only had this node, it is new work instead.
    const isOnOneNode = request?.type === 'runOn' && isOnAllNodes(job);
    const sameTime = earlier.findLast((run) => run.first.scheduledMs === first.scheduledMs);
    const isOnlyNode = latest?.processes.every(({ node }) => node === first.node) === true;
    const isPostponed = request === undefined && this.#isPostponedPart(job, first, processes, earlier);
    const isPart =
      isPostponed || (isOnOneNode && (sameTime !== undefined || !isOnlyNode || latest?.order !== first.order));
    const continued = request?.type === 'runFailed' ? latest : isOnOneNode || isPostponed ? sameTime : undefined;
    const { work, forMs, order, inputs, isRequested } = continued ?? this.#purposeOf(job, first, earlier);
    const purpose = { job, work: first.isTrial ? '' : work, forMs, order, inputs, isRequested };
    const isOnSomeNodes = first.cause === 'manual' && !this.#timeline.isDisturbed(first.startMs, first.startMs);
    const result = this.#resultOf(job, first, processes, isOnSomeNodes);
    const completesSuccess = result.outcomes.includes('idle') && hasSucceededElsewhere(purpose, processes, earlier);
    const outcomes = completesSuccess ? [...new Set<Outcome>([...result.outcomes, 'success'])] : result.outcomes;
    this.runs.push({ ...purpose, first, processes, isPart, isPostponed, ...result, outcomes });
  }

  /** At its return, a host does its part of a due time in a run of its own, if the run on the others has ended. */
  #isPostponedPart(job: Job, first: Process, processes: readonly Process[], earlier: readonly StartedRun[]): boolean {
    const { scheduledMs, startMs, cause } = first;
    if (cause !== 'manual' || !isOnAllNodes(job)) return false;
    const others = earlier.filter((run) => run.first.scheduledMs === scheduledMs);
    const hasRun = ({ node }: Process): boolean => others.some((run) => run.processes.some((one) => one.node === node));
    return others.length > 0 && !processes.some(hasRun) && this.#timeline.isDisturbed(startMs, startMs, agentFaults);
  }

  #purposeOf(job: Job, first: Process, earlier: readonly StartedRun[]): Purpose {
    const { scheduledMs, order } = first;
    const given = first.inputs.flatMap(
      (id) => this.runs.find((run) => run.processes.some((one) => one.id === id)) ?? [],
    );
    const inputs = job.placement === 'parent' ? given.map((run) => this.#completionOf(run, first)) : given;
    if (inputs.length > 0 && inputs.length === first.inputs.length) return purposeOfCycle(job, inputs);
    const repeated = earlier.find((run) => run.first.scheduledMs === scheduledMs && run.first.order === order);
    if (repeated !== undefined && first.cause === 'manual') return repeated;
    const request = this.#timeline
      .deeds(job, ['run', 'runOn', 'deliver', 'deliverAgain'])
      .find((deed) =>
        deed.type === 'deliver' || deed.type === 'deliverAgain'
          ? deed.order === order && deed.outcome !== 'skipped'
          : deed.atMs - 1 <= scheduledMs && scheduledMs <= deed.untilMs + 1,
      );
    if (request !== undefined && first.inputs.length === 0) return purposeOfRequest(job, request.atMs, order);
    if (order !== '') return purposeOfRequest(job, scheduledMs, order);
    const purpose = purposeOfDueTime(job, scheduledMs);
    return this.#timeline.parentsOf(job).length === 0 ? purpose : { ...purpose, inputs, work: `?${scheduledMs}` };
  }

  /** Each host of a child gets its own host's result. That can be from a run that a repair on another host has completed. */
  #completionOf(given: StartedRun, child: Process): StartedRun {
    if (must(given, 'success')) return given;
    const completes = (run: StartedRun): boolean =>
      run.job === given.job && run.work === given.work && run.first.startMs > given.first.startMs;
    const hasEnded = (run: StartedRun): boolean => may(run, 'success', 'idle') && run.fromMs <= child.startMs;
    return this.runs.find((run) => completes(run) && hasEnded(run)) ?? given;
  }

  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  #resultOf(job: Job, first: Process, processes: readonly Process[], isOnSomeNodes: boolean): Result {
    const timeline = this.#timeline;
    const isOnAll = isOnAllNodes(job);
    const last = lastAttempts(job, processes);
    const outcomes = new Set([outcomeOf(last)]);
    const presumed = presumedResultOf(timeline.history.scenario, first);
    const answeredMs = first.startMs + callMsOf(job.name);
    const isConfirmed = presumed === 'success' && outcomes.has(presumed);
    const endMs = isConfirmed ? answeredMs : Math.max(...processes.map((one) => one.endMs));
    // Until its report arrives, a failure has all effects of a success. `work-rules.ts` requires that it is listed.
    if (presumed === 'success') outcomes.add(presumed);

    // The run may have waited for a retry or for another node, and may have been cancelled meanwhile.
    const intervalMs = msOf(job.retry?.interval ?? '1s');
    const hasTimeLeft =
      hasLimit(job) ||
      Math.min(...last.map((one) => one.endMs)) + 0.9 * intervalMs <
        first.startMs + msOf(job.run_timeout ?? '1h') + 1_000;
    const mayRetry = hasTimeLeft && last.some((one) => mayBeRetried(job, one));
    const isRolloutOver = last.filter(hasFailed).length >= (job.rollout?.stop_after ?? agents.length);
    const lacksNode =
      isOnAll &&
      last.length < agents.length &&
      !isRolloutOver &&
      !(isOnSomeNodes && job.pool === undefined && job.max_executions === undefined);
    const retryMs = mayRetry ? intervalMs : 0;
    const overMs = endMs + retryMs + (hasLimit(job) && (mayRetry || lacksNode) ? LONGEST_WAIT_MS : 0);

    const mayHaveWaited = first.cause !== 'manual' || hasLimit(job) || job.concurrency !== undefined;
    const beganMs = mayHaveWaited ? Math.max(first.startMs - LONGEST_WAIT_MS, first.scheduledMs) : first.startMs;
    const calmMs = timeline.disturbedUntil(Math.min(beganMs, first.startMs), overMs);
    const isCutOff = timeline.isDisturbed(Math.min(beganMs, first.startMs), overMs, agentFaults);
    const isDisturbed = calmMs > 0;

    // A stop may have come too late for the process, or may have concerned a node on which it hadn't started.
    const isStoppable =
      job.concurrency === 'replace' || timeline.has(job, ['stop'], first.startMs, Math.max(overMs, calmMs));
    if (isStoppable && (isDisturbed || lacksNode || endsNearStop(timeline, job, last))) outcomes.add('none');
    // A deleted job has no results, and a disabled heartbeat ignores pings.
    if (timeline.has(job, job.heartbeat ? ['delete', 'disable'] : ['delete'], beganMs, Math.max(overMs, calmMs)))
      outcomes.add('none');
    // The URL of a deleted heartbeat refuses the last ping, so its run is lost.
    if (job.heartbeat && timeline.has(job, ['delete'], endMs, endMs)) outcomes.add('failure');
    // An attempt may have been lost before it started, and nodes stop limited jobs if they lose contact.
    const isLimited = hasLimit(job) || job.concurrency !== undefined;
    const mayLose = (isDisturbed && (isLimited || isOnAll)) || (isCutOff && job.on_lost !== undefined);
    if (mayLose || (lacksNode && hasLimit(job))) outcomes.add('failure');
    // A retry moves to another node if its own is away, or hasn't reported to a new leader yet.
    if ((isCutOff && job.on_lost !== undefined) || (isDisturbed && isOnAll && mayRetry))
      outcomes.add('success').add('idle');
    // A run whose application reports too late counts as lost until then.
    const givenUpMs = presumed !== undefined ? answeredMs : Math.min(...last.map((one) => givenUpAt(job, one)));
    // Retention, or the deletion of its job, may delete a lost attempt before its result arrives.
    const isUnheard = ({ node, startMs, endMs }: Process): boolean =>
      timeline.deeds(job, ['cutAgent'], startMs, endMs).some((cut) => cut.node === node);
    const mayBeDeleted = job.retention !== undefined || timeline.has(job, ['delete'], beganMs, Math.max(endMs, calmMs));
    if (mayBeDeleted && (givenUpMs < endMs || last.some(isUnheard))) outcomes.add('failure');
    return {
      outcomes: [...outcomes],
      mayBeLate: isDisturbed || givenUpMs < endMs,
      fromMs: isDisturbed ? first.startMs : Math.min(givenUpMs, endMs),
      untilMs: Math.max(overMs + SLACK_MS, calmMs),
    };
  }
}

export function endsNearStop(timeline: Timeline, job: Job, last: readonly Process[]): boolean {
  const parents = timeline.parentsOf(job).map(({ name }) => name);
  const stopsMs = [
    ...timeline
      .deeds(job, ['stop', 'deliver', 'deliverAgain', 'pause'])
      .flatMap(({ atMs, untilMs }) => [atMs, untilMs]),
    ...timeline.dueTimes(job),
    ...timeline.history.processes.flatMap((one) => (parents.includes(one.job) ? one.endMs : [])),
  ];
  return last.some(({ end, endMs }) => end !== 'stopped' && stopsMs.some((atMs) => Math.abs(endMs - atMs) < RACE_MS));
}

/** A stopped attempt says nothing, but it doesn't erase the failure of the attempt before it. */
export const hasFailed = ({ end, attempt }: Process): boolean =>
  end === 'failure' || end === 'timeout' || end === 'vanished' || (end === 'stopped' && attempt > 1);

function outcomeOf(lastAttempts: readonly Process[]): Outcome {
  if (lastAttempts.some(hasFailed)) return 'failure';
  if (lastAttempts.some(({ end }) => end === 'stopped')) return 'none';
  return lastAttempts.every(({ end }) => end === 'idle') ? 'idle' : 'success';
}

/** Returns the runs whose commands have started, in the order of their starts. */
export function readRuns(timeline: Timeline): readonly StartedRun[] {
  const byRun = new Map<string, [Process, ...Process[]]>();
  // The command of a heartbeat is recorded when its ping is confirmed, which can be after the start of a child.
  for (const process of timeline.history.processes.toSorted((a, b) => a.startMs - b.startMs)) {
    const known = byRun.get(process.run);
    if (known === undefined) byRun.set(process.run, [process]);
    else known.push(process);
  }
  const reader = new RunReader(timeline);
  for (const processes of byRun.values()) reader.add(processes[0], processes);
  return reader.runs;
}
