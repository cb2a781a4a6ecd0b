import { type WallMs, wallMs } from '../../../src/common/units.ts';
import { optional, time } from '../../../src/encoding/json-schema.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { parentsOf } from '../../../src/state/runs/chains/after.ts';
import { firstAllowedMs, openingsOf } from '../../../src/state/runs/timing/may-start.ts';
import { relativesOf } from '../../../src/state/runs/turns/chain-reach.ts';
import { usualDurations } from '../runs/attempt-texts.ts';
import { timeOf } from '../server/answers.ts';
import type { Services } from '../server/services.ts';

/** A request must stay short, so longer chains and larger plans get no estimate. */
const MAX_STEPS = 100;
const MAX_RUNS = 10_000;

type Sources = Pick<Services, 'state' | 'rules' | 'nowMs'>;

export const stretchedEnd = optional({
  ...time,
  description: 'Only if `hours` spread the cycles over several openings: when they end, by the usual durations.',
});

/** Cycles take turns, so a step with `hours` can make the work last for days. Undefined if it doesn't. */
export function estimateStretchedEnd(sources: Sources, first: JobRecord, cycles: number): string | undefined {
  const { state, rules, nowMs } = sources;
  const chain = cycles < 2 ? [] : chainOf(state, first);
  if (chain.every(({ hours }) => hours === null) || chain.length * cycles > MAX_RUNS) return undefined;
  const usualMs = usualDurations(state);
  const steps = chain.map((job) => ({ job, openings: openingsOf(rules, job), durationMs: usualMs(job.name) ?? 0 }));
  let endMs: WallMs = nowMs();
  let isStretched = false;
  for (let cycle = 0; cycle < cycles; cycle += 1) {
    const beginMs = endMs;
    const endsMs = new Map<string, number>();
    for (const { job, openings, durationMs } of steps) {
      const readyMs = Math.max(beginMs, ...parentsOf(job).map((parent) => endsMs.get(parent) ?? 0));
      const startMs = firstAllowedMs(openings, readyMs);
      isStretched ||= cycle > 0 && startMs > readyMs;
      endsMs.set(job.name, startMs + durationMs);
    }
    endMs = wallMs(Math.round(Math.max(...endsMs.values())));
  }
  return isStretched ? timeOf(endMs) : undefined;
}

/** Returns the job and the steps after it, each after its parents. Empty if there are too many. */
function chainOf(state: Sources['state'], first: JobRecord): readonly JobRecord[] {
  const left = new Map<string, JobRecord>();
  for (const { job, relation } of relativesOf(state, first)) {
    if (relation === 'beside') break;
    if (left.size === MAX_STEPS) return [];
    left.set(job.name, job);
  }
  const sorted: JobRecord[] = [];
  const add = (job: JobRecord | undefined): void => {
    if (job === undefined || !left.delete(job.name)) return;
    for (const parent of parentsOf(job)) add(left.get(parent));
    sorted.push(job);
  };
  for (const job of left.values()) add(job);
  return sorted;
}
