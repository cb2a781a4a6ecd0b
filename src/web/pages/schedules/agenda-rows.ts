import type { Operations } from '../../../../dist/api-types.d.ts';
import { reasonWords } from '../../format/trigger.ts';

export type Entry = Operations['GET /v1/agenda']['answer']['entries'][number];
export type Item = Entry['jobs'][number];
type State = Entry['state'];

/** A line of the agenda. */
export type Row =
  | { readonly type: 'run'; readonly atMs: number; readonly state: State; readonly reason: string; readonly item: Item }
  | {
      readonly type: 'group';
      readonly atMs: number;
      readonly state: State;
      readonly reason: string;
      readonly count: number;
      /** Consecutive entries with the same state. */
      readonly entries: readonly Entry[];
    }
  | { readonly type: 'paused'; readonly atMs: number; readonly reason: string; readonly count: number }
  | { readonly type: 'gap'; readonly atMs: number; readonly untilMs: number; readonly job: string }
  | { readonly type: 'now'; readonly atMs: number };

/** The runs of one hour. */
export interface Hour {
  readonly startMs: number;
  readonly entries: readonly Entry[];
}

const minuteMs = 60_000;
/** In the current hour, a period without runs is shown if it is at least this long. */
const gapMs = 10 * minuteMs;
/** If more upcoming runs than this are due in the same minute, they share a row. */
const fewUpcoming = 5;

const timeOf = ({ at }: Pick<Entry, 'at'>): number => Date.parse(at);

/** Returns the start of the hour that contains the given time. */
export const hourStart = (atMs: number): number => new Date(atMs).setMinutes(0, 0, 0);
/** Returns the start of the day that is `days` after the given time, in local time. */
export const dayStart = (atMs: number, days = 0): number => {
  const day = new Date(atMs);
  day.setDate(day.getDate() + days);
  return day.setHours(0, 0, 0, 0);
};

/** Returns the query parameters for a period. */
export const periodOf = (fromMs: number, toMs: number): { readonly from: string; readonly to: string } => ({
  from: new Date(fromMs).toISOString(),
  to: new Date(toMs).toISOString(),
});

export const countRuns = (entries: readonly Entry[]): number => entries.reduce((total, { count }) => total + count, 0);

/**
 * Groups the entries by hour. `startsMs` contains the starts of hours that are included even if they have no entries.
 */
export function hoursOf(entries: readonly Entry[], startsMs: readonly number[] = []): readonly Hour[] {
  const hours = new Map<number, Entry[]>(startsMs.map((startMs) => [startMs, []]));
  for (const entry of entries) {
    const startMs = hourStart(timeOf(entry));
    const hour = hours.get(startMs) ?? [];
    hours.set(startMs, hour);
    hour.push(entry);
  }
  return [...hours].sort(([a], [b]) => a - b).map(([startMs, found]) => ({ startMs, entries: found }));
}

/**
 * States of runs that count as problems. Consecutive runs with the same problem are shown together, even if they were
 * due at different times.
 */
const problems: readonly State[] = ['failed', 'partially_failed', 'lost', 'missed', 'skipped'];

/** Returns the number of runs that have failed or didn't start. */
export const problemsIn = ({ state, count, failed = 0 }: Entry): number => (problems.includes(state) ? count : failed);

/** Several `mixed` entries can share a minute. Each has one job and one exact time. */
export const mixedKeyOf = (entry: Entry | undefined): string => `${entry?.jobs[0]?.job} ${entry?.jobs[0]?.at}`;

/** A job that is due hourly or more often. */
export interface FrequentJob {
  readonly next: Item;
  readonly runs: number;
}

/** A job is frequent if it is due in this many of the next 24 hours. A run of the current hour may be over already. */
const frequentHours = 23;

/**
 * Separates the runs of frequent jobs from the others, which they would bury. Planned runs stay, and so do entries that
 * don't name all their jobs.
 */
export function foldFrequent(entries: readonly Entry[]): {
  frequent: readonly FrequentJob[];
  others: readonly Entry[];
} {
  const isFoldable = ({ state, jobs, count }: Entry): boolean => state === 'upcoming' && jobs.length === count;
  const isRegular = ({ planned, skipped }: Item): boolean => planned !== true && skipped !== true;
  const runsOf = new Map<string, [Item, ...Item[]]>();
  for (const item of entries.filter(isFoldable).flatMap(({ jobs }) => jobs.filter(isRegular))) {
    const runs = runsOf.get(item.job);
    if (runs === undefined) runsOf.set(item.job, [item]);
    else runs.push(item);
  }
  const frequent = [...runsOf.values()]
    .filter((runs) => new Set(runs.map((item) => hourStart(timeOf(item)))).size >= frequentHours)
    .map((runs) => ({ next: runs[0], runs: runs.length }));
  const names = new Set(frequent.map(({ next }) => next.job));
  const others = entries.flatMap((entry) => {
    const jobs = entry.jobs.filter((item) => !names.has(item.job) || !isRegular(item));
    if (!isFoldable(entry) || jobs.length === entry.count) return entry;
    return jobs.length === 0 ? [] : { ...entry, jobs, count: jobs.length };
  });
  return { frequent, others };
}

const unfinished: readonly State[] = ['upcoming', 'running', 'waiting'];

export const isUnfinished = ({ state }: Entry): boolean => unfinished.includes(state);

/** Combines consecutive entries about the same problem. */
function joined(entries: readonly Entry[]): readonly (readonly [Entry, ...Entry[]])[] {
  const groups: [Entry, ...Entry[]][] = [];
  for (const entry of entries) {
    const last = groups.at(-1);
    const isSame = last?.[0].state === entry.state && reasonWords(last[0]) === reasonWords(entry);
    if (last !== undefined && isSame && problems.includes(entry.state)) last.push(entry);
    else groups.push([entry]);
  }
  return groups;
}

/** Returns the rows for consecutive entries. */
export function rowsOf(entries: readonly Entry[]): readonly Row[] {
  return joined(entries).flatMap((group): readonly Row[] => {
    const [first] = group;
    const { state, pause } = first;
    const reason = reasonWords(first);
    const count = countRuns(group);
    if (pause !== undefined) return [{ type: 'paused', atMs: timeOf(first), reason: pause, count }];
    const items = group.flatMap(({ jobs }) => jobs);
    const isFew = count <= (state === 'upcoming' ? fewUpcoming : 1);
    if (!isFew || items.length < count)
      return [{ type: 'group', atMs: timeOf(first), state, reason, count, entries: group }];
    return items.map((item) => ({ type: 'run', atMs: timeOf(first), state, reason, item }));
  });
}

/** Returns the rows of the current hour. They also contain the current time, and earlier periods without runs. */
export function currentRows(entries: readonly Entry[], nowMs: number): readonly Row[] {
  const past = entries.filter(({ state }) => state !== 'upcoming');
  const upcoming = entries.filter(({ state }) => state === 'upcoming');
  const rows: Row[] = [];
  let lastMs = Number.POSITIVE_INFINITY;
  for (const row of rowsOf(past)) {
    const job = row.type === 'run' ? row.item.job : row.type === 'group' ? row.entries[0]?.jobs[0]?.job : undefined;
    if (row.atMs - lastMs >= gapMs && job !== undefined)
      rows.push({ type: 'gap', atMs: lastMs + minuteMs, untilMs: row.atMs, job });
    rows.push(row);
    lastMs = row.type === 'group' ? Math.max(...row.entries.map(timeOf)) : row.atMs;
  }
  return [...rows, { type: 'now', atMs: nowMs }, ...rowsOf(upcoming)];
}
