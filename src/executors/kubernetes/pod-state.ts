import type { StringMap } from '../../common/string-map.ts';

/** The fields of a pod that Carillon reads. The API server may leave out all of them. */
export interface Pod {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly annotations?: StringMap;
    readonly deletionTimestamp?: string;
    readonly deletionGracePeriodSeconds?: number;
  };
  readonly spec?: {
    readonly nodeName?: string;
    readonly containers?: readonly { readonly name: string }[];
    readonly initContainers?: readonly { readonly name: string; readonly restartPolicy?: string }[];
  };
  readonly status?: {
    readonly phase?: string;
    readonly reason?: string;
    readonly message?: string;
    readonly conditions?: readonly Condition[];
    readonly initContainerStatuses?: readonly ContainerStatus[];
    readonly containerStatuses?: readonly ContainerStatus[];
  };
}

export interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
}

interface ContainerStatus {
  readonly name: string;
  readonly state?: {
    readonly waiting?: { readonly reason?: string; readonly message?: string };
    readonly running?: object;
    readonly terminated?: { readonly exitCode: number; readonly reason?: string; readonly message?: string };
  };
}

/** Why a run can't make progress. `isFault`: it probably never will, unless somebody corrects the job or the cluster. */
export interface Obstacle {
  readonly why: string;
  readonly isFault: boolean;
}

/** These reasons don't disappear by themselves. The pod would wait forever. */
const faults: ReadonlySet<string> = new Set([
  'ErrImagePull',
  'ImagePullBackOff',
  'InvalidImageName',
  'ErrImageNeverPull',
  'ImageInspectError',
  'CreateContainerConfigError',
  'CreateContainerError',
  'RunContainerError',
]);

const CRASH_LOOP = 'CrashLoopBackOff';

/**
 * The container whose log is the output of the run. `first` is the first container of the job's template, which isn't
 * the first one of the pod if a service mesh has inserted its proxy.
 */
export function mainContainerOf({ metadata, spec }: Pod, first: string): string {
  const names = spec?.containers?.map(({ name }) => name) ?? [];
  const candidates = [metadata.annotations?.['kubectl.kubernetes.io/default-container'] ?? '', first];
  return candidates.find((name) => names.includes(name)) ?? names[0] ?? '';
}

/** A native sidecar is restarted when it ends, and killed when the work is done. So its exit code means nothing. */
const isSidecar = ({ spec }: Pod, container: string): boolean =>
  spec?.initContainers?.some(({ name, restartPolicy }) => name === container && restartPolicy === 'Always') === true;

const statusesOf = ({ status }: Pod): readonly ContainerStatus[] => [
  ...(status?.initContainerStatuses ?? []),
  ...(status?.containerStatuses ?? []),
];

/** The containers that do the work: all except sidecars. */
const workersOf = (pod: Pod): readonly ContainerStatus[] => statusesOf(pod).filter(({ name }) => !isSidecar(pod, name));

/** When a pod is terminated, the kubelet also reports containers as ended that have never started. */
const hasStarted = ({ state }: ContainerStatus): boolean =>
  state?.running !== undefined ||
  (state?.terminated !== undefined && state.terminated.reason !== 'ContainerStatusUnknown');

export const hasEnded = ({ status }: Pod): boolean => status?.phase === 'Succeeded' || status?.phase === 'Failed';

export const isWorking = (pod: Pod): boolean => workersOf(pod).some(({ state }) => state?.running !== undefined);

/** The containers that have a log, except for sidecars, and whether they have ended. */
export const startedContainersOf = (pod: Pod): readonly { readonly name: string; readonly hasEnded: boolean }[] =>
  workersOf(pod)
    .filter(hasStarted)
    .map(({ name, state }) => ({ name, hasEnded: state?.terminated !== undefined }));

/** Returns what the status of a pod says about why it, or one of its containers, can't start. */
export function obstacleOf(pod: Pod): Obstacle | null {
  const unscheduled = pod.status?.conditions?.find(({ type, status }) => type === 'PodScheduled' && status === 'False');
  if (unscheduled !== undefined) return { why: wordsOf(unscheduled.reason, unscheduled.message), isFault: false };
  const isInitialized = pod.status?.containerStatuses?.some(hasStarted) === true;
  for (const { state } of isInitialized ? workersOf(pod) : statusesOf(pod)) {
    const { reason = '', message } = state?.waiting ?? {};
    // Containers that are already running may finish their work first.
    if (faults.has(reason)) return { why: wordsOf(reason, message), isFault: !isWorking(pod) };
    if (reason === CRASH_LOOP) return { why: wordsOf(reason, message), isFault: false };
  }
  return null;
}

/** What a pod adds to the result of its Job. */
export interface PodEnd {
  /** The exit code of the first container that failed, or else of the main one. Null if it hasn't run. */
  readonly exitCode: number | null;
  /** The containers that failed: init containers, then the main one, then the others. */
  readonly failed: readonly string[];
  /** Why the pod or its container was ended, with Kubernetes' own words first. Empty if it ended by itself. */
  readonly why: string;
}

/** `successCodes` are the exit codes with which the container `main` hasn't failed. */
export function endOf(pod: Pod, main: string, successCodes: ReadonlySet<number>): PodEnd {
  const { reason, message, conditions = [], initContainerStatuses = [] } = pod.status ?? {};
  const rankOf = (one: ContainerStatus): number =>
    initContainerStatuses.includes(one) ? 0 : one.name === main ? 1 : 2;
  const started = workersOf(pod).filter(hasStarted);
  const failed = started
    .filter(({ name, state }) => {
      const code = state?.terminated?.exitCode;
      return code !== undefined && (name === main ? !successCodes.has(code) : code !== 0);
    })
    .sort((a, b) => rankOf(a) - rankOf(b));
  const ended = (failed[0] ?? started.find(({ name }) => name === main))?.state?.terminated;
  const ownReason = ended?.reason === 'Completed' || ended?.reason === 'Error' ? undefined : ended?.reason;
  const disrupted = conditions.find(({ type, status }) => type === 'DisruptionTarget' && status === 'True');
  return {
    exitCode: ended?.exitCode ?? null,
    failed: failed.map(({ name }) => name),
    why:
      wordsOf(reason, message) ||
      wordsOf(disrupted?.reason, disrupted?.message) ||
      (ownReason === undefined ? '' : wordsOf(ownReason, ended?.message)),
  };
}

export const wordsOf = (reason = '', message = ''): string =>
  [reason, message.trim()].filter((part) => part !== '').join(': ');
