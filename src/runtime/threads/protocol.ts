import type { MessagePort } from 'node:worker_threads';
import type { SharedMetrics } from '../counters.ts';
import type { LogFormat, LogLine } from '../log.ts';
import type { HostEvent } from '../platform.ts';
import type { LogLevel } from '../types.ts';

/** A message port that leads directly to another thread. */
export interface PeerPort {
  readonly thread: string;
  readonly port: MessagePort;
}

/** The task of a worker thread, which runs this actor until it ends. */
export interface ThreadTask {
  readonly node: string;
  readonly actor: string;
  readonly incarnation: number;
  /** URL of the module that implements the actor. */
  readonly module: string;
  readonly config: unknown;
  readonly placement: readonly (readonly [actor: string, thread: string])[];
  readonly metrics: SharedMetrics;
  readonly logLevel: LogLevel;
  /** File descriptor to which fatal errors are written synchronously. */
  readonly logDescriptor: number;
  readonly logFormat: LogFormat;
  readonly checkAlways: boolean;
  /** A counter in shared memory, which increases at the beginning and at the end of each turn of the actor. */
  readonly turnCounter: Int32Array;
  /** Port for messages between this thread and the main thread. It closes when this thread ends. */
  readonly control: MessagePort;
  readonly peers: readonly PeerPort[];
}

/** A further actor for a thread that is already running (`ChildSpec.guestOf`). */
export type GuestTask = Pick<ThreadTask, 'actor' | 'incarnation' | 'module' | 'config' | 'turnCounter'>;

export type ToThread =
  | { readonly type: 'stop'; readonly actor: string }
  | ({ readonly type: 'startGuest' } & GuestTask)
  | { readonly type: 'ping'; readonly everyMs: number }
  | ({ readonly type: 'connect' } & PeerPort);

/**
 * Messages from a thread to the main thread. There is none for a failure of the thread's own actor, because the
 * thread then ends with the error.
 */
export type FromThread =
  | { readonly type: 'event'; readonly event: Exclude<HostEvent, { type: 'failed' }> }
  /** `error` is null if the guest has stopped normally. */
  | { readonly type: 'guestEnded'; readonly actor: string; readonly error: string | null }
  /** Response to a ping. It shows that the thread's event loop isn't blocked. */
  | { readonly type: 'pong' }
  /** Path of the file in which the system reports how long the thread has waited for CPU time. */
  | { readonly type: 'waits'; readonly file: string }
  | { readonly type: 'log'; readonly lines: readonly LogLine[] };
