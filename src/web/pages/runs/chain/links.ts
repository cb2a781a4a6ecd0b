import type { ListedJob } from '../../../../../dist/api-types.d.ts';
import { awaitedBy, parentsOf } from '../../../format/after.ts';
import { isUnwell, jobState } from '../../../format/job-state.ts';
import type { StateName } from '../../../format/states.ts';
import { reachable } from './layout.ts';

export interface GraphJob {
  readonly job: ListedJob;
  readonly name: string;
  readonly parents: readonly string[];
  readonly children: readonly string[];
  readonly state: StateName;
  /** The failed job that prevents this job from running. Null if there is none. */
  readonly heldBy: string | null;
  readonly expected: Expected | null;
}

interface Expected {
  readonly beginsMs: number;
  readonly endsMs: number;
}

type Jobs = ReadonlyMap<string, ListedJob>;

export function linked(jobs: Jobs, nowMs = Date.now()): ReadonlyMap<string, GraphJob> {
  const parents = new Map([...jobs].map(([name, job]) => [name, parentsOf(job).filter((parent) => jobs.has(parent))]));
  const stateOf = (job: ListedJob): StateName => {
    if (runningIn(job) !== undefined) return 'running';
    return awaitedBy(job).length > 0 ? 'waiting' : jobState(job);
  };
  const states = new Map([...jobs].map(([name, job]) => [name, stateOf(job)]));
  /** Returns the parents that must succeed before a job runs. Empty for a job that runs after a failure. */
  const neededBy = (name: string): readonly string[] =>
    jobs.get(name)?.after?.on === 'failure' ? [] : (parents.get(name) ?? []);
  const holders = holdersOf(jobs, neededBy, (name) => isUnwell(states.get(name) ?? 'fresh'));
  for (const [name, state] of states) {
    // If a job directly or indirectly runs after a running job, its state is shown as waiting.
    const isNext = state !== 'running' && [...reachable(name, neededBy)].some((one) => states.get(one) === 'running');
    if (isNext) states.set(name, 'waiting');
  }
  const children = (name: string, { dependent_jobs: followers }: ListedJob): readonly string[] =>
    (followers ?? []).filter((child) => parents.get(child)?.includes(name) === true);
  const all = [...jobs].map(([name, job]) => ({
    job,
    name,
    parents: parents.get(name) ?? [],
    children: children(name, job),
    state: states.get(name) ?? 'fresh',
    heldBy: holders(name),
  }));
  const times = expectedTimes(new Map(all.map((one) => [one.name, one])), nowMs);
  return new Map(all.map((one) => [one.name, { ...one, expected: times(one.name) }]));
}

const runningIn = ({ runs = [] }: ListedJob) => runs.find(({ state }) => state === 'running');

/**
 * Returns a function that calls `answer` once for each name and caches the result. If there is a cycle, recursive calls
 * return `meanwhile`, which prevents endless recursion.
 */
function once<Answer>(answer: (name: string) => Answer, meanwhile: Answer): (name: string) => Answer {
  const known = new Map<string, Answer>();
  return (name) => {
    if (!known.has(name)) {
      known.set(name, meanwhile);
      known.set(name, answer(name));
    }
    return known.get(name) ?? meanwhile;
  };
}

/**
 * Returns a function that finds the failed job that prevents another one from running. The function returns null if
 * there is none.
 */
function holdersOf(
  jobs: Jobs,
  neededBy: (name: string) => readonly string[],
  isFailed: (name: string) => boolean,
): (name: string) => string | null {
  const holder = once((name): string | null => {
    const { on, when } = jobs.get(name)?.after ?? {};
    const found = neededBy(name).map((parent) => (on !== 'end' && isFailed(parent) ? parent : holder(parent)));
    if (when === 'any' && found.includes(null)) return null;
    return found.find((one) => one !== null) ?? null;
  }, null);
  return holder;
}

/**
 * Returns a function that estimates when a running or waiting job starts and ends, based on usual durations. The
 * function returns null if this isn't possible.
 */
function expectedTimes(
  jobs: ReadonlyMap<string, Omit<GraphJob, 'expected'>>,
  nowMs: number,
): (name: string) => Expected | null {
  const times = once((name): Expected | null => {
    const { job, state, parents = [], heldBy } = jobs.get(name) ?? {};
    const usualMs = job?.usual_ms ?? null;
    if (job === undefined || usualMs === null || heldBy !== null) return null;
    const run = runningIn(job);
    if (run !== undefined) {
      const beginsMs = Date.parse(run.started_at);
      return { beginsMs, endsMs: Math.max(nowMs, beginsMs + usualMs) };
    }
    if (state !== 'waiting') return null;
    const awaited = awaitedBy(job);
    const isOpen = (parent: string): boolean =>
      awaited.includes(parent) || ['running', 'waiting'].includes(jobs.get(parent)?.state ?? '');
    const ends = parents.filter(isOpen).map((parent) => times(parent)?.endsMs);
    const known = ends.filter((end) => end !== undefined);
    if (known.length < ends.length || known.length === 0) return null;
    const beginsMs = Math.max(nowMs, job.after?.when === 'any' ? Math.min(...known) : Math.max(...known));
    return { beginsMs, endsMs: beginsMs + usualMs };
  }, null);
  return times;
}
