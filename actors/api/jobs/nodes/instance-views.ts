import { compareInstants, type Instant, type JobName, wallMs, ZERO_INSTANT } from '../../../../src/common/units.ts';
import { formatInstant } from '../../../../src/encoding/json-time.ts';
import { isDueAfterEnd } from '../../../../src/schedule/kinds.ts';
import { matchedInstances, pausedInstances } from '../../../../src/state/jobs/instances/instance-reads.ts';
import { isInstanceName } from '../../../../src/state/jobs/instances/names.ts';
import { sumOf } from '../../../../src/state/jobs/instances/summed-progress.ts';
import type { JobRecord, Progress } from '../../../../src/state/jobs/records.ts';
import type { Services } from '../../server/services.ts';

/* The state machine computes no due times, so an instance only stores its own from its first run after each edit. */

const limits = {
  /** Number of nodes among which a list of jobs searches the next run of a job with `per_node`. */
  sampledNodes: 20,
  /** The same for a single job. So many nodes nearly always include the first and the last minute of an hour. */
  comparedNodes: 300,
} as const;

type Sources = Pick<Services, 'state' | 'rules' | 'nowMs'>;

interface NextRun {
  readonly name: JobName;
  readonly next: Instant;
}

/** `job`: the instance, or its job, which has the same schedule. */
function nextOfInstance({ rules, nowMs }: Sources, job: JobRecord, name: JobName, progress: Progress): Instant {
  const { schedule, timezone, startsAt, clockChange, calendars, hours, latestOnly, movedUntilMs } = job;
  if (job.disabled || job.parentJob !== '' || isDueAfterEnd(schedule)) return progress.next;
  const afterMs = wallMs(Math.max(nowMs(), progress.highWaterMs, movedUntilMs));
  return (
    rules.next(
      { name, schedule, timezone, startsAt, clockChange, calendars, hours, latestOnly },
      progress.anchorMs,
      afterMs,
    ) ?? ZERO_INSTANT
  );
}

/** Returns the instances that are due again, earliest first. If all have the same times, it only reads a few. */
export function readNextRuns(sources: Sources, job: JobRecord, isSample = false): readonly NextRun[] {
  if (job.perNode !== true || job.parentJob !== '') return [];
  const readsMany = !isSample && /\bH\b|~|@every/.test(job.schedule);
  const runs = matchedInstances(
    sources.state,
    job.name,
    readsMany ? limits.comparedNodes : limits.sampledNodes,
  ).flatMap((name) => {
    const progress = sources.state.get('progress', name);
    return progress === undefined ? [] : { name, next: nextOfInstance(sources, job, name, progress) };
  });
  return runs.filter(({ next: [seconds] }) => seconds > 0).sort((a, b) => compareInstants(a.next, b.next));
}

/** Returns the job whose due times stand for this one: with `per_node`, the instance that is due first. */
export function firstDueInstance(sources: Sources, job: JobRecord): JobRecord {
  const [first] = readNextRuns(sources, job);
  return (first && sources.state.job(first.name)) ?? job;
}

/** Returns how an instance, or a job with `per_node`, is shown, and its additional keys. Undefined for other jobs. */
export function viewOfInstances(sources: Sources, job: JobRecord, isSample: boolean) {
  if (isInstanceName(job.name)) return { job: { ...job, next: nextOfInstance(sources, job, job.name, job) }, keys: {} };
  if (job.perNode !== true) return undefined;
  const runs = readNextRuns(sources, job, isSample);
  const next = sumOf('next', runs) ?? job.next;
  const last = runs.at(-1)?.next ?? next;
  const paused = pausedInstances(sources.state, job);
  const isAllPaused = paused.length === sources.state.get('nodeTotals', job.name)?.nodes;
  return {
    job: { ...job, next, failuresInRow: sumOf('failuresInRow', isAllPaused ? paused : []) ?? 0 },
    keys: {
      next_until: isSample || compareInstants(next, last) === 0 ? undefined : formatInstant(last),
      paused_nodes: paused.length || undefined,
    },
  };
}
