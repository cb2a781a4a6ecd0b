import type { KubernetesConfig } from '../../state/jobs/definition/kubernetes-config.ts';
import type { WayOfEnding } from '../../state/runs/attempts/endings.ts';
import { type Condition, endOf, type Obstacle, type Pod, wordsOf } from './pod-state.ts';

/** The fields of a Kubernetes Job that Carillon reads. */
export interface Job {
  readonly metadata: {
    readonly uid: string;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly deletionTimestamp?: string;
  };
  readonly spec?: { readonly suspend?: boolean };
  readonly status?: { readonly conditions?: readonly Condition[] };
}

export type JobEnd =
  | { readonly type: 'complete' }
  /** `why` is empty if the Job has failed because its pod has. */
  | { readonly type: 'failed'; readonly why: string }
  | { readonly type: 'deleted' };

/**
 * Returns how Kubernetes says that a Job has ended, or null if it hasn't. `job` is null if it doesn't exist.
 * `SuccessCriteriaMet` and `FailureTarget` announce the final condition while pods are still being terminated.
 */
export function jobEndOf(job: Job | null): JobEnd | null {
  const find = (...types: readonly string[]): Condition | undefined =>
    job?.status?.conditions?.find(({ type, status }) => status === 'True' && types.includes(type));
  if (find('Complete', 'SuccessCriteriaMet') !== undefined) return { type: 'complete' };
  if (job === null || job.metadata.deletionTimestamp !== undefined) return { type: 'deleted' };
  const failure = find('Failed', 'FailureTarget');
  if (failure === undefined) return null;
  const { reason, message } = failure;
  return { type: 'failed', why: reason === 'BackoffLimitExceeded' ? '' : wordsOf(reason, message) };
}

/** Only for Jobs whose conditions are not available: the phase of the pod, from which Kubernetes derives them. */
export const endByPhase = (pod: Pod | null): JobEnd =>
  pod?.status?.phase === 'Succeeded' ? { type: 'complete' } : { type: 'failed', why: '' };

export interface Ending {
  readonly job: JobEnd;
  /** Null if there never was a pod, or if it was removed while no agent was running. */
  readonly pod: Pod | null;
  readonly main: string;
  /** Whether the pod was deleted before its end, and not by this agent. */
  readonly isPodDeleted: boolean;
}

/**
 * Returns the error of a run, or an empty string if it has succeeded. The Job decides, and its pod only explains a
 * failure. The exception is `success_codes`, which Kubernetes doesn't know. `memoryLimit`: `mem_limit` as it was written.
 */
export function errorOf(
  { job, pod, main, isPodDeleted }: Ending,
  { successCodes }: Pick<KubernetesConfig, 'successCodes'>,
  memoryLimit: string,
): string {
  if (job.type === 'complete') return successCodes.has(0) ? '' : 'exit status 0';
  const end = pod === null ? null : endOf(pod, main, successCodes);
  const { exitCode = null, failed: [failed] = [], why = '' } = end ?? {};
  const reason =
    job.type === 'deleted'
      ? `its Kubernetes Job was deleted${pod === null ? ', so its result is unknown' : ''}`
      : job.why || why || (isPodDeleted || pod === null ? 'its pod was deleted' : '');
  if (reason === '' && failed === undefined)
    return exitCode === null || exitCode === 0 ? 'its pod failed without a reason' : '';
  const place = failed === undefined || failed === main ? '' : `container ${failed}: `;
  const limit = reason.startsWith('OOMKilled') && memoryLimit !== '' ? ` (mem_limit ${memoryLimit})` : '';
  return `${place}${wordsOf(exitCode === null ? '' : `exit status ${exitCode}`, `${reason}${limit}`)}`;
}

export interface KubernetesEvent {
  readonly type: string;
  readonly reason: string;
  readonly message: string;
}

/** By the reason of an event: its messages about problems that don't disappear by themselves. */
const faults: ReadonlyMap<string, RegExp> = new Map([
  ['FailedCreate', /violates PodSecurity|serviceaccount ".*" not found|failed quota|is invalid|denied the request/],
  ['FailedMount', /(?:secret|configmap) ".*" not found|references non-existent/],
]);

/**
 * Some obstacles only appear in events, such as a pod that isn't admitted, or a volume that can't be mounted. `events`
 * are those of the Job or its pod, oldest first. A warning is over if another event follows it.
 */
export function obstacleIn(events: readonly KubernetesEvent[]): Obstacle | null {
  // The status of a pod shows whether it is scheduled, and the clock of the scheduler isn't that of the node.
  const last = events.findLast(({ reason }) => reason !== 'Scheduled' && reason !== 'FailedScheduling');
  if (last?.type !== 'Warning') return null;
  const { reason, message } = last;
  // Each attempt to create a pod uses another name, which would make the same obstacle look new.
  const why = wordsOf(reason, message.replace(/^Error creating: pods "[^"]*" is /, 'the pod is '));
  return { why, isFault: faults.get(reason)?.test(message) === true };
}

/** Returns the limit that the run has exceeded, from the reasons that Kubernetes gives. */
export function exceededLimitOf({ job, pod, main }: Ending, timeoutMs: number): WayOfEnding | undefined {
  if (job.type === 'failed' && job.why.startsWith('DeadlineExceeded'))
    return { code: 'time_limit', value: String(timeoutMs) };
  const isOutOfMemory =
    job.type === 'failed' && pod !== null && endOf(pod, main, new Set()).why.startsWith('OOMKilled');
  return isOutOfMemory ? { code: 'memory_limit', value: '' } : undefined;
}

/** Returns the exit code of the main container, unless something else has ended the Job. */
export function exitCodeOf(ending: Ending): number | undefined {
  const { job, pod, main } = ending;
  if (job.type === 'complete') return 0;
  const exitCode = pod === null ? null : endOf(pod, main, new Set()).exitCode;
  return exitCode !== null && errorOf(ending, { successCodes: new Set([exitCode]) }, '') === '' ? exitCode : undefined;
}
