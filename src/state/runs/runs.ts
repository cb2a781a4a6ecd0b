import { assertNever } from '../../common/assert.ts';
import {
  idOfStamp,
  type JobName,
  type Stamp,
  stamp,
  stampOfText,
  type WallMs,
  wallMsOf,
  wallNs,
} from '../../common/units.ts';
import type { StateReads } from '../machine/reads.ts';
import type { Cause, ExecutionRecord, RunInput, StartedBy } from './records.ts';
import { hasSucceeded, type RunResult, resultOf } from './run-results.ts';

/** A run whose executions are stored. */
export interface StoredRun {
  readonly job: JobName;
  readonly runStamp: Stamp;
  /** When the run was due, or when a user or another job started it. */
  readonly dueMs: WallMs;
  readonly cause: Cause;
  readonly startedBy: StartedBy | undefined;
  /** In the order in which they began. */
  readonly executions: readonly ExecutionRecord[];
  /** Null if an execution is still running. A failed run may also be retried. */
  readonly result: RunResult | null;
}

/** The ID of a run in texts and URLs. */
export const runId = idOfStamp;

/**
 * Returns the stamp of the run with this ID. Also accepts the stamp itself, which has 19 digits. Null if the text is
 * neither.
 */
export const stampOfRunId = (id: string): Stamp | null =>
  /^[0-9]{19}$/.test(id) ? stamp(BigInt(id)) : stampOfText(id);

/** Groups the executions of a job by run. The earliest run comes first. */
export function groupRuns(executions: readonly ExecutionRecord[]): readonly StoredRun[] {
  const runs = new Map<Stamp, ExecutionRecord[]>();
  for (const execution of executions) {
    const run = runs.get(execution.runStamp);
    if (run === undefined) runs.set(execution.runStamp, [execution]);
    else run.push(execution);
  }
  return [...runs].map(([runStamp, own]) => runOf(runStamp, own)).sort((a, b) => (a.runStamp < b.runStamp ? -1 : 1));
}

function runOf(runStamp: Stamp, executions: readonly ExecutionRecord[]): StoredRun {
  const [{ job, scheduledAtMs: dueMs, cause, startedBy }] = executions as readonly [ExecutionRecord];
  return { job, runStamp, dueMs, cause, startedBy, executions, result: resultOf(executions) };
}

/**
 * Describes what started a run, such as `by ann` or `rerun of 02:00 by ben`. Empty for scheduled runs. `timeOf` formats the
 * due time of a repeated run. With `input`, the text also says whether the run had a different command or environment
 * than the job.
 */
export function describeTrigger({ input, ...run }: TriggeredRun & WithInput, timeOf: (atMs: WallMs) => string): string {
  return `${describeStarter(run, timeOf)}${isTrialRun({ input }) ? ` (different ${input?.command === undefined ? 'environment' : 'command'})` : ''}`;
}

interface WithInput {
  readonly input?: RunInput | undefined;
}

type TriggeredRun = Pick<StoredRun, 'cause' | 'startedBy' | 'dueMs'>;

function describeStarter({ cause, startedBy, dueMs }: TriggeredRun, timeOf: (atMs: WallMs) => string): string {
  if (startedBy === undefined) return { schedule: '', manual: 'manually', parent: 'by its parent' }[cause];
  const { how, who, parents = [] } = startedBy;
  // Without tokens, the user is unknown.
  const by = who === '' || who === 'local' ? '' : ` by ${who}`;
  switch (how) {
    case 'request':
      return by === '' ? 'manually' : by.slice(1);
    case 'plan':
      return `planned${by}`;
    case 'rerun':
    case 'backfill':
      return `${how} of ${timeOf(dueMs)}${by}`;
    case 'pause':
      return 'after the pause';
    case 'failed_nodes':
      return `rerun on failed nodes${by}`;
    case 'parents':
      return `by ${parents.map(({ job }) => job).join(' and ')}`;
    default:
      return assertNever(how);
  }
}

/** Describes the start of a run that `describeTrigger` has described, such as `Started by ann`. */
export function describeStart(trigger: string): string {
  if (trigger === '') return 'Started';
  return `Started ${/^(?:by|after|manually)\b/.test(trigger) ? '' : 'as '}${trigger}`;
}

/**
 * If a manual run of a release before 0.5.0 began later than this after its scheduled time, it repeated a past due time,
 * for example in a backfill.
 */
const MAX_MANUAL_DELAY_MS = 1_000;

/** Whether a run has repeated an earlier one for the same due time. */
export function isRepetition({ cause, startedBy, runStamp, dueMs }: Omit<StoredRun, 'executions' | 'result'>): boolean {
  if (cause !== 'manual') return false;
  if (startedBy !== undefined) return ['rerun', 'backfill', 'pause'].includes(startedBy.how);
  return wallMsOf(wallNs(runStamp)) - dueMs > MAX_MANUAL_DELAY_MS;
}

/** Whether a run had a different command or environment than the job. */
export const isTrialRun = ({ input }: WithInput): boolean => (input?.command ?? input?.env) !== undefined;

/**
 * Maximum number of executions to read in order to find the first one of a run. If the run had to wait, executions of
 * other runs may be stored before it.
 */
const SEARCHED_EXECUTIONS = 50;
/**
 * After the first execution of a run, how many more are read to find its retries. Executions of other runs may be
 * stored in between.
 */
const SEARCHED_FOR_RETRIES = 8;
/**
 * A run is committed shortly before it is due, so the time in its stamp can be earlier than its due time, by up to this
 * number of ms.
 */
const EARLY_MS = 1_000;

/**
 * Finds the last successful execution of the run with this due time or, if `hasFailed` is true, the last one that didn't
 * succeed. Undefined if it is no longer stored.
 */
export function findExecution(
  state: Pick<StateReads, 'scan'>,
  job: JobName,
  dueMs: WallMs,
  hasFailed: boolean,
): ExecutionRecord | undefined {
  let found: ExecutionRecord | undefined;
  let left = SEARCHED_EXECUTIONS;
  const visit = (_: string, record: ExecutionRecord): boolean => {
    const isWanted = hasSucceeded(record) !== hasFailed && record.outcome !== 'running' && !record.wiped;
    const isSameRun = found === undefined || found.runStamp === record.runStamp;
    left -= 1;
    if (record.scheduledAtMs === dueMs && isWanted && isSameRun) {
      found = record;
      left = Math.min(left, SEARCHED_FOR_RETRIES);
    }
    return left > 0;
  };
  state.scan('executions', `${job}\0`, visit, `${job}\0${Math.max(0, dueMs - EARLY_MS)}000000`);
  return found;
}
