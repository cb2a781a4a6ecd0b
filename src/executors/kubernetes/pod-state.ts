/** The fields of a pod that Carillon reads. The API server may leave out all of them. */
export interface Pod {
  readonly metadata: { readonly name: string; readonly uid: string; readonly deletionTimestamp?: string };
  readonly spec?: {
    readonly nodeName?: string;
    readonly containers?: readonly { readonly name: string }[];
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

interface Condition {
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
    readonly terminated?: {
      readonly exitCode: number;
      readonly signal?: number;
      readonly reason?: string;
      readonly message?: string;
    };
  };
}

export type PodState =
  /**
   * The pod can't start yet. `isFault`: it probably never will, unless somebody corrects the job or the cluster. `why`
   * is empty if this is normal, for example while the image is pulled.
   */
  | { readonly type: 'waiting'; readonly why: string; readonly isFault: boolean }
  /** The main container is running, or has ended before others of the pod. */
  | { readonly type: 'running' }
  | {
      readonly type: 'ended';
      /** The exit code of the main container, or of the first one that failed. Null if none has run. */
      readonly exitCode: number | null;
      /** The container that failed, if it isn't the main one. */
      readonly failed: string | null;
      /** Why the pod or its container was ended, with Kubernetes' own words first. Empty if it ended by itself. */
      readonly why: string;
    };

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

/** The name of the container whose log is the output of the run: the first one. */
export const mainContainerOf = (pod: Pod): string => pod.spec?.containers?.[0]?.name ?? '';

export function stateOf(pod: Pod): PodState {
  const { phase, conditions = [], initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  if (phase === 'Succeeded' || phase === 'Failed') return endOf(pod);
  const main = containerStatuses.find(({ name }) => name === mainContainerOf(pod));
  if (main?.state?.running !== undefined || main?.state?.terminated !== undefined) return { type: 'running' };
  const unscheduled = conditions.find(({ type, status }) => type === 'PodScheduled' && status === 'False');
  if (unscheduled !== undefined)
    return { type: 'waiting', why: wordsOf(unscheduled.reason, unscheduled.message), isFault: false };
  for (const { state } of [...initContainerStatuses, ...containerStatuses]) {
    const { reason = '', message } = state?.waiting ?? {};
    if (faults.has(reason)) return { type: 'waiting', why: wordsOf(reason, message), isFault: true };
  }
  return { type: 'waiting', why: '', isFault: false };
}

function endOf(pod: Pod): PodState {
  const { reason, message, phase, initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const all = [...initContainerStatuses, ...containerStatuses];
  const main = containerStatuses.find(({ name }) => name === mainContainerOf(pod));
  const exitOf = (status: ContainerStatus | undefined): number | undefined => status?.state?.terminated?.exitCode;
  // The pod may also have failed because of another container, such as one that prepares data for the main one.
  const failed = (exitOf(main) ?? 0) === 0 ? all.find((status) => (exitOf(status) ?? 0) !== 0) : main;
  const decisive = failed ?? main;
  const ended = decisive?.state?.terminated;
  const ownReason = ended?.reason === 'Completed' || ended?.reason === 'Error' ? undefined : ended?.reason;
  const disrupted = pod.status?.conditions?.find(
    ({ type, status }) => type === 'DisruptionTarget' && status === 'True',
  );
  return {
    type: 'ended',
    exitCode: ended?.exitCode ?? null,
    failed: failed === undefined || failed === main ? null : failed.name,
    why:
      wordsOf(reason, message) ||
      wordsOf(disrupted?.reason, disrupted?.message) ||
      (ownReason === undefined ? '' : wordsOf(ownReason, ended?.message)) ||
      (phase === 'Failed' && ended === undefined ? 'its pod failed without a reason' : ''),
  };
}

const wordsOf = (reason = '', message = ''): string =>
  [reason, message.trim()].filter((part) => part !== '').join(': ');
