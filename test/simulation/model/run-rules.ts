import { type Job, msOf, parentsOf } from './scenario.ts';
import { dueTimes, may, mayWait, must, type Run, SLACK_MS, type Work } from './work.ts';

/** A contradiction between the model and Carillon. `rule` is the same for all contradictions of one kind. */
export interface Contradiction {
  readonly rule: string;
  readonly details: string;
}

const describe = ({ job, work, outcomes, fromMs }: Run): string =>
  `${job.name} for ${work} (${outcomes.join(' or ')} at ${Math.round(fromMs)})`;

/** Null if it depends on something that the model doesn't know. */
type Answer = boolean | null;

/**
 * Whether one of the failures is still open at this time. A failure counts whenever it ends. `ends` says whether a success
 * that comes later ends it.
 */
function isOpen(
  runs: readonly Run[],
  failures: readonly Run[],
  atMs: number,
  isCertain: (failure: Run) => boolean,
  ends: (success: Run, failure: Run) => boolean,
): Answer {
  const mayEnd = (failure: Run): boolean =>
    runs.some(
      (one) => may(one, 'success', 'idle') && one.fromMs <= atMs && one.untilMs >= failure.fromMs && ends(one, failure),
    );
  const hasEnded = (failure: Run): boolean =>
    runs.some(
      (one) =>
        must(one, 'success', 'idle') &&
        one.untilMs <= atMs &&
        (one === failure || (!one.isPart && one.fromMs > failure.untilMs && ends(one, failure))),
    );
  if (failures.some((one) => isCertain(one) && one.untilMs <= atMs && !mayEnd(one))) return true;
  return failures.every(
    (one) => one.fromMs > atMs + SLACK_MS || hasEnded(one) || (one.untilMs <= atMs && !may(one, 'failure', 'absent')),
  )
    ? false
    : null;
}

/** Whether a run on one node can complete a run that has failed: it must be one of the nodes on which that has failed. */
const mayComplete = (part: Run, failure: Run): boolean =>
  failure.mayBeLate ||
  failure.job.rollout !== undefined ||
  !failure.processes.some(({ node, end }) => node === part.processes[0]?.node && (end === 'success' || end === 'idle'));

/** A failure is ended by a success that repeats it, or that ends later and is for the same or a later time. */
export function isFailing(work: Work, job: Job, atMs: number): Answer {
  const runs = work.of(job).filter((run) => run.work !== '');
  const failures = runs.filter((run) => may(run, 'failure') || run.mayBeLate);
  const answer = isOpen(
    runs,
    failures,
    atMs,
    (run) => must(run, 'failure'),
    (success, failure) =>
      success.forMs >= failure.forMs &&
      (!success.isPart ||
        runs.some(
          (run) =>
            run.work === success.work && (may(run, 'failure', 'absent') || run.mayBeLate) && mayComplete(success, run),
        )),
  );
  return answer === false && mayFailUnseen(work, job, atMs) ? null : answer;
}

/** Whether a run may have been lost before its command started. The model only knows this for due times. */
export const mayFailUnseen = (work: Work, job: Job, atMs: number): boolean =>
  work.disturbedUntil(0, atMs, /Agent/) > 0 &&
  (dueTimes(job, 60_000).length < 2 || work.deeds(job, /run|backfill|pause/, 0, atMs).length > 0);

function* checkStates(work: Work): Generator<Contradiction> {
  for (const { atMs, jobs } of work.history.views)
    for (const [name, view] of jobs) {
      const job = work.job(name);
      const expected = isFailing(work, job, atMs);
      const details = `${name} at ${Math.round(atMs)}`;
      if (expected === null) continue;
      if (view.isFailing !== expected)
        yield { rule: expected ? 'a failing job is green' : 'a working job is red', details };
      const wasDisabled = job.disabled !== undefined || work.deeds(job, /disable/, atMs, atMs).length > 0;
      const hasProblem = view.problems.some((state) => /failed|lost/.test(state));
      if (expected && !hasProblem && !wasDisabled) yield { rule: 'a failing job has no problem', details };
      if (!expected && (hasProblem || view.isPausedByFailures)) yield { rule: 'a working job has a problem', details };
    }
}

/** A run that failed or was missed is listed until a run for the same thing succeeds. */
function* checkNotRepeated(work: Work): Generator<Contradiction> {
  for (const { atMs, jobs } of work.history.views)
    for (const [name, { notRepeatedMs }] of jobs) {
      const job = work.job(name);
      const runs = work.of(job).filter((run) => run.work !== '');
      const mayBeListed = new Set<number>();
      for (const first of runs.filter((run, at) => runs.findIndex((one) => one.work === run.work) === at)) {
        const own = runs.filter((run) => run.work === first.work);
        const failures = own.filter((run) => may(run, 'failure', 'absent') || run.mayBeLate);
        const expected = isOpen(
          own,
          failures,
          atMs,
          (run) => must(run, 'failure', 'absent'),
          (success, failure) => !success.isPart || mayComplete(success, failure),
        );
        // A late success is lost if retention has deleted its attempt.
        if (expected !== false || (job.retention !== undefined && own.some(({ mayBeLate }) => mayBeLate)))
          mayBeListed.add(first.listedMs).add(first.forMs);
        // A child that reacts to each run of its parent is listed under the time of the run that has failed.
        const times = [first.listedMs, first.forMs, ...own.map(({ processes: [one] }) => one?.scheduledMs)];
        if (expected === true && !notRepeatedMs.some((ms) => times.includes(ms)))
          yield { rule: "work that wasn't done is not listed", details: `${describe(first)} at ${Math.round(atMs)}` };
      }
      const isKnown = (ms: number): boolean =>
        runs.some(({ listedMs }) => listedMs === ms) &&
        parentsOf(job).length === 0 &&
        !(job.schedule?.endsWith('after the last run') && work.disturbedUntil(0, ms) > 0);
      for (const ms of notRepeatedMs.filter(
        (one) =>
          isKnown(one) &&
          !mayBeListed.has(one) &&
          !mayFailUnseen(work, job, atMs) &&
          work.deeds(job, /backfill/).length === 0,
      ))
        yield { rule: 'work that was done is listed', details: `${name} for ${ms} at ${Math.round(atMs)}` };
    }
}

/** Returns the runs of jobs with schedules from which a run follows. */
const rootsOf = (run: Run): readonly Run[] => (run.inputs.length === 0 ? [run] : run.inputs.flatMap(rootsOf));

/** Returns the jobs before this one, and the job itself. */
export const lineOf = (work: Work, job: Job): readonly Job[] => [
  job,
  ...parentsOf(job).flatMap((name) => lineOf(work, work.job(name))),
];

const isPoll = (job: Job): boolean => job.executor_config?.nothing_to_do_codes !== undefined;

/**
 * Returns a function that numbers the cycles of a job. Null unless all schedules before it have the same period, and
 * begin together.
 */
function cyclesOf(work: Work, job: Job): ((run: Run) => readonly number[]) | null {
  const line = lineOf(work, job);
  const roots = new Map(line.filter((one) => parentsOf(one).length === 0).map((one) => [one, dueTimes(one, 90_000)]));
  const periods = new Set([...roots.values()].map(([first = 0, second = 0]) => second - first));
  const [periodMs = 0] = periods;
  const isRegular = (one: Job): boolean =>
    (one.starts_at ?? one.disabled ?? one.after?.on ?? one.after?.when) === undefined &&
    work.deeds(one, /disable/).length === 0;
  if (periods.size > 1 || periodMs <= 0 || !line.every(isRegular)) return null;
  return (run) =>
    rootsOf(run).map((root) =>
      root.isRequested || !roots.has(root.job) ? Number.NaN : (root.forMs - (roots.get(root.job)?.[0] ?? 0)) / periodMs,
    );
}

function* checkInputs(work: Work, job: Job): Generator<Contradiction> {
  const runs = work.of(job).filter(({ processes: [first] }) => first?.cause === 'parent');
  const cycles = cyclesOf(work, job);
  const on = job.after?.on ?? 'success';
  const shiftOf = (run: Run): number | undefined => cycles?.(run).reduce((first, other) => first - other);
  for (const run of runs) {
    const details = describe(run);
    if (
      run.processes[0]?.inputs.includes('') &&
      !run.inputs.some(({ mayBeLate }) => mayBeLate) &&
      // Retention doesn't keep results for the run at the end of a pause.
      work.deeds(job, /pause/, 0, run.fromMs).length === 0 &&
      work.disturbedUntil(0, run.fromMs, /Agent/) === 0
    )
      yield { rule: 'a child lacks the result of a parent', details };
    if (run.inputs.some((input) => input.work === '')) yield { rule: 'a trial starts a child', details };
    if (on === 'success' && run.inputs.some((input) => !may(input, 'success') && !input.isPart))
      yield { rule: 'a child starts without a success', details };
    if (
      on === 'success' &&
      run.inputs.some(
        (part) =>
          part.isPart &&
          !work
            .of(part.job)
            .some((one) => one.work === part.work && may(one, 'failure', 'absent') && mayComplete(part, one)),
      )
    )
      yield { rule: 'a run on one node starts a child', details };
    const numbers = new Set(cycles?.(run).filter(Number.isInteger));
    // If a parent has missed the first cycle, all cycles have the distance of the first one that both took part in.
    const isShifted = runs.length > 2 && runs.every((other) => shiftOf(other) === shiftOf(run));
    if (numbers.size > 1 && !isShifted && !lineOf(work, job).slice(1).some(isPoll))
      yield { rule: 'a child combines two cycles', details };
    const isSame = (other: Run): boolean =>
      other.inputs.some((one) => run.inputs.some((input) => one.job === input.job && one.work === input.work));
    const backfills = lineOf(work, job).flatMap((one) => work.deeds(one, /backfill/)).length;
    if (lineOf(work, job).every((one) => one.after?.on === undefined) && runs.filter(isSame).length > 1 + backfills)
      yield { rule: 'a child runs twice for a cycle', details };
  }
}

/** A child runs once its parents have succeeded for the same cycle: on time, by a rerun, or by a late success. */
function* checkStarts(work: Work, job: Job): Generator<Contradiction> {
  const parents = parentsOf(job).map((name) => work.job(name));
  const { endMs } = work.history;
  const successes = (parent: Job): readonly Run[] =>
    work
      .of(parent)
      .filter((run) => run.work !== '' && !run.isPart && must(run, 'success') && run.untilMs < endMs - 15_000);
  const usesAny = (inputs: readonly Run[]): boolean =>
    work
      .of(job)
      .some(
        (run) =>
          run.inputs.some((one) => inputs.some((input) => one.job === input.job && one.work === input.work)) ||
          run.processes[0]?.inputs.includes(''),
      );
  const mustRun = (inputs: readonly Run[]): boolean => {
    const [fromMs, untilMs] = [
      Math.max(...inputs.map((one) => one.fromMs)),
      Math.max(...inputs.map((one) => one.untilMs)),
    ];
    const isBacklogged = work.of(job).some(({ processes: [one] }) => one && one.startMs - one.scheduledMs > 60_000);
    const hasTime = !mayWait(job) || (untilMs < endMs - 60_000 && !isBacklogged);
    return hasTime && !work.maySkip(job, fromMs, untilMs) && work.disturbedUntil(fromMs, untilMs, /killAgent/) === 0;
  };
  const [first, second] = parents;
  if (first === undefined || job.after?.on === 'failure') return;
  if (second === undefined || job.after?.when === 'any') {
    for (const input of parents.flatMap(successes))
      if (mustRun([input]) && !usesAny([input]))
        yield {
          rule: input.mayBeLate ? 'a late success starts no child' : 'a success starts no child',
          details: `${job.name} after ${describe(input)}`,
        };
    return;
  }
  if (
    lineOf(work, job)
      .slice(1)
      .some((one) => work.deeds(one, /^(run|runOn|runByHook|plan|backfill)$/).length > 0)
  )
    return;
  const cycles = cyclesOf(work, job);
  const withinMs = msOf(job.after?.within ?? '12h');
  for (const [one, other] of [
    [first, second],
    [second, first],
  ] as const)
    for (const input of successes(one)) {
      const isInTime = (partner: Run): boolean =>
        Math.max(partner.untilMs - input.fromMs, input.untilMs - partner.fromMs) < withinMs;
      const isRepair = (run: Run): boolean =>
        rootsOf(run).some(({ processes: [process] }) => process?.cause === 'manual');
      const partner = successes(other).find(
        (run) =>
          cycles !== null && cycles(run)[0] === cycles(input)[0] && (isInTime(run) || isRepair(run) || isRepair(input)),
      );
      if (partner !== undefined && mustRun([input, partner]) && !usesAny([input, partner]))
        yield {
          rule: 'a complete cycle starts no child',
          details: `${job.name} after ${describe(input)} and ${describe(partner)}`,
        };
      // The result of a poll waits for the other parent, unless a later real result replaces it.
      const isOwn = (run: Run): boolean => run.processes[0]?.cause === 'schedule';
      const next =
        isPoll(one) && isOwn(input) && !isPoll(other)
          ? successes(other).find((run) => isOwn(run) && run.forMs > input.untilMs && isInTime(run))
          : undefined;
      const isEmptyPoll = (run: Run): boolean =>
        must(run, 'idle') && run.untilMs - input.fromMs < withinMs && run.untilMs < endMs - 15_000;
      const poll = next && work.of(one).find((run) => run.forMs > next.forMs && isEmptyPoll(run));
      if (next === undefined || poll === undefined) continue;
      const later = work
        .of(one)
        .filter((run) => run.fromMs >= input.fromMs && run.fromMs <= poll.untilMs && may(run, 'success'));
      if (mustRun([input, next]) && !usesAny(later))
        yield {
          rule: 'an empty poll erases a result',
          details: `${job.name} after ${describe(input)} and ${describe(next)}`,
        };
    }
}

/** In the end, one rerun of everything that is listed does all missing work, unless a rule or a user prevents a run. */
function* checkRepair(work: Work): Generator<Contradiction> {
  const { views, repairMs, processes } = work.history;
  const isBusy = processes.some(({ cause, endMs }) => cause === 'manual' && endMs > work.history.endMs - 15_000);
  for (const [name, { notRepeatedMs }] of isBusy ? [] : (views.at(-1)?.jobs ?? [])) {
    const line = lineOf(work, work.job(name));
    const isFree = line.every(
      (job) => !work.maySkip(job, repairMs) && !mayWait(job) && (job.after?.within ?? job.heartbeat) === undefined,
    );
    const left = notRepeatedMs.filter((ms) => ms < repairMs - 10_000);
    if (isFree && left.length > 0) yield { rule: 'a rerun of everything leaves work', details: `${name} for ${left}` };
  }
}

export function* checkRuns(work: Work): Generator<Contradiction> {
  yield* checkRepair(work);
  yield* checkStates(work);
  yield* checkNotRepeated(work);
  for (const job of work.history.scenario.jobs) {
    yield* checkInputs(work, job);
    yield* checkStarts(work, job);
  }
}
