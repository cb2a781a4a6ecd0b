import type { StringMap } from '../../common/string-map.ts';
import type { ResultDetails } from '../runs/attempts/attempt-result.ts';
import type { WayOfEnding } from '../runs/attempts/endings.ts';
import type { EarlierStart, OutsideProgress } from '../runs/attempts/outside-progress.ts';
import type { ParentRun } from '../runs/chains/records.ts';
import type { Cause } from '../runs/records.ts';
import type { Priority } from './records.ts';

/** What an `http` job with the setting `sign` needs. */
export interface Signing {
  readonly keys: readonly Uint8Array[];
  /** Where the application can report the result later. Only for jobs with `result_within`. */
  readonly resultUrl?: string | undefined;
}

/** A request to an executor to run one attempt of a job on this node. */
export interface AttemptRequest {
  /**
   * The ID of the attempt. It is also set as `CARILLON_EXECUTION_ID` in the environment, which is used to find
   * descendants of the process. Keepers of other releases get it as JSON, so its name must stay.
   */
  readonly executionId: string;
  /** The same for all attempts of a run. Only a planned run has a `key`. Undefined if a processor plugin is called. */
  readonly run?: { readonly id: string; readonly cause: Cause; readonly key?: string };
  readonly jobName: string;
  readonly scheduledAtMs: number;
  /** Number of this attempt, starting at 1. */
  readonly attempt: number;
  /** Undefined for a normal priority. */
  readonly priority?: Priority | undefined;
  /** Whether the leader takes the call back if its host refuses everybody. */
  readonly mayReturn?: boolean | undefined;
  readonly config: Readonly<Record<string, string>>;
  /** Upgrading from 0.13: true if the cluster hadn't adopted the defaults of 0.14 when it assigned the attempt. */
  readonly hasFormerDefaults?: boolean;
  /**
   * Values of the job's parameters. Programs get them as environment variables (`createParamVariables`). The
   * placeholders in `config` have already been replaced with these values.
   */
  readonly params?: Readonly<Record<string, string>>;
  /** Additional environment variables. Only for `executorsWithEnvironment`. */
  readonly variables?: Readonly<Record<string, string>>;
  /**
   * Results of the runs that triggered this one. Programs get them as environment variables (`createParentVariables`).
   */
  readonly parents?: readonly ParentRun[];
  /** Only for attempts that run outside of the nodes. Undefined if this is the first start. */
  readonly earlierStart?: EarlierStart;
  readonly signing?: Signing | undefined;
  /** The body of the webhook that has started the run. Only for the `shell` executor. */
  readonly webhookBody?: Uint8Array | undefined;
  /** How many bytes at the end of the output are kept. Dkron's value is 256,000. */
  readonly outputLimitBytes: number;
}

/** What an executor returns. The node adds the details about the output (`outputTimes` and `droppedLines`). */
export interface ExecutorResult extends ResultDetails {
  readonly success: boolean;
  /** The Kubernetes cluster of `pod`, if the job names one. It stays on the node. */
  readonly cluster?: string;
  /** Dkron's error message, without a newline. Empty if successful. It is stored as the first line of the output. */
  readonly error: string;
  /**
   * The last `outputLimitBytes` bytes of the output. stdout and stderr are combined in the order in which they were
   * written.
   */
  readonly output: Uint8Array;
  /** Number of earlier output bytes that were dropped. */
  readonly droppedBytes: number;
  /**
   * Whether a retry must be avoided, because the remote service had already done the work when the attempt failed.
   */
  readonly isFinal?: boolean;
  /** Only if the job's program has exited by itself. */
  readonly exitCode?: number | undefined;
  /** How it has failed, if not with an exit code. */
  readonly way?: WayOfEnding | undefined;
  /** The code that a shell would report if the program didn't exit by itself: 127 if it is missing, 137 if it was killed. */
  readonly shellCode?: number | undefined;
  /** The last line of the output, if the executor has added it to say why it has ended the job, or why there is no output. */
  readonly remark?: string | undefined;
  /** True if `stop` was called, but the job's program had already ended by itself. */
  readonly hadEndedBeforeStop?: boolean;
}

/**
 * Callbacks of an attempt. `ended` is called exactly once, after the last `output`. Neither is called before `start`
 * has returned.
 */
export interface AttemptEvents {
  /**
   * Only for the `shell` executor. Called with null when the process has been created. If the process is still running
   * shortly after, called again with its identity. The journal stores the identity, so that a restarted node can find
   * and kill the process tree.
   */
  started?(process: ProcessIdentity | null): void;
  /** For attempts that run outside of the nodes, and calls that wait for a connection. Called with each change. */
  progress?(progress: OutsideProgress): void;
  /** Called before the first output, with the passwords that only the executor knows, such as those in `env_file`. */
  foundPasswords?(passwords: readonly string[]): void;
  output(chunk: Uint8Array): void;
  ended(result: ExecutorResult): void;
}

/**
 * Identifies a process even after the node was restarted. PIDs are reused, but the combination of PID, start time and
 * boot id is unique.
 */
export interface ProcessIdentity {
  readonly pid: number;
  /** Start time in clock ticks since boot (field 22 of /proc/PID/stat). 0 if not known. */
  readonly startTicks: number;
  readonly bootId: string;
}

export interface AttemptHandle {
  /**
   * Sends SIGTERM to the whole process tree, and SIGKILL after `graceMs`. If `stop` is called again, the earlier
   * deadline applies. `ended` is called as usual.
   */
  stop(graceMs: number): void;
  /**
   * Returns the output so far: its last `outputLimitBytes` bytes and the number of earlier bytes. Undefined if the
   * executor doesn't support live output.
   */
  written?(): Pick<ExecutorResult, 'output' | 'droppedBytes'>;
}

/**
 * Runs one type of job, such as `shell` or `http`. Invalid configs don't throw; they result in a failed attempt with
 * Dkron's error message.
 */
export interface Executor {
  /** Passwords that all its jobs get from the node, and that are masked in their outputs. */
  readonly passwords?: readonly string[];
  start(request: AttemptRequest, events: AttemptEvents): AttemptHandle;
  /**
   * Only for executors that start processes. Kills the remaining processes of an attempt that was started before the
   * node was restarted. `done` is called when all descendants are gone.
   */
  killOrphan?(attemptId: string, process: ProcessIdentity | null, done: () => void): void;
  /**
   * Only for executors whose attempts run outside of the node. Stops watching an attempt, but lets it continue.
   * `ended` is not called.
   */
  release?(attemptId: string): void;
  /**
   * Only for these executors, too. Called when the result of an attempt is committed, possibly by a later process of the
   * node. `done` isn't called if the executor is closed first.
   */
  removeTraces?(traces: OutsideTraces, done: () => void): void;
  /** Kills running attempts and releases all resources. */
  close(done: () => void): void;
}

/** Where an attempt outside of the nodes has left its Kubernetes Job. */
export interface OutsideTraces extends Pick<AttemptRequest, 'executionId' | 'jobName'> {
  readonly cluster: string;
  readonly namespace: string;
}

/** The executors that send one message to a broker, or make one call to a service. */
export const clientKinds = ['gcppubsub', 'grpc', 'kafka', 'nats', 'rabbitmq'] as const;

export type ClientKind = (typeof clientKinds)[number];

/** Names of all built-in executors. */
export const executorNames = ['http', 'shell', 'container', 'kubernetes', ...clientKinds] as const;

/** Executors that start programs. */
export const executorsWithEnvironment: readonly string[] = ['shell', 'container', 'kubernetes'];

/**
 * Whether the job runs outside of the node that starts it, as a Kubernetes Job. Any node with this executor can then
 * continue to watch it. Without these settings, `kubernetes` is the name of a plugin.
 */
export const runsOutsideNodes = ({
  executor,
  executorConfig,
}: {
  readonly executor: string;
  readonly executorConfig: StringMap | null;
}): boolean => executor === 'kubernetes' && Boolean(executorConfig?.image || executorConfig?.template);

export type ExecutorName = (typeof executorNames)[number];

/**
 * Returns the key without the suffix `.file`. For executors that support it, `password.file` names a file that contains
 * the `password`.
 */
export const resolveConfigKey = (executor: string, key: string): string =>
  clientKinds.some((kind) => kind === executor) ? key.replace(/\.file$/, '') : key;

/** Names of all built-in processors. */
export const processorNames = [
  'elasticsearch',
  'email',
  'files',
  'fluent',
  'log',
  's3',
  'slack',
  'syslog',
  'webhook',
] as const;

export type ProcessorName = (typeof processorNames)[number];

export const isPluginProcessor = (name: string): boolean => !processorNames.some((builtIn) => builtIn === name);
