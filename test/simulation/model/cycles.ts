import type { Books, Entry } from './books.ts';
import { mayBeAbandoned } from './health-rules.ts';
import { maySettle } from './list-rules.ts';
import { mayBeSkippedByUser } from './reasons.ts';
import { followsPause, type Request } from './requests.ts';
import {
  followsUser,
  isUnidentified,
  may,
  must,
  type Outcome,
  originsOf,
  purposeOfCycle,
  type Run,
  type StartedRun,
} from './runs.ts';
import { isOnAllNodes, isPoll, type Job, msOf, parentsOf } from './scenario.ts';

/* Derives from the fates of its parents' requests in which cycles a child has to run, and in which it is blocked. */

const requiredOutcomes: Readonly<Record<string, readonly Outcome[]>> = {
  success: ['success'],
  failure: ['failure'],
  end: ['success', 'failure', 'none'],
};

export const awaitsAll = (job: Job): boolean => parentsOf(job).length > 1 && job.after?.when !== 'any';

export const followsSuccess = (job: Job): boolean => (job.after?.on ?? 'success') === 'success';

function cycleOf(books: Books, job: Job, inputs: readonly Run[], isCertain: boolean): Request {
  const fromMs = Math.max(...inputs.map((one) => one.fromMs));
  const untilMs = Math.max(...inputs.map((one) => one.untilMs));
  // If a parent is repeated while the job waits for the other one, either result may count.
  const isInput = (run: Run): boolean =>
    inputs.some(
      (input) => input === run || (isCertain && awaitsAll(job) && input.job === run.job && input.work === run.work),
    );
  const fits = (run: StartedRun): boolean =>
    run.inputs.length === inputs.length &&
    run.inputs.every(isInput) &&
    (run.first.cause === 'parent' || followsPause(books, run, fromMs));
  return { origin: 'cycle', purpose: purposeOfCycle(job, inputs), fromMs, untilMs, isCertain, fits };
}

const blockedCycleOf = (books: Books, job: Job, inputs: readonly Run[], isCertain: boolean): Request => ({
  ...cycleOf(books, job, inputs, isCertain),
  origin: 'blocked',
  fits: () => false,
});

/** Whether the parent's work has certainly failed, or wasn't done. */
const isObstacle = ({ run }: Entry): boolean => must(run, 'failure', 'absent') && !run.isPart;

/** A step of a chain that a person has stopped is not done. */
const mayBeUndone = ({ timeline }: Books, run: Run): boolean =>
  may(run, 'failure', 'absent') ||
  run.mayBeLate ||
  (may(run, 'none') && timeline.has(run.job, ['stop'], run.processes[0]?.startMs ?? run.fromMs, run.untilMs));

/** Whether the work of a repetition may have been done, settled or dismissed while it was under way. */
function mayBeRedundant(books: Books, { request, run }: Entry): boolean {
  const isMeanwhile = (other: Run): boolean =>
    other !== run && may(other, 'success', 'idle') && other.untilMs >= request.fromMs && other.fromMs <= run.untilMs;
  const isRepetition =
    request.origin === 'step' || run.processes[0]?.cause === 'manual' || run.inputs.some(followsUser);
  const isFirst = !books.of(run.job).some((other) => other.work === run.work && other.fromMs < run.fromMs);
  const isSettled = books.of(run.job).some((other) => isMeanwhile(other) && maySettle(other, run));
  // A run that has counted as lost can be settled before its success arrives.
  if (run.mayBeLate && (isSettled || books.timeline.has(run.job, ['dismiss'], run.fromMs, run.untilMs))) return true;
  return (
    isRepetition &&
    !isFirst &&
    (isSettled ||
      books.timeline.has(run.job, ['dismiss'], request.fromMs, run.untilMs) ||
      (run.job.latest_only === true && request.origin !== 'step'))
  );
}

/** For a child that doesn't wait for other parents. */
function cyclesAfterEachRun(books: Books, job: Job, parent: Job): readonly Request[] {
  const required = requiredOutcomes[job.after?.on ?? 'success'] ?? [];
  const entries = books.entriesOf(parent).filter(({ run }) => run.work !== '');
  const unclaimed = books.of(parent).filter((run) => entries.every((entry) => entry.run !== run));
  const known = entries.flatMap((entry) => {
    const { run, request } = entry;
    const others = entries.map((one) => one.run).filter((one) => one !== run && one.work === run.work);
    // A run on some nodes, or a repetition of work that may be done, needn't start a child.
    const isWhole =
      !run.isPart &&
      !others.some((one) => (one.isPart || one.mayBeLate) && one.fromMs <= run.untilMs) &&
      !mayBeRedundant(books, entry);
    const hasRun = run.processes.length > 0;
    const cycles: Request[] = [];
    const mayEnd = hasRun
      ? may(run, ...required) || run.mayBeLate
      : required.includes('failure') && may(run, 'failure');
    if (mayEnd) {
      // The pings of a disabled heartbeat are no run, so they have no end either.
      const mayBeIgnored = parent.heartbeat !== undefined && may(run, 'none');
      const isCertain =
        must(run, ...required) && isWhole && !mayBeIgnored && (hasRun || (must(run, 'failure') && request.isCertain));
      // A rerun only repeats the parts that have failed, and another failure of these isn't passed on.
      const mayBeUntold = run.mayBeLate || (isOnAllNodes(parent) && others.some((one) => one.fromMs < run.fromMs));
      cycles.push(cycleOf(books, job, [run], isCertain && (followsSuccess(job) || !mayBeUntold)));
    }
    const mayBlock = followsSuccess(job) ? mayBeUndone(books, run) : may(run, 'absent');
    if (mayBlock && parentsOf(job).length === 1 && job.after?.on !== 'failure') {
      const isFirst = !others.some((one) => one.fromMs <= run.untilMs);
      cycles.push(
        blockedCycleOf(
          books,
          job,
          [run],
          isObstacle(entry) && !mayBeAbandoned(books, run) && isFirst && (followsSuccess(job) || must(run, 'absent')),
        ),
      );
    }
    return cycles;
  });
  // The model doesn't know the requests of all runs with several parents.
  return [...known, ...unclaimed.map((run) => cycleOf(books, job, [run], false))];
}

/** Returns the cycle of a parent's run. Undefined if it may belong to any. */
type CycleFinder = (run: Run) => string | undefined;

/** Undefined unless all runs before the job follow from one job, or from schedules with the same period that begin together. */
export function cycleFinderOf(books: Books, job: Job): CycleFinder | undefined {
  const { timeline } = books;
  const line = timeline.lineOf(job);
  if (job.after?.on === 'failure' || !line.slice(1).every((one) => followsSuccess(one) && one.after?.when !== 'any'))
    return undefined;
  const roots = timeline.rootsOf(job);
  if (roots.length === 1)
    return (run) => {
      const works = new Set(originsOf(run).map((origin) => (origin.job === roots[0] ? origin.work : undefined)));
      return works.size === 1 && !isUnidentified(run) ? [...works][0] : undefined;
    };

  return findCycleByTime(books, job) ?? findCycleByAncestor(books, job);
}

/** Returns a run, and all runs from which it follows. */
const ancestryOf = (run: Run): readonly Run[] => [run, ...run.inputs.flatMap(ancestryOf)];

/** If the parents have a common ancestor, or one runs after the other, the cycle is the run of that earlier job. */
function findCycleByAncestor({ timeline }: Books, job: Job): CycleFinder | undefined {
  const lines = timeline.parentsOf(job).map((parent) => timeline.lineOf(parent));
  const ancestor = timeline.jobs.findLast((one) => lines.every((line) => line.includes(one)));
  if (ancestor === undefined) return undefined;
  return (run) => (isUnidentified(run) ? undefined : ancestryOf(run).find((one) => one.job === ancestor)?.work);
}

function findCycleByTime(books: Books, job: Job): CycleFinder | undefined {
  const { timeline } = books;
  const [line, roots] = [timeline.lineOf(job), timeline.rootsOf(job)];
  const dueTimes = roots.map((root) => timeline.dueTimes(root));
  const periods = new Set(dueTimes.map(([first = 0, second = 0]) => second - first));
  const [periodMs = 0] = periods;
  const isSteady = (one: Job): boolean =>
    (one.starts_at ?? one.disabled ?? one.calendars) === undefined &&
    !timeline.has(one, ['delete']) &&
    timeline.deeds(one, ['edit']).every(({ schedule }) => schedule === undefined);
  if (periods.size > 1 || periodMs <= 0 || !line.every(isSteady)) return undefined;
  // A poll contributes its latest result, whatever its due time is.
  if (line.slice(1).some(isPoll)) return undefined;
  // The first parent leads in a tie. The other one contributes its closest due time, or the earlier in a tie.
  const [leader = job] = timeline.parentsOf(job).flatMap((parent) => timeline.rootsOf(parent));
  const [leadingMs = 0] = timeline.dueTimes(leader);
  const offsetMsOf = ({ name }: Job): number => msOf(job.after?.offsets?.[name] ?? '0s');
  const numberOf = (origin: Run): number => {
    const [firstMs = 0] = timeline.dueTimes(origin.job);
    const offsetMs = offsetMsOf(origin.job) - offsetMsOf(leader);
    const shift = Math.floor((firstMs - offsetMs - leadingMs) / periodMs + 0.5);
    return origin.isRequested ? Number.NaN : (origin.forMs - firstMs) / periodMs + shift;
  };
  return (run) => {
    const numbers = new Set(originsOf(run).map(numberOf));
    const [number] = numbers;
    return numbers.size === 1 && Number.isInteger(number) && !isUnidentified(run) ? String(number) : undefined;
  };
}

/** For a child that waits for both parents. `entries`: the requests of each parent in one cycle. */
function joinedCycles(
  books: Books,
  job: Job,
  entries: readonly (readonly Entry[])[],
  isClear: boolean,
): readonly Request[] {
  const withinMs = msOf(job.after?.within ?? '12h');
  const firsts = entries.flatMap((own) => own.slice(0, 1));
  const firstRuns = firsts.map(({ run }) => run);
  const required = requiredOutcomes[job.after?.on ?? 'success'] ?? [];
  const mayCount = (run: Run): boolean =>
    run.processes.length > 0 ? may(run, ...required) : required.includes('failure') && may(run, 'failure');
  const blocks = (entry: Entry): boolean =>
    isObstacle(entry) && !mayCount(entry.run) && !mayBeAbandoned(books, entry.run);
  const successes = entries.flatMap((own) => own.find(({ run }) => mayCount(run))?.run ?? []);
  const cycles: Request[] = [];
  if (firsts.length < entries.length) return cycles;
  const isRepair = (run: Run): boolean =>
    originsOf(run).some((one) => !one.isRequested && one.processes[0]?.cause === 'manual');
  const apartMs = (runs: readonly Run[], later: 'fromMs' | 'untilMs', earlier: 'fromMs' | 'untilMs'): number =>
    Math.max(...runs.map((run) => run[later])) - Math.min(...runs.map((run) => run[earlier]));
  if (successes.length === entries.length) {
    const areCertain =
      isClear &&
      successes.every((run) => must(run, ...required) && !run.isPart && run.processes.length > 0) &&
      !entries.flat().some((entry) => mayBeRedundant(books, entry));
    const isInTime = apartMs(successes, 'untilMs', 'fromMs') < withinMs;
    const isTooLate = apartMs(successes, 'fromMs', 'untilMs') > withinMs;
    const areFirst = successes.every((run) => firstRuns.includes(run) && !isRepair(run));
    const isRepaired = firsts.some(blocks) && successes.some(isRepair);
    if (!isTooLate || !areFirst) cycles.push(cycleOf(books, job, successes, areCertain && (isInTime || isRepaired)));
    if (!isInTime) cycles.push(blockedCycleOf(books, job, successes, areCertain && isTooLate && areFirst));
  }
  if (firstRuns.some((run) => mayBeUndone(books, run))) {
    const blockedMs = Math.max(...firstRuns.map(({ untilMs }) => untilMs));
    const isRepairedEarly = entries.some((own) => own.slice(1).some(({ run }) => run.fromMs <= blockedMs));
    const areDecided = firsts.every(
      (entry) => blocks(entry) || (entry.run.processes.length > 0 && must(entry.run, 'success')),
    );
    cycles.push(
      blockedCycleOf(books, job, firstRuns, isClear && areDecided && firsts.some(blocks) && !isRepairedEarly),
    );
  }
  return cycles;
}

/**
 * If one parent is due far more often than the other, the manual leaves open which of its results the job gets. But if all of
 * them succeed around a due time of the rare parent, the job has to run with that parent's result.
 */
function cyclesOfRareParent(books: Books, job: Job): readonly Request[] {
  const { timeline } = books;
  const periodOf = (parent: Job): number => {
    const [root, other] = timeline.rootsOf(parent);
    const [first = 0, second = Number.NaN] = root === undefined || other !== undefined ? [] : timeline.dueTimes(root);
    return second - first;
  };
  const [frequent, rare] = timeline.parentsOf(job).toSorted((a, b) => periodOf(a) - periodOf(b));
  const isPlain = (one: Job): boolean =>
    followsSuccess(one) &&
    one.after?.when !== 'any' &&
    (one === job || !isPoll(one)) &&
    !timeline.has(one, ['edit', 'delete']);
  if (frequent === undefined || rare === undefined || !(2 * periodOf(frequent) <= periodOf(rare))) return [];
  if (!timeline.lineOf(job).every(isPlain)) return [];
  const all = [...books.of(frequent), ...books.of(rare)];
  const isPrompt = (run: Run): boolean => must(run, 'success') && !followsUser(run) && run.untilMs < run.forMs + 3_500;
  return books
    .of(rare)
    .filter((run) => isPrompt(run) && !run.isRequested)
    .flatMap((result) => {
      const near = books.of(frequent).filter(({ forMs }) => Math.abs(forMs - result.forMs) <= periodOf(frequent));
      const hasStrays = all.some(
        (run) =>
          (run.isRequested || run.isPart) &&
          mayInterfere(books, job, run, result.forMs - periodOf(frequent), result.untilMs + 10_000),
      );
      if (near.length < 2 || !near.every(isPrompt) || hasStrays || job.after?.within === '9s') return [];
      const cycle = cycleOf(books, job, [result], true);
      const fits = (run: StartedRun): boolean =>
        run.inputs.includes(result) && (run.first.cause === 'parent' || followsPause(books, run, result.fromMs));
      const untilMs = Math.max(result.untilMs, ...near.map((run) => run.untilMs));
      return { ...cycle, purpose: { ...cycle.purpose, work: `?${cycle.purpose.work}` }, untilMs, fits };
    });
}

/** Whether a result without a due time may be used in this period. It waits for the other parent until its own job has another one. */
function mayInterfere(books: Books, job: Job, stray: Run, fromMs: number, untilMs: number): boolean {
  const isUsedUp = books.started.some(
    (run) => run.job === job && run.inputs.includes(stray) && run.first.startMs < fromMs,
  );
  const cannotWait = followsSuccess(job) && !may(stray, 'success') && stray.untilMs < fromMs;
  if (isUsedUp || cannotWait) return false;
  const isOutdated = books
    .of(stray.job)
    .some((run) => must(run, 'success') && run.forMs > stray.untilMs && run.untilMs < fromMs);
  // The job waits for it from its start.
  return (stray.processes[0]?.startMs ?? stray.fromMs) < untilMs && !isOutdated;
}

/** If no ping was expected at a due time, the run of a heartbeat has the time of its ping. */
export const lacksDueTime = ({ timeline }: Books, run: Run): boolean =>
  originsOf(run).some(
    ({ job, forMs }) =>
      job.heartbeat !== undefined &&
      (timeline.has(job, ['pause', 'disable'], forMs, forMs) || mayBeSkippedByUser(timeline, job, forMs)),
  );

function cyclesOfJoin(books: Books, job: Job): readonly Request[] {
  const { timeline } = books;
  const findCycle = cycleFinderOf(books, job);
  const ofParents = timeline
    .parentsOf(job)
    .map((parent) => books.entriesOf(parent).filter(({ run }) => run.work !== ''));
  const all = ofParents.flat().map(({ run }) => run);
  // A run on one node only reaches the children if it completes another run.
  const mayComplete = (part: Run): boolean =>
    all.some((run) => run.job === part.job && run.work === part.work && !must(run, 'success'));
  const strays = all.filter(
    (run) => findCycle?.(run) === undefined || lacksDueTime(books, run) || (run.isPart && mayComplete(run)),
  );
  const derived = [...new Set(all.flatMap((run) => findCycle?.(run) ?? []))].flatMap((cycle) => {
    const entries = ofParents.map((own) => own.filter(({ run }) => findCycle?.(run) === cycle));
    const runs = entries.flat().map(({ run }) => run);
    const [fromMs, untilMs] = [Math.min(...runs.map((run) => run.fromMs)), Math.max(...runs.map((run) => run.untilMs))];
    const isClear =
      !strays.some((run) => mayInterfere(books, job, run, fromMs, untilMs)) &&
      !timeline.has(job, ['delete', 'dismiss'], fromMs, untilMs);
    return joinedCycles(books, job, entries, isClear);
  });
  if (findCycle === undefined) derived.push(...cyclesOfRareParent(books, job));
  // Where the manual leaves the cycles open, each combination of results may start the job once.
  const chosen: Request[] = [];
  const unused = new Set(derived);
  const runs = books.started.filter((run) => run.job === job && run.inputs.length > 1);
  for (const [at, run] of runs.entries()) {
    const expected = [...unused].find(({ fits }) => fits(run));
    const cycle = cycleOf(books, job, run.inputs, false);
    if (expected !== undefined) unused.delete(expected);
    else if (cycle.fits(run) && !runs.slice(0, at).some(cycle.fits)) chosen.push(cycle);
  }
  return [...derived, ...chosen];
}

export const cyclesOf = (books: Books, job: Job): readonly Request[] =>
  awaitsAll(job)
    ? cyclesOfJoin(books, job)
    : books.timeline.parentsOf(job).flatMap((parent) => cyclesAfterEachRun(books, job, parent));
