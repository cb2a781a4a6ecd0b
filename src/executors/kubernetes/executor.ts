import { setMaxListeners } from 'node:events';
import type {
  AttemptEvents,
  AttemptHandle,
  AttemptRequest,
  Executor,
  OutsideTraces,
} from '../../state/jobs/executors.ts';
import { type AccessOptions, readAccess } from './access.ts';
import { type AttemptOptions, KubernetesAttempt } from './attempt.ts';
import { KubernetesClient } from './client.ts';
import { kubernetesJobName } from './job-manifest.ts';
import { JobRequests } from './job-requests.ts';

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
    void attempt.run().then(() => this.#running.delete(attemptId));
    return attempt;
  }

  release(attemptId: string): void {
    this.#running.get(attemptId)?.release();
  }

  /** If the Job can't be deleted, Kubernetes deletes it later. */
  removeTraces(traces: OutsideTraces, done: () => void): void {
    const { signal } = this.#closing;
    void this.#client(traces.cluster)
      .then((client) => new JobRequests(client, traces.namespace, kubernetesJobName(traces), signal).remove())
      .catch(() => undefined)
      .then(() => {
        if (!signal.aborted) done();
      });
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
