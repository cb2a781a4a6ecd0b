import type { StringMap } from '../../../common/string-map.ts';
import { type WallMs, wallMs } from '../../../common/units.ts';
import { goDurationMs } from '../../../encoding/go-text.ts';
import { listOf, oneOf, record, type Static, stringMap, text } from '../../../encoding/shapes.ts';
import { jobLimits } from '../../jobs/limits.ts';
import type { AfterRule, JobDefinition, JobRecord } from '../../jobs/records.ts';
import { runLimits } from '../limits.ts';
import type { ParentEnd, RunParent } from '../records.ts';
import { endedStatuses } from '../records.ts';

const limits = {
  /** How many lines of each parent's output are passed to a job in its environment. */
  parentOutputLines: 20,
} as const;

type Follower = Pick<JobDefinition, 'parentJob' | 'after'>;

/** Returns the names of the job's parents, which are the jobs in `after` or `parent_job`. */
export function parentsOf({ after, parentJob }: Follower): readonly string[] {
  if (after !== null) return after.jobs;
  return parentJob === '' ? [] : [parentJob];
}

/** Whether the job starts only after all of several parents have finished. */
export const awaitsAll = ({ after }: Follower): boolean =>
  after !== null && after.when === 'all' && after.jobs.length > 1;

/** Whether a parent's run with this result triggers the job, or counts as one of the results for which it waits. */
export const followsStatus = ({ after }: Follower, status: RunParent['status']): boolean =>
  after?.on === 'end' || (after?.on !== 'failure') === (status === 'success');

/**
 * If the job is its own ancestor, returns the jobs of this cycle in the order in which they trigger each other,
 * starting with the job itself. Otherwise, returns null.
 */
export function findParentCycle(
  job: string,
  parentsOfJob: (name: string) => readonly string[],
): readonly string[] | null {
  /** Maps each ancestor of `job` to the next job in the chain that leads from the ancestor to `job`. */
  const followers = new Map<string, string>();
  const waiting = [job];
  for (let name = waiting.pop(); name !== undefined && !followers.has(job); name = waiting.pop()) {
    for (const parent of parentsOfJob(name)) {
      if (followers.has(parent)) continue;
      followers.set(parent, name);
      waiting.push(parent);
    }
  }
  if (!followers.has(job)) return null;
  const circle = [job];
  do circle.push(followers.get(circle.at(-1) ?? job) ?? job);
  while (circle.at(-1) !== job);
  return circle;
}

/** How long the result of a finished parent is valid while the job waits for its other parents. */
export const getParentWaitMs = ({ within }: AfterRule): number => goDurationMs(within) ?? jobLimits.maxParentWaitMs;

/** Describes a job that waits for its remaining parents, because some of them have finished and others haven't. */
export interface AwaitedParents {
  readonly jobs: readonly string[];
  /** When the last finished parent ended, and when its result expires. */
  readonly sinceMs: WallMs;
  readonly untilMs: WallMs;
}

/** Returns the parents that the job is still waiting for, or null if none of its parents has finished. */
export function awaitedParents({ after, parentEnds }: Pick<JobRecord, 'after' | 'parentEnds'>): AwaitedParents | null {
  const latest = parentEnds.at(-1);
  if (after === null || latest === undefined) return null;
  const ended = new Set(parentEnds.filter((end) => hasCompatibleOrigins(latest, end)).map(({ job }) => job as string));
  const missing = after.jobs.filter((name) => !ended.has(name));
  return {
    // Even if all parents have finished, their runs may originate from different runs of a common ancestor. The job
    // then waits until the other parents have finished a run that originates from the same ancestor run as the latest
    // parent run.
    jobs: missing.length > 0 ? missing : after.jobs.filter((name) => name !== latest.job),
    sinceMs: latest.endedAtMs,
    untilMs: wallMs(latest.endedAtMs + getParentWaitMs(after)),
  };
}

/**
 * Whether two parent runs can trigger a job together. They can't if they originate from different runs of the same
 * ancestor.
 */
export const hasCompatibleOrigins = ({ origins }: ParentEnd, other: ParentEnd): boolean =>
  origins.every(({ job, runStamp }) => other.origins.every((one) => one.job !== job || one.runStamp === runStamp));

/** Information about a parent's run that is passed to the job that follows it. */
export const parentRun = record({
  job: text(),
  status: oneOf(...endedStatuses),
  /** ID of the run's last execution on each node. */
  executions: listOf(text()),
  /** The last lines of the run's output. */
  output: text(),
  /** Values that the run passes to the jobs that follow it. */
  values: stringMap,
});
export type ParentRun = Static<typeof parentRun>;

/** Name of the value that contains the HTTP status of an `http` job. */
export const STATUS_VALUE = 'http_status';

type Variable = readonly [name: string, value: string];

/**
 * Returns environment variables with the results of a job's parents. From the second parent on, their names contain the
 * position of the parent, as in `CARILLON_PARENT_2_STATUS`.
 */
export function createParentVariables(parents: readonly ParentRun[]): readonly Variable[] {
  const ofParents = parents.flatMap(({ job, status, executions, output }, index): Variable[] => {
    const name = index === 0 ? 'CARILLON_PARENT' : `CARILLON_PARENT_${index + 1}`;
    return [
      [name, job],
      [`${name}_ID`, executions.join(' ')],
      [`${name}_STATUS`, status],
      [`${name}_OUTPUT`, output],
    ];
  });
  // The prefix prevents values from replacing variables such as `PATH`.
  const values = parents.flatMap((parent) =>
    Object.entries(parent.values).map(([name, value]): Variable => [`VALUE_${name.toUpperCase()}`, value]),
  );
  return [...ofParents, ...values];
}

const decoder = new TextDecoder();

/** Returns the last lines of an output, without NUL bytes, which environment variables can't contain. */
export function extractLastLines(output: Uint8Array): string {
  const text = decoder.decode(output).replaceAll('\0', '').trimEnd();
  return text.split('\n').slice(-limits.parentOutputLines).join('\n');
}

/** `error` describes the problem and includes the line. */
export type ReadValues =
  | { readonly ok: true; readonly values: StringMap }
  | { readonly ok: false; readonly error: string };

/** Parses the file of `name=value` lines in which an execution passes values to the jobs that follow it. */
export function readValues(file: Uint8Array): ReadValues {
  if (file.length > runLimits.valuesBytes) {
    return {
      ok: false,
      error: `has more than ${runLimits.valuesBytes} bytes: store larger data in a separate file`,
    };
  }
  const values: Record<string, string> = {};
  for (const [index, line] of decoder.decode(file).split('\n').entries()) {
    const [, name, value] = /^([a-z][a-z0-9_]{0,63})=(.*)$/.exec(line.replace(/\r$/, '')) ?? [];
    if (name !== undefined && value !== undefined && !value.includes('\0')) values[name] = value;
    else if (line.trim() !== '') {
      const rule = 'name=value, with lower-case letters, digits and _ in the name';
      return {
        ok: false,
        error: `has an invalid line ${index + 1}, ${JSON.stringify(line.slice(0, 80))}: expected ${rule}`,
      };
    }
  }
  return { ok: true, values };
}
