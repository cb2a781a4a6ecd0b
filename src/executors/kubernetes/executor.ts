import { TailBuffer } from '../../common/tail-buffer.ts';
import { type KubernetesConfig, readKubernetesConfig } from '../../state/jobs/definition/kubernetes-config.ts';
import type {
  ExecutionEvents,
  ExecutionHandle,
  ExecutionRequest,
  ExecutionResult,
  Executor,
} from '../../state/jobs/executors.ts';
import type { PodFacts } from '../../state/runs/execution-result.ts';
import { type AccessOptions, fieldOf, readAccess, textIn } from './access.ts';
import { ApiRefusal, KubernetesClient, pause } from './client.ts';
import { dryRun, dryRunPrefix } from './dry-run.ts';
import { createManifests, executionKey, kubernetesJobName } from './job-manifest.ts';
import { kubernetesLimits } from './limits.ts';
import { followLog } from './pod-log.ts';
import { mainContainerOf, type Pod, type PodState, stateOf } from './pod-state.ts';

const limits = {
  /**
   * How long the API server may be unavailable when a run starts. A run that has started waits until it is available
   * again.
   */
  kubernetesSilenceMs: 300_000,
  /** How long the address and certificates of a cluster are used before they are read again. */
  kubernetesAccessMs: 600_000,
  /** How long the end of an execution may be delayed until its log is complete, and for reading its events. */
  kubernetesLogMs: 30_000,
  kubernetesEventsMs: 2_000,
  /** Number and length of the events that are stored with an execution. */
  kubernetesEvents: 10,
  kubernetesEventCharacters: 300,
  /** How long a pod may have an error that prevents its start, such as a missing image, before the run fails. */
  kubernetesFaultMs: 60_000,
  /** If a Kubernetes Job has no pod yet, the reason is read at this interval. */
  kubernetesJobCheckMs: 5_000,
} as const;

export interface KubernetesExecutorOptions extends AccessOptions {
  /** Time between SIGTERM and SIGKILL for a pod that exceeds its `timeout` or is evicted. */
  readonly stopGraceMs: number;
  /** How long a pod may have an error that prevents its start, such as a missing image, until the run fails. */
  readonly faultMs?: number;
}

/** Runs jobs as Kubernetes Jobs (see docs/reference/executors.md). */
export const createKubernetesExecutor = (options: KubernetesExecutorOptions): Executor =>
  new KubernetesExecutor(options);

class KubernetesExecutor implements Executor {
  readonly #options: KubernetesExecutorOptions;
  readonly #running = new Map<string, KubernetesExecution>();
  /** Executions whose result isn't committed yet. Until then, another agent may need their Jobs. */
  readonly #ended = new Map<string, KubernetesExecution>();
  readonly #clients = new Map<string, { readonly client: Promise<KubernetesClient>; readonly untilMs: number }>();
  readonly #closing = new AbortController();

  constructor(options: KubernetesExecutorOptions) {
    this.#options = options;
  }

  start(request: ExecutionRequest, events: ExecutionEvents): ExecutionHandle {
    const { executionId } = request;
    const execution = new KubernetesExecution(request, events, this.#options, (cluster) => this.#client(cluster));
    this.#running.set(executionId, execution);
    void execution.run().then((hasEnded) => {
      this.#running.delete(executionId);
      if (hasEnded) this.#ended.set(executionId, execution);
    });
    return execution;
  }

  release(executionId: string): void {
    this.#running.get(executionId)?.release();
    this.#ended.delete(executionId);
  }

  settled(executionId: string): void {
    const execution = this.#ended.get(executionId);
    this.#ended.delete(executionId);
    void execution?.remove(this.#closing.signal);
  }

  close(done: () => void): void {
    for (const execution of this.#running.values()) execution.release();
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

/** Thrown if there is no exit code, because the pod has not run. The message gives the reason. */
class NotRun extends Error {
  override readonly name = 'NotRun';
}

const stoppedEarly = 'stopped before its start';

type Ended = PodState & { readonly type: 'ended' };

const jobsOf = (namespace: string): string => `/apis/batch/v1/namespaces/${namespace}/jobs`;
const podsOf = (namespace: string): string => `/api/v1/namespaces/${namespace}/pods`;

/**
 * An execution of a `kubernetes` job, from creating its Kubernetes Job to reading its result. If the Job already exists,
 * another agent has created it, or this one before a restart. Then this agent continues to watch it.
 */
class KubernetesExecution implements ExecutionHandle {
  readonly #request: ExecutionRequest;
  readonly #events: ExecutionEvents;
  readonly #options: KubernetesExecutorOptions;
  readonly #connect: (cluster: string) => Promise<KubernetesClient>;
  readonly #output: TailBuffer;
  readonly #name: string;
  /** The grace period in the template, which takes precedence over `--stop-grace`. */
  #ownGraceSeconds: number | null = null;
  /** Aborts everything when the execution has ended or is released. */
  readonly #over = new AbortController();
  /** Aborted when the execution is asked to stop. */
  readonly #halt = new AbortController();
  /** Aborted when the main container has ended. */
  readonly #containerEnd = new AbortController();
  /** When the pod receives SIGKILL, in ms of `performance.now()`. Infinite if it isn't stopped. */
  #killAtMs = Number.POSITIVE_INFINITY;
  #client: KubernetesClient | null = null;
  #namespace = '';
  #pod: Pod | null = null;
  /** Why this agent itself has stopped the pod. Empty if it hasn't. */
  #verdict = '';
  #log: Promise<void> | null = null;
  #isReleased = false;
  readonly #notes = new Set<string>();

  constructor(
    request: ExecutionRequest,
    events: ExecutionEvents,
    options: KubernetesExecutorOptions,
    connect: (cluster: string) => Promise<KubernetesClient>,
  ) {
    this.#request = request;
    this.#events = events;
    this.#options = options;
    this.#connect = connect;
    this.#output = new TailBuffer(request.outputLimitBytes);
    this.#name = kubernetesJobName(request);
  }

  /** Runs the Job. Returns false if the execution was released before its end. */
  async run(): Promise<boolean> {
    // Waits for a moment, because `ended` must not be called before `start` has returned.
    await Promise.resolve();
    let error: string;
    try {
      error = await this.#run();
    } catch (thrown) {
      error = `kubernetes: ${thrown instanceof Error ? thrown.message : String(thrown)}`;
    }
    if (this.#isReleased) return false;
    const pod = await this.#facts();
    if (this.#isReleased) return false;
    this.#over.abort();
    this.#events.ended({ success: error === '', error, ...this.written(), ...(pod === null ? {} : { pod }) });
    return true;
  }

  stop(graceMs: number): void {
    this.#killAtMs = Math.min(this.#killAtMs, performance.now() + graceMs);
    this.#halt.abort();
    if (this.#client !== null) void this.#terminate(this.#client);
  }

  /** Stops watching the Job, which continues. Another agent, or this one after a restart, reads its result. */
  release(): void {
    this.#isReleased = true;
    this.#over.abort();
  }

  written(): Pick<ExecutionResult, 'output' | 'droppedBytes'> {
    return { output: this.#output.bytes(), droppedBytes: this.#output.droppedBytes };
  }

  /** Deletes the Job, its pod and its Secret. */
  async remove(signal: AbortSignal): Promise<void> {
    await this.#delete('Background', signal).catch(() => undefined);
  }

  /** Returns the error message, or an empty string if the run succeeded. */
  async #run(): Promise<string> {
    const read = readKubernetesConfig(this.#request.config);
    if (!read.ok) throw new NotRun(read.error);
    const { config } = read;
    if (config.cluster.startsWith(dryRunPrefix)) return await this.#tryCreate(config);
    const client = await this.#connect(config.cluster);
    this.#ownGraceSeconds = config.template.spec.terminationGracePeriodSeconds ?? null;
    this.#namespace = config.namespace || client.access.namespace;
    await this.#create(client, config);
    this.#client = client;
    if (this.#halt.signal.aborted) void this.#terminate(client);
    const end = await Promise.race([this.#untilEnd(client), this.#watchJob(client)]);
    this.#containerEnd.abort();
    await Promise.race([this.#log, pause(limits.kubernetesLogMs, this.#over.signal)]);
    return this.#errorOf(end, config);
  }

  /** Lets the API server check the Job without storing it. Throws if it is refused. */
  async #tryCreate(config: KubernetesConfig): Promise<string> {
    const client = await this.#connect(config.cluster.slice(dryRunPrefix.length));
    const { job } = createManifests(config, this.#request, this.#options.stopGraceMs);
    const path = jobsOf(config.namespace || client.access.namespace);
    const signal = AbortSignal.any([this.#over.signal, AbortSignal.timeout(limits.kubernetesSilenceMs)]);
    await client.call({ method: 'POST', path, query: dryRun, body: job }, signal);
    return '';
  }

  /** Creates the Job, unless it exists. */
  async #create(client: KubernetesClient, config: KubernetesConfig): Promise<void> {
    const { signal } = this.#over;
    const path = jobsOf(this.#namespace);
    const { job, secret } = createManifests(config, this.#request, this.#options.stopGraceMs);
    const untilMs = performance.now() + limits.kubernetesSilenceMs;
    const unavailable = (why: Error): void => {
      this.#note(why.message);
      if (performance.now() > untilMs || this.#halt.signal.aborted) throw why;
    };
    // If the execution was asked to stop, its Job may exist, but must not be created.
    const isStopped = this.#halt.signal.aborted;
    const created = isStopped
      ? null
      : await createOrNull(client.call({ method: 'POST', path, body: job }, signal, unavailable));
    const found = created ?? (await this.#existing(client, unavailable));
    if (secret !== null && fieldOf(fieldOf(found, 'spec'), 'suspend') === true) {
      const uid = textIn(fieldOf(found, 'metadata'), 'uid');
      const secrets = `/api/v1/namespaces/${this.#namespace}/secrets`;
      await createOrNull(client.call({ method: 'POST', path: secrets, body: secret(uid) }, signal, unavailable));
      if (this.#halt.signal.aborted) return;
      const body = { spec: { suspend: false } };
      await client.call({ method: 'PATCH', path: `${path}/${this.#name}`, body }, signal, unavailable);
    }
  }

  async #existing(client: KubernetesClient, unavailable: (why: Error) => void): Promise<unknown> {
    try {
      const found = await client.call(
        { path: `${jobsOf(this.#namespace)}/${this.#name}` },
        this.#over.signal,
        unavailable,
      );
      const owner = textIn(fieldOf(fieldOf(found, 'metadata'), 'annotations'), executionKey);
      if (owner === this.#request.executionId) return found;
      throw new NotRun(`the Kubernetes Job ${this.#name} already exists, but doesn't belong to this execution`);
    } catch (error) {
      if (isMissing(error)) throw new NotRun(stoppedEarly);
      throw error;
    }
  }

  /**
   * Waits until the pod has ended. For some time, this continues even if the agent has no permission, because an API
   * server that has just started may not know the permissions yet.
   */
  async #untilEnd(client: KubernetesClient): Promise<Ended> {
    for (let refusedAtMs: number | null = null; ; ) {
      const startedAtMs = performance.now();
      try {
        return await this.#watchPod(client);
      } catch (error) {
        const isForbidden = error instanceof ApiRefusal && (error.status === 401 || error.status === 403);
        // The refusals only count as one if there was no successful watch between them.
        if (startedAtMs + kubernetesLimits.maxKubernetesRetryMs < performance.now()) refusedAtMs = null;
        refusedAtMs ??= performance.now();
        if (!isForbidden || performance.now() - refusedAtMs > limits.kubernetesSilenceMs) throw error;
        this.#note(error.message);
        await pause(kubernetesLimits.maxKubernetesRetryMs / 2, this.#over.signal);
      }
    }
  }

  /** Follows the pod until it has ended. */
  async #watchPod(client: KubernetesClient): Promise<Ended> {
    const query = { labelSelector: `job-name=${this.#name}` };
    let cancelFault: (() => void) | null = null;
    for await (const { type, object } of client.watch(podsOf(this.#namespace), query, this.#over.signal)) {
      const pod = object as Pod;
      const isNew = this.#pod === null;
      this.#pod = pod;
      const state = stateOf(pod);
      if (isNew && this.#halt.signal.aborted) void this.#terminate(client);
      if (state.type !== 'waiting') this.#log ??= this.#readLog(client, pod);
      if (state.type === 'ended') return state;
      if (type === 'DELETED') {
        const why = this.#halt.signal.aborted && state.type === 'waiting' ? stoppedEarly : 'its pod was deleted';
        return { type: 'ended', exitCode: null, failed: null, why };
      }
      if (state.type !== 'waiting' || !state.isFault) {
        cancelFault?.();
        cancelFault = null;
      } else cancelFault ??= this.#failLater(client);
      if (state.type === 'waiting' && state.why !== '') this.#note(state.why);
    }
    throw new NotRun('its pod is no longer watched');
  }

  /** Ends the run if the pod still can't start after some time. Returns a function that cancels this. */
  #failLater(client: KubernetesClient): () => void {
    const fail = (): void => {
      const state = this.#pod === null ? null : stateOf(this.#pod);
      if (state?.type !== 'waiting') return;
      this.#verdict = state.why;
      this.stop(0);
      void this.#terminate(client);
    };
    const timer = setTimeout(fail, this.#options.faultMs ?? limits.kubernetesFaultMs);
    const cancel = (): void => clearTimeout(timer);
    this.#over.signal.addEventListener('abort', cancel);
    return cancel;
  }

  /** While there is no pod, looks for the reason. Ends if there won't be one. */
  async #watchJob(client: KubernetesClient): Promise<Ended> {
    const { signal } = this.#over;
    const path = `${jobsOf(this.#namespace)}/${this.#name}`;
    while (!signal.aborted) {
      await pause(this.#halt.signal.aborted ? kubernetesLimits.kubernetesRetryMs : limits.kubernetesJobCheckMs, signal);
      if (this.#pod !== null) break;
      let job: unknown;
      try {
        job = await client.call({ path }, signal);
      } catch (error) {
        // `#untilEnd` handles all other errors.
        if (this.#pod !== null || !isMissing(error)) continue;
        const why = this.#halt.signal.aborted ? stoppedEarly : 'its Kubernetes Job was deleted';
        throw new NotRun(this.#verdict || why);
      }
      for (const { type, reason, message } of await this.#readEvents(client, 'Job'))
        if (type === 'Warning') this.#note(`${reason}: ${message}`);
      const conditions = fieldOf(fieldOf(job, 'status'), 'conditions');
      for (const condition of Array.isArray(conditions) ? conditions : []) {
        if (textIn(condition, 'status') !== 'True' || this.#pod !== null) continue;
        // The pod may have been removed while no agent was running.
        if (textIn(condition, 'type') === 'Complete') return { type: 'ended', exitCode: 0, failed: null, why: '' };
        if (textIn(condition, 'type') === 'Failed')
          return {
            type: 'ended',
            exitCode: null,
            failed: null,
            why: `${textIn(condition, 'reason')}: ${textIn(condition, 'message')}`,
          };
      }
    }
    return new Promise(() => undefined);
  }

  async #readEvents(client: KubernetesClient, kind: 'Job' | 'Pod') {
    const name = kind === 'Job' ? this.#name : (this.#pod?.metadata.name ?? '');
    const query = { fieldSelector: `involvedObject.kind=${kind},involvedObject.name=${name}` };
    const path = `/api/v1/namespaces/${this.#namespace}/events`;
    const signal = AbortSignal.any([this.#over.signal, AbortSignal.timeout(limits.kubernetesEventsMs)]);
    const list = await client.call({ path, query }, signal).catch(() => null);
    const items = fieldOf(list, 'items');
    return (Array.isArray(items) ? items : []).map((event: unknown) => ({
      type: textIn(event, 'type'),
      reason: textIn(event, 'reason'),
      message: textIn(event, 'message'),
    }));
  }

  async #facts(): Promise<PodFacts | null> {
    const pod = this.#pod;
    if (this.#client === null) return null;
    const events = pod === null ? [] : await this.#readEvents(this.#client, 'Pod');
    return {
      namespace: this.#namespace,
      name: pod?.metadata.name ?? '',
      node: pod?.spec?.nodeName ?? '',
      events: events
        .slice(-limits.kubernetesEvents)
        .map(({ reason, message }) => `${reason}: ${message}`.slice(0, limits.kubernetesEventCharacters)),
    };
  }

  async #readLog(client: KubernetesClient, pod: Pod): Promise<void> {
    const path = `${podsOf(this.#namespace)}/${pod.metadata.name}`;
    const source = { path, container: mainContainerOf(pod) };
    try {
      await followLog(client, source, (part) => this.#write(part), this.#containerEnd.signal, this.#over.signal);
    } catch (error) {
      this.#write(
        Buffer.from(`[carillon: the log can't be read: ${error instanceof Error ? error.message : error}]\n`),
      );
    }
  }

  /**
   * Asks the pod to end. If there is none yet, deletes the Job instead. The Job has no second pod, because its
   * `backoffLimit` is 0.
   */
  async #terminate(client: KubernetesClient): Promise<void> {
    const { signal } = this.#over;
    const pod = this.#pod;
    if (pod === null) {
      await this.#delete('Foreground', signal).catch(() => undefined);
      return;
    }
    // With 0, the API server would forget the pod immediately, although its containers may still be running.
    const seconds = Math.max(1, this.#ownGraceSeconds ?? Math.ceil((this.#killAtMs - performance.now()) / 1_000));
    const body = { gracePeriodSeconds: seconds, preconditions: { uid: pod.metadata.uid } };
    const path = `${podsOf(this.#namespace)}/${pod.metadata.name}`;
    await client.call({ method: 'DELETE', path, body }, signal).catch(() => undefined);
  }

  async #delete(propagationPolicy: 'Background' | 'Foreground', signal: AbortSignal): Promise<void> {
    const path = `${jobsOf(this.#namespace)}/${this.#name}`;
    await this.#client?.call({ method: 'DELETE', path, body: { propagationPolicy } }, signal);
  }

  #errorOf({ exitCode, failed, why }: Ended, { successCodes, memory }: KubernetesConfig): string {
    const reason = this.#verdict || why;
    if (reason === '' && failed === null && exitCode !== null && successCodes.has(exitCode)) return '';
    const place = failed === null ? '' : `container ${failed}: `;
    const limit =
      reason.startsWith('OOMKilled') && memory !== '' ? ` (mem_limit ${this.#request.config.mem_limit})` : '';
    const parts = [exitCode === null ? '' : `exit status ${exitCode}`, `${reason}${limit}`];
    return `${place}${parts.filter((part) => part !== '').join(': ')}`;
  }

  /** Adds the reason to the output for which the pod can't start. Each reason is only written once. */
  #note(why: string): void {
    if (this.#notes.has(why) || this.#over.signal.aborted) return;
    this.#notes.add(why);
    this.#write(Buffer.from(`[carillon: waiting: ${why}]\n`));
  }

  #write(piece: Uint8Array): void {
    if (this.#isReleased) return;
    this.#output.add(piece);
    this.#events.output(piece);
  }
}

const isMissing = (error: unknown): boolean => error instanceof ApiRefusal && error.status === 404;

/** Returns null if the object already exists. */
async function createOrNull(created: Promise<unknown>): Promise<unknown> {
  try {
    return await created;
  } catch (error) {
    if (error instanceof ApiRefusal && error.status === 409) return null;
    throw error;
  }
}
