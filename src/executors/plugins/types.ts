import type { StringMap } from '../../common/string-map.ts';
import type { AttemptEvents, AttemptHandle, ProcessIdentity } from '../../state/jobs/executors.ts';

/** The configuration of a plugin, which is an executor or a processor. */
export type PluginSettings = PluginKind & {
  /** Config keys whose values are hidden when a job is displayed. */
  readonly secrets?: readonly string[];
};

type PluginKind =
  /**
   * A program that is started for each call. `config` supports the keys of the `shell` executor, such as `command`,
   * `env` and `timeout`.
   */
  | { readonly type: 'program'; readonly config: StringMap }
  /** A JavaScript module, which runs in separate processes. */
  | { readonly type: 'module'; readonly path: string; readonly environment: StringMap; readonly timeoutMs: number }
  /**
   * A program that was made for Dkron v4. The same process handles many calls. It is ended when it has been idle for a
   * while.
   */
  | { readonly type: 'dkron'; readonly path: string; readonly timeoutMs: number };

/** The configuration of all executors, or of all processors, by plugin name. */
export type PluginTable = Readonly<Record<string, PluginSettings>>;

/** A single call of a plugin. */
export interface PluginCall {
  /** A unique id, by which the processes of a plugin program can be found. */
  readonly id: string;
  readonly jobName: string;
  readonly scheduledAtMs: number;
  readonly attempt: number;
  /** The plugin's input. A program gets it as a line of JSON. */
  readonly message: Readonly<Record<string, unknown>>;
  /** If the output is longer than this, only this number of bytes at its end is kept. */
  readonly outputLimitBytes: number;
}

export interface PluginResult {
  readonly success: boolean;
  /** The error message, without a newline. Empty if the call succeeded. */
  readonly error: string;
  readonly output: Uint8Array;
  readonly droppedBytes: number;
  /**
   * Whether the plugin returned an output, even if it is empty. Without one, a processor leaves the output unchanged.
   */
  readonly hasOutput: boolean;
  /** Whether `output` replaces the parts that were sent while the plugin was running. */
  readonly isReplaced?: boolean;
}

/**
 * `ended` is called exactly once, after the last `output`. None of these functions is called before `run` has returned.
 */
export interface PluginEvents {
  started?: AttemptEvents['started'];
  output?(chunk: Uint8Array): void;
  ended(result: PluginResult): void;
}

/** Runs a plugin. Whatever the plugin does, each call ends with a result and doesn't affect other calls. */
export interface PluginRunner {
  run(call: PluginCall, events: PluginEvents): AttemptHandle;
  /** See `Executor.killOrphan`. Only available if the plugin runs as a process that can survive the node. */
  killOrphan?(id: string, process: ProcessIdentity | null, done: () => void): void;
  /** Ends all running calls. */
  close(done: () => void): void;
}
