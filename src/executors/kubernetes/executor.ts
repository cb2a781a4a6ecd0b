import { setMaxListeners } from 'node:events';
import type { AttemptEvents, AttemptHandle, AttemptRequest, Executor } from '../../state/jobs/executors.ts';
import { type AccessOptions, readAccess } from './access.ts';
import { type AttemptOptions, KubernetesAttempt } from './attempt.ts';
import { KubernetesClient } from './client.ts';

const limits = {
  /** How long the address and certificates of a cluster are used before they are read again. */
  kubernetesAccessMs: 600_000,
} as const;

export interface KubernetesExecutorOptions extends AccessOptions, AttemptOptions {}

/** Runs jobs as Kubernetes Jobs (see docs/reference/kubernetes-jobs.md). */
export const createKubernetesExecutor = (options: KubernetesExecutorOptions): Executor =>
  new KubernetesExecutor(options);

class KubernetesExecutor implements Executor {
  readonly #options: KubernetesExecutorOptions;
  readonly #running = new Map<string, KubernetesAttempt>();
  /** Attempts whose result isn't committed yet. Until then, another agent may need their Jobs. */
  readonly #ended = new Map<string, KubernetesAttempt>();
  readonly #clients = new Map<string, { readonly client: Promise<KubernetesClient>; readonly untilMs: number }>();
  readonly #closing = new AbortController();

  constructor(options: KubernetesExecutorOptions) {
    this.#options = options;
    // Each request that deletes a Job listens to this signal.
    setMaxListeners(0, this.#closing.signal);
  }

  start(request: AttemptRequest, events: AttemptEvents): AttemptHandle {
    const { executionId: attemptId } = request;
    const attempt = new KubernetesAttempt(request, events, this.#options, (cluster) => this.#client(cluster));
    this.#running.set(attemptId, attempt);
    void attempt.run().then((hasEnded) => {
      this.#running.delete(attemptId);
      if (hasEnded) this.#ended.set(attemptId, attempt);
    });
    return attempt;
  }

  release(attemptId: string): void {
    this.#running.get(attemptId)?.release();
    this.#ended.delete(attemptId);
  }

  settled(attemptId: string): void {
    const attempt = this.#ended.get(attemptId);
    this.#ended.delete(attemptId);
    void attempt?.remove(this.#closing.signal);
  }

  close(done: () => void): void {
    for (const attempt of this.#running.values()) attempt.release();
    this.#closing.abort();
    setImmediate(done);
  }

  /** Settings are read again from time to time, because certificates are replaced before they expire. */
  #client(cluster: string): Promise<KubernetesClient> {
    const known = this.#clients.get(cluster);
    if (known !== undefined && performance.now() < known.untilMs) return known.client;
    const client = readAccess(this.#options, cluster).then((access) => new KubernetesClient(access));
    this.#clients.set(cluster, { client, untilMs: performance.now() + limits.kubernetesAccessMs });
    client.catch(() => this.#clients.delete(cluster));
    return client;
  }
}
