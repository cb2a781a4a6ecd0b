import type { Deed, History, Process } from './history.ts';
import { CREATED_S, type Job, msOf, parentsOf } from './scenario.ts';

/** `none`: the run says nothing about its job, for example because it was stopped. `absent`: it didn't start. */
export type Outcome = 'success' | 'idle' | 'failure' | 'none' | 'absent';

/**
 * A run, or a due time without one. The model doesn't know exactly when Carillon learns of a result, and during a fault
 * not even which result it records. So it only requires what is true for all possible outcomes and times.
 */
export interface Run {
  readonly job: Job;
  /** Empty for a due time without a run. */
  readonly processes: readonly Process[];
  /** What it is for. Runs that repeat each other have the same text. Empty for trials. */
  readonly work: string;
  /** The time that it is for. */
  readonly forMs: number;
  /** The time under which the API lists it. */
  readonly listedMs: number;
  readonly outcomes: readonly Outcome[];
  /** Whether it may have counted as lost before its real result arrived. */
  readonly mayBeLate: boolean;
  /** Carillon learns of the result between these times. */
  readonly fromMs: number;
  readonly untilMs: number;
  /** Whether it only ran on some nodes of a job that runs on several. */
  readonly isPart: boolean;
  /** The runs of its parents. */
  readonly inputs: readonly Run[];
  /** Whether it follows from a request for this very run, and not from a due time. */
  readonly isRequested: boolean;
}

export const may = (run: Run, ...outcomes: readonly Outcome[]): boolean =>
  run.outcomes.some((one) => outcomes.includes(one));
export const must = (run: Run, ...outcomes: readonly Outcome[]): boolean =>
  run.outcomes.every((one) => outcomes.includes(one));

/** Time for messages and commits. */
export const SLACK_MS = 1_000;
/** After a fault, elections and expired leases can take this long. */
const RECOVERY_MS = 28_000;

/** Returns the due times of a job whose schedule determines them. */
export function dueTimes({ schedule = '' }: Job, endMs: number): readonly number[] {
  const [, offset, step] = /^(\d+)\/(\d+) /.exec(schedule) ?? /^@every ()(\d+)s$/.exec(schedule) ?? [];
  if (step === undefined) return /^@(at|after) /.test(schedule) ? [40_000] : [];
  const firstS = offset === '' ? CREATED_S : Number(offset);
  const all = Array.from({ length: endMs / 1_000 }, (_, at) => (firstS + at * Number(step)) * 1_000);
  return all.filter((atMs) => atMs > CREATED_S * 1_000 && atMs < endMs);
}

const workOf = (inputs: readonly Run[]): string => inputs.map(({ job, work }) => `${job.name}(${work})`).join('+');

const isFault = ({ type }: Deed): boolean => /^(kill|cut)/.test(type);

/** Whether runs of the job can wait for capacity or for each other. */
export const mayWait = (job: Job): boolean =>
  [job.pool, job.max_executions, job.rollout].some((key) => key !== undefined) ||
  (job.concurrency ?? 'forbid') !== 'forbid';

/** Derives what each run was for, and how it has ended, from the commands that ran and from the actions of users. */
export class Work {
  readonly history: History;
  readonly runs: Run[] = [];

  constructor(history: History) {
    this.history = history;
    const byRun = new Map<string, Process[]>();
    for (const process of history.processes) byRun.set(process.run, [...(byRun.get(process.run) ?? []), process]);
    for (const processes of byRun.values()) this.runs.push(this.#runOf(processes));
    for (const job of history.scenario.jobs) this.runs.push(...this.#absences(job));
  }

  job(name: string): Job {
    return this.history.scenario.jobs.find((job) => job.name === name) as Job;
  }

  of({ name }: Job): readonly Run[] {
    return this.runs.filter(({ job }) => job.name === name);
  }

  /** Returns the actions of these types that concern the job between two times. */
  deeds(job: Job, types: RegExp, fromMs = 0, untilMs = this.history.endMs): readonly Deed[] {
    return this.history.deeds.filter(
      (deed) =>
        types.test(deed.type) &&
        (('job' in deed && deed.job) || job.name) === job.name &&
        deed.atMs <= untilMs + SLACK_MS &&
        deed.untilMs >= fromMs - SLACK_MS,
    );
  }

  /** Returns when the faults that affect this period are over. 0 if there are none. */
  disturbedUntil(fromMs: number, untilMs: number, types = /./): number {
    let overMs = 0;
    for (const deed of this.history.deeds.filter((one) => isFault(one) && types.test(one.type)))
      if (deed.atMs <= Math.max(untilMs, overMs) + SLACK_MS && deed.untilMs + RECOVERY_MS >= fromMs)
        overMs = Math.max(overMs, deed.untilMs + RECOVERY_MS);
    return overMs;
  }

  /** Whether a rule of the job, or a user, may have prevented a run at this time on purpose. */
  maySkip(job: Job, atMs: number, untilMs = atMs): boolean {
    const keys = [
      job.disabled,
      job.starts_at,
      job.expires_at,
      job.ephemeral,
      job.pause_after_failures,
      job.concurrency,
    ];
    const lateMs = Math.max(untilMs + (mayWait(job) ? 60_000 : 0), this.disturbedUntil(atMs, untilMs));
    return keys.some((key) => key !== undefined) || this.deeds(job, /pause|disable/, atMs, lateMs).length > 0;
  }

  #runOf(processes: readonly Process[]): Run {
    const [first] = processes as [Process];
    const job = this.job(first.job);
    const earlier = this.of(job).filter(({ work }) => work !== '');
    const inputs = first.inputs.flatMap(
      (id) => this.runs.find((run) => run.processes.some((one) => one.id === id)) ?? [],
    );
    const request = this.history.deeds.find(({ run }) => run === first.run);
    // If the latest run has only had this node, a run on it is the whole work.
    const isOnlyNode = (earlier.findLast((run) => !run.isPart)?.processes ?? []).every(
      ({ node, scheduledMs }) => node === first.node && scheduledMs !== first.scheduledMs,
    );
    const isPart = request?.type === 'runOn' && job.tags.kind === 'agent' && !(isOnlyNode && earlier.length > 0);
    const repeated = isPart
      ? earlier.findLast((run) => !run.isPart)
      : earlier.find(({ processes: [one], work }) =>
          inputs.length > 0
            ? work === workOf(inputs)
            : first.cause === 'manual' && one?.scheduledMs === first.scheduledMs && one.order === first.order,
        );
    const isRequested =
      inputs.length > 0
        ? inputs.every((one) => one.isRequested)
        : first.order !== '' || first.scheduledMs % 1_000 !== 0;
    const dated = inputs.filter((one) => one.isRequested === isRequested);
    const purpose = repeated ?? {
      isRequested,
      forMs: Math.min(...(inputs.length > 0 ? dated.map(({ forMs }) => forMs) : [first.scheduledMs])),
      work: inputs.length > 0 ? workOf(inputs) : `${first.scheduledMs}${first.order}`,
    };
    return {
      ...{ job, processes, inputs, isPart, listedMs: repeated?.listedMs ?? first.scheduledMs },
      ...{ isRequested: purpose.isRequested, forMs: purpose.forMs, work: first.isTrial ? '' : purpose.work },
      ...this.#result(job, processes),
    };
  }

  #result(job: Job, processes: readonly Process[]): Pick<Run, 'outcomes' | 'mayBeLate' | 'fromMs' | 'untilMs'> {
    const [first] = processes as [Process];
    const isOnAll = job.tags.kind === 'agent';
    const last = processes.filter(
      (one) => !processes.some((other) => other.attempt > one.attempt && (!isOnAll || other.node === one.node)),
    );
    const endMs = Math.max(...processes.map((one) => one.endMs));
    // A stopped attempt says nothing, but it doesn't erase the failure of the attempt before it.
    const hasFailed = ({ end, attempt }: Process): boolean =>
      end === 'failure' || end === 'vanished' || (end === 'stopped' && attempt > 1);
    const outcomes = new Set<Outcome>([
      last.some(hasFailed)
        ? 'failure'
        : last.some(({ end }) => end === 'stopped')
          ? 'none'
          : last.every(({ end }) => end === 'idle')
            ? 'idle'
            : 'success',
    ]);
    const mayRetry = last.some((one) => one.end !== 'success' && one.attempt <= (job.retries ?? 0));
    // A run that replaces another one only waits until that has stopped.
    const queueMs = mayWait({ ...job, concurrency: job.concurrency === 'queue' ? 'queue' : 'forbid' }) ? 60_000 : 3_000;
    const waitMs =
      (mayRetry ? msOf(job.retry?.interval ?? '1s') : 0) + (mayWait(job) && (mayRetry || isOnAll) ? queueMs : 0);
    const beganMs =
      first.cause === 'manual' && !mayWait(job)
        ? first.startMs
        : Math.max(first.startMs - 60_000, Math.min(first.scheduledMs, first.startMs));
    const overMs = this.disturbedUntil(beganMs, endMs + waitMs);
    const isStoppable =
      job.concurrency === 'replace' ||
      this.deeds(job, /stop/, first.startMs, Math.max(endMs + waitMs, overMs)).length > 0;
    // The stop may have come too late for the process, or may have concerned a node on which it hadn't started.
    if (isStoppable && (overMs > 0 || isOnAll || !outcomes.has('failure') || this.#endsNearStop(job, last)))
      outcomes.add('none');
    const isCutOff = this.disturbedUntil(beganMs, endMs + waitMs, /Agent/) > 0;
    const isLimited = mayWait(job) || job.concurrency !== undefined;
    // An attempt may have been lost before it started, and nodes stop limited jobs if they lose contact.
    const mayLose = isCutOff ? isOnAll || isLimited || job.on_lost !== undefined : overMs > 0 && (isLimited || isOnAll);
    if (mayLose || (isOnAll && mayWait(job) && this.deeds(job, /disable/).length > 0)) outcomes.add('failure');
    // A retry moves to another node if its own is away, or hasn't reported to a new leader yet.
    if ((isCutOff && job.on_lost !== undefined) || (overMs > 0 && isOnAll && mayRetry))
      outcomes.add('success').add('idle');
    const fromMs = overMs > 0 ? Math.min(endMs, first.startMs) : endMs;
    return {
      outcomes: [...outcomes],
      mayBeLate: overMs > 0,
      fromMs,
      untilMs: Math.max(endMs + waitMs + SLACK_MS, overMs),
    };
  }

  #endsNearStop(job: Job, last: readonly Process[]): boolean {
    const others = this.history.processes.filter((one) => one.job === job.name).map(({ scheduledMs }) => scheduledMs);
    const stopsMs = [
      ...this.deeds(job, /stop/).map(({ atMs }) => atMs),
      ...others,
      ...dueTimes(job, this.history.endMs),
    ];
    return parentsOf(job).length > 0 || last.some(({ endMs }) => stopsMs.some((atMs) => Math.abs(endMs - atMs) < 100));
  }

  /** Returns the due times and planned runs for which no command has started when they were due. */
  #absences(job: Job): readonly Run[] {
    const plans = this.deeds(job, /plan/).map((deed) => ({
      forMs: (Math.ceil(deed.atS) + ('forS' in deed ? deed.forS : 0)) * 1_000,
      order: `o${deed.atS}`,
    }));
    const due = dueTimes(job, this.history.endMs).map((forMs) => ({ forMs, order: '' }));
    return [...due, ...plans].flatMap(({ forMs, order }): readonly Run[] => {
      const work = `${forMs}${order}`;
      const own = this.of(job).filter((run) => run.work === work);
      const overMs = this.disturbedUntil(forMs, forMs + (mayWait(job) ? 60_000 : job.heartbeat ? 5_000 : 0));
      const isFirst = ({ processes: [one] }: Run): boolean =>
        one?.cause === 'schedule' || (order !== '' && overMs === 0 && !this.maySkip(job, forMs));
      if (own.some(isFirst)) return [];
      const graceMs = msOf(job.heartbeat?.grace ?? '0s');
      const maySkip =
        this.maySkip(job, forMs, forMs + graceMs) ||
        (order !== '' && own.length > 0) ||
        forMs > this.history.endMs - 10_000;
      const outcomes: Outcome[] = [
        // A due time without a ping is a failure, unless Carillon may not have heard it.
        job.heartbeat !== undefined && overMs === 0 ? 'failure' : 'absent',
        ...(overMs > 0 ? (['failure'] as const) : []),
        ...(maySkip ? (['none'] as const) : []),
      ];
      const untilMs =
        Math.max(forMs + graceMs + (mayWait(job) ? 120_000 : SLACK_MS), overMs) + (overMs > 0 ? 60_000 : 0);
      const times = { forMs, listedMs: forMs, fromMs: forMs + (overMs > 0 ? 0 : graceMs), untilMs };
      return [
        {
          job,
          processes: [],
          inputs: [],
          work,
          ...times,
          outcomes,
          mayBeLate: false,
          isPart: false,
          isRequested: order !== '',
        },
      ];
    });
  }
}
