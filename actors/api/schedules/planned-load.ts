import { oncePerKey } from '../../../src/common/caches.ts';
import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { type JobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import { liveTags } from '../../../src/state/nodes/live-tags.ts';
import { selectorOf } from '../../../src/state/nodes/node-selector.ts';
import { type PlannedChain, PlannedLoad } from '../../../src/state/schedules/planned-load.ts';
import type { Services } from '../server/services.ts';
import { chainsOf, type JobLoad, StartTimes } from './job-loads.ts';

const MINUTE_MS = 60_000;
export const PERIOD_MINUTES = 1_440;
/** Runs that begin up to this long before the period count too, because they may still be active. */
const EARLIER_MINUTES = 360;
/** Number of chains to add in one slice, which takes a few milliseconds. */
const CHAINS_PER_SLICE = 500;

/** The expected load of the nodes and pools in 24 hours. */
export interface Forecast {
  readonly fromMs: WallMs;
  readonly load: PlannedLoad;
  readonly loads: ReadonlyMap<JobName, JobLoad>;
  /** Chains by the job that starts them. */
  readonly chains: ReadonlyMap<JobName, PlannedChain>;
  readonly nodes: number;
  /** Returns the numbers of the running nodes that match a place. */
  readonly nodesOf: (place: string) => readonly number[];
}

type Sources = Pick<Services, 'jobLoads' | 'jobIndex' | 'rules' | 'cluster' | 'after'>;

/** Computes the load for 24 hours from `fromMs` on. One-time jobs that are due later aren't read, unless they are `named`. */
export function forecastLoad(
  sources: Sources,
  fromMs: WallMs,
  done: (forecast: Forecast) => void,
  named: ReadonlySet<string> = new Set(),
): void {
  const live = liveTags(sources.cluster.regionMembers()).all;
  const nodesOf = oncePerKey((place: string): readonly number[] => {
    const selector = selectorOf(JSON.parse(place));
    return live.flatMap((own, at) => (selector.matches(own) ? [at] : []));
  });
  const sizeOf = (place: string): number => nodesOf(place).length;
  const untilMs = fromMs + PERIOD_MINUTES * MINUTE_MS;
  const computeFor = (loads: ReadonlyMap<JobName, JobLoad>): void =>
    runInSlices(compute(sources, fromMs, loads, sizeOf), sources.after, ({ load, chains }) =>
      done({ fromMs, load, loads, chains, nodes: live.length, nodesOf }),
    );
  sources.jobIndex((index) =>
    sources.jobLoads.read(computeFor, (name) => index.isOnlyDueFrom(untilMs, name) && !named.has(name)),
  );
}

function* compute(
  { rules }: Sources,
  fromMs: WallMs,
  loads: ReadonlyMap<JobName, JobLoad>,
  sizeOf: (place: string) => number,
): TimeSliced<Pick<Forecast, 'load' | 'chains'>> {
  const minutes = EARLIER_MINUTES + PERIOD_MINUTES;
  const times = new StartTimes(rules, wallMs(fromMs - EARLIER_MINUTES * MINUTE_MS), minutes);
  const load = new PlannedLoad(minutes);
  const chains = yield* chainsOf(loads, times, sizeOf);
  let added = 0;
  for (const chain of chains.values()) {
    load.add(chain);
    added += 1;
    if (added % CHAINS_PER_SLICE === 0) yield;
  }
  return { load, chains };
}

/** Removes the time before the period from a list of numbers per minute. */
export const inPeriod = (perMinute: Float64Array): Float64Array => perMinute.subarray(EARLIER_MINUTES);

/** The first start of a chain, in minutes from the beginning of the period. Null if there is none within `minutes`. */
export function firstStart({ starts }: PlannedChain, minutes: number): number | null {
  const [minute] = starts.find(([at]) => at >= EARLIER_MINUTES && at < EARLIER_MINUTES + minutes) ?? [];
  return minute === undefined ? null : minute - EARLIER_MINUTES;
}
