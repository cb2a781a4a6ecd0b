import { TailBuffer } from '../../common/tail-buffer.ts';
import { ApiRefusal, pause } from './client.ts';
import type { JobRequests } from './job-requests.ts';
import { kubernetesLimits } from './limits.ts';
import { LogPosition } from './log-position.ts';
import { mainContainerOf, type Pod, startedContainersOf } from './pod-state.ts';

const limits = {
  /** How often in a row reading a log may fail. */
  kubernetesLogTries: 5,
  /** How long the end of an attempt may be delayed until its logs are complete. */
  kubernetesLogMs: 30_000,
  /** How much of the end of its log is added to the output if a container other than the main one has failed. */
  kubernetesOtherLogBytes: 32_768,
} as const;

type Write = (part: Uint8Array) => void;

interface FollowedLog {
  readonly containerEnd: AbortController;
  readonly done: Promise<void>;
  /** Null for the main container, whose log is the output. */
  readonly tail: TailBuffer | null;
}

/**
 * Reads the logs of a pod's containers. All except those of sidecars are read while they are written, because Kubernetes
 * deletes the pod and its logs when the Job exceeds its deadline.
 */
export class PodLogs {
  readonly #job: JobRequests;
  readonly #first: string;
  readonly #write: Write;
  readonly #signal: AbortSignal;
  readonly #logs = new Map<string, FollowedLog>();

  /** `first` is the first container of the job's template. `signal` is aborted when the logs are no longer needed. */
  constructor(job: JobRequests, first: string, write: Write, signal: AbortSignal) {
    this.#job = job;
    this.#first = first;
    this.#write = write;
    this.#signal = signal;
  }

  /** Whether a container has started that isn't a sidecar. */
  get hasStarted(): boolean {
    return this.#logs.size > 0;
  }

  /** Must be called with each new state of the pod. */
  follow(pod: Pod): void {
    for (const { name, hasEnded } of startedContainersOf(pod)) {
      const known = this.#logs.get(name);
      const containerEnd = known?.containerEnd ?? new AbortController();
      if (hasEnded) containerEnd.abort();
      if (known !== undefined) continue;
      const tail = name === mainContainerOf(pod, this.#first) ? null : new TailBuffer(limits.kubernetesOtherLogBytes);
      const write: Write = tail === null ? this.#write : (part) => tail.add(part);
      const done = this.#read(pod, name, write, containerEnd.signal).catch((error: unknown) =>
        write(Buffer.from(`[carillon: the log can't be read: ${error instanceof Error ? error.message : error}]\n`)),
      );
      this.#logs.set(name, { containerEnd, done, tail });
    }
  }

  /** Completes the output after the end of the pod, and adds the logs of the containers that have `failed`. */
  async finish(failed: readonly string[]): Promise<void> {
    const needed = [...this.#logs].filter(([name, { tail }]) => tail === null || failed.includes(name));
    for (const { containerEnd } of this.#logs.values()) containerEnd.abort();
    await Promise.race([Promise.all(needed.map(([, { done }]) => done)), pause(limits.kubernetesLogMs, this.#signal)]);
    for (const [name, { tail }] of needed) {
      const bytes = tail?.bytes();
      if (bytes === undefined || bytes.length === 0) continue;
      this.#write(Buffer.from(`[carillon: log of the container ${name}]\n`));
      this.#write(bytes);
    }
  }

  /** Reads the log of a container until its end. `over` is aborted when the container has ended. */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  async #read(pod: Pod, container: string, write: Write, over: AbortSignal): Promise<void> {
    const signal = this.#signal;
    const path = `${this.#job.pathOf(pod)}/log`;
    const position = new LogPosition();
    let isComplete = false;
    for (let failures = 0; ; ) {
      // If the container ends while its log is read, the last lines may be missing, so it is read once more.
      const isLast = over.aborted;
      const { since } = position;
      const query = {
        container,
        timestamps: 'true',
        follow: String(!isLast),
        ...(since === null ? {} : { sinceTime: since }),
      };
      try {
        const reader = position.reader();
        for await (const chunk of await this.#job.client.open({ path, query }, signal)) {
          failures = 0;
          for (const part of reader.read(chunk)) write(part);
        }
        for (const part of reader.end()) write(part);
        if (isLast) return;
        isComplete = true;
      } catch (error) {
        // If the pod was deleted, its log can't be read once more.
        if (signal.aborted || (isComplete && error instanceof ApiRefusal && error.status === 404)) return;
        isComplete = false;
        // If the API server is unavailable, the log can be read later. If it refuses, the log may no longer exist.
        if (error instanceof ApiRefusal) failures += 1;
        if (failures === limits.kubernetesLogTries) throw error;
      }
      await pause(kubernetesLimits.kubernetesRetryMs * 2 ** failures, isLast ? signal : over);
    }
  }
}
