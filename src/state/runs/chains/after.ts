import type { StringMap } from '../../../common/string-map.ts';
import type { JobName } from '../../../common/units.ts';
import { jobName, type WallMs, wallMs } from '../../../common/units.ts';
import { goDurationMs } from '../../../encoding/go-text.ts';
import { jobLimits } from '../../jobs/limits.ts';
import type { AfterRule, JobDefinition, JobRecord } from '../../jobs/records.ts';
import { runLimits } from '../limits.ts';
import type { ParentResult, ParentRun } from './records.ts';

const limits = {
  /** How many lines of each parent's output are passed to a job in its environment. */
  parentOutputLines: 20,
  /** Maximum number of ancestors that are searched to determine which runs of a job's parents belong together. */
  ancestorsCompared: 1_000,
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

/** Whether this result of a parent starts the job, or is one of the results for which it waits. */
export function startsChild({ after }: Follower, outcome: ParentResult['outcome']): boolean {
  if (outcome === 'absent' || outcome === 'idle' || outcome === 'unchanged') return false;
  // A run that was stopped or replaced has ended, but has not failed.
  return after?.on === 'end' || (after?.on === 'failure' ? outcome.endsWith('failed') : outcome === 'success');
}

/** Whether a job can't do its work because of this result of a parent. A run that a newer one has replaced blocks nothing. */
export const blocksChild = (child: Follower, outcome: ParentResult['outcome']): boolean =>
  child.after?.on !== 'failure' && !startsChild(child, outcome) && outcome !== 'stopped' && outcome !== 'idle';

export const isPoll = ({ executorConfig }: JobDefinition): boolean => executorConfig?.nothing_to_do_codes !== undefined;

type Jobs = { readonly job: (name: JobName) => JobRecord | undefined };

/** Returns the existing jobs after which this one runs. */
export const parentRecordsOf = (jobs: Jobs, job: Follower): readonly JobRecord[] =>
  parentsOf(job).flatMap((name) => jobs.job(jobName(name)) ?? []);

/** Returns the existing jobs that run after this one. */
export const childrenOf = (jobs: Jobs, { name, dependentJobs }: JobRecord): readonly JobRecord[] =>
  // Clients can send any names in `dependent_jobs`.
  [...new Set(dependentJobs)].flatMap((child) => {
    const job =
      Buffer.byteLength(child) <= jobLimits.jobNameBytes && child !== '' ? jobs.job(jobName(child)) : undefined;
    return job !== undefined && parentsOf(job).includes(name) ? [job] : [];
  });

/** Returns a job, followed by its ancestors. */
export function lineOf(jobs: Jobs, name: string): readonly JobRecord[] {
  const line: JobRecord[] = [];
  // The set grows while it is iterated.
  const names = new Set([name]);
  for (const one of names) {
    const job = line.length < limits.ancestorsCompared ? jobs.job(jobName(one)) : undefined;
    if (job !== undefined) line.push(job);
    for (const parent of job === undefined ? [] : parentsOf(job)) names.add(parent);
  }
  return line;
}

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

export const defaultWithin = '12h';

/** How long the result of a finished parent is valid while the job waits for its other parents. */
export const getParentWaitMs = (after: AfterRule | null): number =>
  goDurationMs(after?.within ?? '') ?? jobLimits.maxParentWaitMs;

/** By default, the last parent of a cycle has at least this time for its run. */
const TIME_TO_RUN_MS = 6 * 3_600_000;

/** The same for parents that are due at these times. The default grows with their distance. */
export function waitForPairMs(after: AfterRule | null, dueMs: readonly number[]): number {
  const withinMs = getParentWaitMs(after);
  if (after?.within !== defaultWithin) return withinMs;
  return Math.max(withinMs, Math.max(...dueMs) - Math.min(...dueMs) + TIME_TO_RUN_MS);
}

/** Returns a parent's entry in `after.offsets`, in ms. */
export function offsetOf({ after }: Pick<JobDefinition, 'after'>, parent: string): number {
  const offsets = after?.offsets ?? {};
  return Object.hasOwn(offsets, parent) ? (goDurationMs(offsets[parent] ?? '') ?? 0) : 0;
}

/** Describes a job that waits for its remaining parents, because some of them have finished and others haven't. */
export interface AwaitedParents {
  readonly jobs: readonly string[];
  /** When the last finished parent ended, and when its result expires. */
  readonly sinceMs: WallMs;
  readonly untilMs: WallMs;
}

/** Returns the parents that the job is still waiting for, or null if none of its parents has finished. */
export function awaitedParents({ after, waitsFor }: Pick<JobRecord, 'after' | 'waitsFor'>): AwaitedParents | null {
  if (after === null || waitsFor === null) return null;
  const { parents, sinceMs } = waitsFor;
  return {
    jobs: parents.flatMap((at) => after.jobs[at] ?? []),
    sinceMs,
    untilMs: wallMs(
      sinceMs +
        waitForPairMs(
          after,
          after.jobs.map((parent) => offsetOf({ after }, parent)),
        ),
    ),
  };
}

/** Returns the parents because of which a job couldn't start in its latest cycle. Null if it isn't blocked. */
export const blockingParents = (job: Follower & Pick<JobRecord, 'blocked'>): readonly string[] | null =>
  job.blocked?.parents.flatMap((at) => parentsOf(job)[at] ?? []) ?? null;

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
  const missing = [...new Set(parents.flatMap(({ missingNodes = [] }) => missingNodes))].join(' ');
  const fitting =
    missing.length > MISSING_NODES_LENGTH ? missing.slice(0, missing.lastIndexOf(' ', MISSING_NODES_LENGTH)) : missing;
  const ofNodes: readonly Variable[] = missing === '' ? [] : [['CARILLON_MISSING_NODES', fitting]];
  return [...ofParents, ...ofNodes, ...values];
}

/** Linux refuses to start a program with a variable of 128 KiB. */
const MISSING_NODES_LENGTH = 100_000;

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

/** Parses the file of `name=value` lines in which an attempt passes values to the jobs that follow it. */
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

/** Whether the results that wait for other parents remain valid after a job is changed. */
export function hasSameParents({ after, parentJob }: Follower, stored: Follower | undefined): boolean {
  const before = stored?.after ?? null;
  if (after === null || before === null) return after === before && parentJob === stored?.parentJob;
  return after.when === before.when && after.on === before.on && `${after.jobs}` === `${before.jobs}`;
}
