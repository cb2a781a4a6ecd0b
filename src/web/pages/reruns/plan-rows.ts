import { countText, pairTexts } from '../../format/formats.ts';
import { timeOfDay, whenWords } from '../../format/time-of-day.ts';
import { hostNames } from '../crontabs/groups.ts';
import { type Asked, newRunsOf, type Plan } from './start.ts';

/** A job that the user can leave out of a rerun. */
export interface PlanRow {
  readonly job: string;
  readonly owner: string;
}

/** Returns the jobs that the rerun starts itself or can't start, and those that follow them. */
export function rowsOf(
  asked: Asked,
  plan: Plan | undefined,
): Readonly<Record<'own' | 'followers', readonly PlanRow[]>> {
  if (plan === undefined)
    return { own: 'runs' in asked ? asked.runs.map(({ job }) => ({ job, owner: '' })) : [], followers: [] };
  const started = new Set([...plan.steps.map(({ job }) => job), ...newRunsOf(asked)]);
  const isFollower = ({ job, follows }: Plan['jobs'][number]): boolean => follows && !started.has(job);
  const known = new Set(plan.jobs.map(({ job }) => job));
  const missing = new Set([...started, ...plan.left_out.map(({ job }) => job)].filter((job) => !known.has(job)));
  return {
    own: [...plan.jobs.filter((one) => !isFollower(one)), ...[...missing].map((job) => ({ job, owner: '' }))],
    followers: plan.jobs.filter(isFollower),
  };
}

/** Limits a request to some of the jobs of its plan. */
export function limitedTo(asked: Asked, plan: Plan, jobs: ReadonlySet<string>): Asked {
  if (!('runs' in asked)) return { ...asked, selector: { ...asked.selector, names: [...jobs] } };
  const chosen = new Set(asked.runs.map(({ job }) => job));
  // The plan also has the runs for which blocked jobs wait.
  const added = plan.steps
    .filter(({ job }) => !chosen.has(job))
    .map(({ job, scheduled_at }) => ({ job, scheduled_at }));
  return { ...asked, runs: [...asked.runs, ...added].filter(({ job }) => jobs.has(job)) };
}

/** Number of runs of a job whose parameters are shown. */
const shownParams = 3;

const furtherRunsOf = (further: Plan['further_runs'], job: string): number =>
  further?.find((one) => one.job === job)?.runs ?? 0;

function inputOf({ key, params = {}, parent_input: fromParents = {} }: Plan['steps'][number]): string {
  const keys = key === undefined ? [] : [`key ${key}`];
  return [...keys, ...pairTexts(params), ...pairTexts(fromParents)].join(', ');
}

/** Describes for each job which of its runs start, and why others don't. */
export function detailsOf(
  asked: Asked,
  { steps, left_out: leftOut, further_runs: further }: Plan,
): ReadonlyMap<string, string> {
  const times = new Map<string, number[]>();
  for (const { job, scheduled_at: at } of steps) {
    if (!times.has(job)) times.set(job, []);
    times.get(job)?.push(Date.parse(at));
  }
  const details = new Map(newRunsOf(asked).map((job) => [job, 'New run']));
  for (const [job, all] of times) {
    const first = whenWords(Math.min(...all));
    const runs = all.length + furtherRunsOf(further, job);
    details.set(job, runs === 1 ? first : `${countText(runs, 'run')} since ${timeOfDay(Math.min(...all))}`);
  }
  const paramsOf = new Map<string, string[]>();
  for (const step of steps) {
    const texts = paramsOf.get(step.job) ?? [];
    paramsOf.set(step.job, texts);
    texts.push(inputOf(step));
  }
  for (const [job, texts] of paramsOf) {
    const distinct = [...new Set(texts)].filter((text) => text !== '');
    const shown = [...distinct.slice(0, shownParams), ...(distinct.length > shownParams ? ['…'] : [])];
    if (shown.length > 0) details.set(job, `${details.get(job)}, with ${shown.join('; ')}`);
  }
  const nodesOf = new Map<string, ReadonlySet<string>>();
  for (const { job, missing_nodes: nodes } of steps)
    if (nodes !== undefined) nodesOf.set(job, new Set([...(nodesOf.get(job) ?? []), ...nodes]));
  for (const [job, nodes] of nodesOf) details.set(job, `${details.get(job)}, not done on ${hostNames([...nodes])}`);
  for (const { job, runs, reason } of leftOut) {
    const sentence = runs === 1 ? `${times.has(job) ? 'One' : 'The'} run ${reason}` : `Each of ${runs} runs ${reason}`;
    details.set(job, [details.get(job) ?? [], sentence].flat().join('. '));
  }
  return details;
}

/** Describes how often, and when, a job starts after the steps. */
export function followingText({ following_runs: following }: Plan, job: string): string {
  const runs = following.filter((run) => run.job === job);
  const times = runs.length > 1 ? ` ${runs.length} times` : '';
  return `Starts${times} after ${runs.some((run) => run.after_pause) ? 'its pause' : 'a success'}`;
}

/**
 * Returns the other jobs that run after the rerun of one step, and the runs that don't. The API also reports a blocked
 * run as left out, because its parent starts it, and not the rerun.
 */
export function effectsOf({ steps, following_runs: following, left_out: leftOut }: Plan, job: string) {
  const later = new Set([...steps, ...following].map((run) => run.job));
  later.delete(job);
  return { later: [...later], leftOut: leftOut.filter((run) => !later.has(run.job)) };
}

const listedGroups = 10;

/** Adds up counts with the same key, and returns the largest sums. */
function largest(counts: readonly (readonly [key: string, count: number])[]): readonly (readonly [string, number])[] {
  const sums = new Map<string, number>();
  for (const [key, count] of counts) sums.set(key, (sums.get(key) ?? 0) + count);
  return [...sums].sort(([, a], [, b]) => b - a).slice(0, listedGroups);
}

/** Describes a long plan in a few lines, one for each reason why runs are repeated or left out, and for each note. */
export function summaryOf({ steps, left_out: leftOut, notes, further_runs: further = [] }: Plan): readonly string[] {
  return [
    ...largest(steps.map(({ outcome = '', listed_as: word = outcome }) => [word, 1])).map(
      ([outcome, runs]) => `Repeats ${countText(runs, `${outcome} run`.trim())}`,
    ),
    ...further.map(({ job, runs }) => `Repeats ${countText(runs, 'further planned run')} of ${job}`),
    ...largest(leftOut.map(({ reason, runs }) => [reason, runs])).map(
      ([reason, runs]) => `Leaves out ${countText(runs, 'run')}: ${runs === 1 ? 'it' : 'each'} ${reason}`,
    ),
    ...largest(notes.map(({ message }) => [message, 1])).map(
      ([message, jobs]) => `${countText(jobs, 'job')}: ${message}`,
    ),
  ];
}
