import { STATUS_CODES } from 'node:http';
import { assertNever } from '../common/assert.ts';
import type { StringMap } from '../common/string-map.ts';
import type { JobName } from '../common/units.ts';
import { crc32c } from '../encoding/crc32c.ts';
import type { JobRecord } from '../state/jobs/records.ts';
import { errorGroupKey, errorText } from '../state/problems/error-groups.ts';
import { isFailureLine, ownRemark } from '../state/problems/failure-line.ts';
import { STATUS_VALUE } from '../state/runs/chains/after.ts';
import { explainSkip } from '../state/runs/explanations/reason-texts.ts';
import type { Reason } from '../state/runs/reasons.ts';
import type { LateStartCause } from '../state/runs/records.ts';
import { unreachableServer } from './unreachable-servers.ts';

/** The cause of a problem. Problems of several jobs with the same cause are shown, and reported, as one. */
export interface CauseIdentity {
  /** Identifies the cause among all problems with the same state, such as `failed`. */
  readonly key: string;
  readonly title: string;
}

/** Returns the ID of a problem. `name`: its state, such as `failed`, a space, and the key of its cause. */
export const problemId = (name: string): string => crc32c(Buffer.from(name)).toString(16).padStart(8, '0');

/** Matches messages that don't reveal a cause, for example a plain exit code. */
const saysNothing = /^(?:|exit status \d+|signal: .*|\[carillon: .*\])$/;

/** Returns the first text that reveals the cause of a failure. Undefined if there is none. */
const findTellingLine = (texts: readonly string[]): string | undefined =>
  texts.find((text) => !saysNothing.test(errorText(text)));

interface FailureFacts {
  readonly job: JobName;
  readonly isLost: boolean;
  readonly node: string;
  /** The error message of the executor. */
  readonly error: string;
  /** The line of the output that explains the failure. */
  readonly lastLine: string;
  /** The values that the execution has returned. */
  readonly values: StringMap | undefined;
}

/** Returns a key and a title for the cause of a failure. Failures with the same cause have the same key. */
export function causeOfFailure({ job, isLost, node, error, lastLine, values }: FailureFacts): CauseIdentity {
  if (isLost) return { key: node, title: `Node ${node} went down` };
  const status = httpStatus(values);
  // If a signal has ended the job, for example because the machine had no memory left, the last line of its output is
  // usually an ordinary one.
  const isKilled = /^signal: /.test(error) && !ownRemark.test(lastLine) && !isFailureLine(lastLine);
  const line = status ?? findTellingLine([isKilled ? '' : lastLine, error]);
  if (line === undefined && error === '') return { key: '', title: 'Error no longer stored' };
  if (isKilled) return { key: job, title: `Ended by a signal (${error.replace(/^signal: /, '')})` };
  if (line === undefined) return { key: job, title: capital(error.replace(/^exit status /, 'exit code ')) };
  const [, exceeded] = exceededLimits.find(([message]) => message.test(line)) ?? [];
  const text = errorText(line);
  const server = unreachableServer(text);
  return { key: server === undefined ? errorGroupKey(line, job) : `server ${server}`, title: exceeded ?? text };
}

/** Error messages of jobs that were stopped because they exceeded a limit, each with the title of the cause. */
const exceededLimits = [
  [/^shell: Job '.*' execution time .*exceeding defined/, 'Timed out'],
  [/^shell: Job '.*' memory usage .*exceeding defined/, 'Memory limit exceeded'],
] as const;

/** The status with which a server has refused the request of an HTTP job, such as `HTTP 404 Not Found`. */
export function httpStatus(values: StringMap | undefined): string | undefined {
  const status = values?.[STATUS_VALUE] ?? '';
  return Number(status) < 400 ? undefined : `HTTP ${status} ${STATUS_CODES[status] ?? ''}`.trim();
}

export const capital = (text: string): string => text.slice(0, 1).toUpperCase() + text.slice(1);

/** Reasons in messages such as `51 jobs did not run or started late: no server was available in time`. */
export const noServer: CauseIdentity = { key: 'launch', title: 'no server was available in time' };
const noNode: CauseIdentity = { key: 'nodes', title: 'no running node had their tags' };
const noSuchNode = (node: string): CauseIdentity => ({ key: node, title: `${node} was not available` });

/** What prevents a job from running at the moment. */
interface Situation {
  /** A node that has the tags of the job, but is offline. Null if there is none. */
  readonly offlineNode: string | null;
  /** The full pool for which an earlier run of the job is waiting. Null if there is none. */
  readonly awaitedPool: string | null;
}

/** Returns the cause of a missed or skipped run for a message about several jobs. `reason`: the stored reason. */
export function causeOfMissedRun(
  reason: Reason,
  { offlineNode, awaitedPool }: Situation = { offlineNode: null, awaitedPool: null },
): CauseIdentity {
  const { text, kind } = explainSkip(reason);
  if (kind === 'leader') return noServer;
  if (kind === 'nodes' && reason.code !== 'node_cordoned')
    return offlineNode === null ? noNode : noSuchNode(offlineNode);
  return kind === 'overlap' && awaitedPool !== null ? fullPool(awaitedPool) : { key: text, title: text };
}

const fullPool = (pool: string): CauseIdentity => ({ key: `pool ${pool}`, title: `the pool ${pool} was full` });

/** Returns the cause of a late start for a message about several jobs. */
export function causeOfDelay(waitedFor: LateStartCause | null, pool: string, node: string): CauseIdentity {
  switch (waitedFor) {
    case 'launch':
      return noServer;
    case 'nodes':
      return noSuchNode(node);
    case 'pool':
      return fullPool(pool);
    case 'node':
    case null:
      return { key: node, title: `${node} was busy or not available` };
    default:
      return { key: 'earlier runs', title: 'earlier runs were still active' };
  }
}

/** `waitedFor`: what the run had to wait for. If nothing is stored, its node started it late. */
export function causeOfLateStart(
  waitedFor: LateStartCause | null,
  { name, pool }: Pick<JobRecord, 'name' | 'pool'>,
  node: string,
): CauseIdentity {
  switch (waitedFor) {
    case 'pool':
      return { key: `pool ${pool}`, title: `Late starts, because the pool ${pool} was full` };
    case 'queue':
    case 'replace':
    case 'job':
      return { key: name, title: `${name} started late, because earlier runs were still active` };
    case 'launch':
      return { key: 'launch', title: 'Runs were launched late, after an outage or under high load' };
    case 'nodes':
      return { key: 'nodes', title: 'Late starts, because no node was available' };
    case 'node':
    case null:
      return { key: node, title: `Late starts on ${node}` };
    default:
      return assertNever(waitedFor);
  }
}
