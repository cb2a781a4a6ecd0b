import { fieldOf, listIn, textIn } from '../../encoding/json-object.ts';
import { limitTime } from '../../platform/time-limit.ts';
import { ApiRefusal, type Call, isForbidden, type KubernetesClient, type WatchEvent } from './client.ts';
import { dryRun } from './dry-run.ts';
import type { Job, KubernetesEvent } from './job-state.ts';
import type { Pod } from './pod-state.ts';

const limits = {
  /** Time limit for reading events. They only explain a run, so they must not delay it for long. */
  kubernetesEventsMs: 2_000,
} as const;

/** Called before a request is repeated. It can end the request by throwing an error. */
type Unavailable = (why: Error) => void;

/** The requests about one Kubernetes Job. They only need the permissions in `job-role.yaml` of the Helm chart. */
export class JobRequests {
  readonly client: KubernetesClient;
  readonly namespace: string;
  readonly name: string;
  readonly #signal: AbortSignal;
  readonly #core: string;
  readonly #jobs: string;

  constructor(client: KubernetesClient, namespace: string, name: string, signal: AbortSignal) {
    this.client = client;
    this.namespace = namespace;
    this.name = name;
    this.#signal = signal;
    this.#core = `/api/v1/namespaces/${namespace}`;
    this.#jobs = `/apis/batch/v1/namespaces/${namespace}/jobs`;
  }

  get #job(): string {
    return `${this.#jobs}/${this.name}`;
  }

  get #ownPods(): Readonly<Record<string, string>> {
    return { labelSelector: `job-name=${this.name}` };
  }

  pathOf({ metadata }: Pod): string {
    return `${this.#core}/pods/${metadata.name}`;
  }

  /** Whether the namespace enforces the Pod Security level `restricted`. False if the agent may not read it. */
  async isRestricted(unavailable: Unavailable): Promise<boolean> {
    const namespace = await this.#call({ path: this.#core }, unavailable).catch(nullIf(isForbidden, isMissing));
    const labels = fieldOf(fieldOf(namespace, 'metadata'), 'labels');
    return textIn(labels, 'pod-security.kubernetes.io/enforce') === 'restricted';
  }

  /** Returns null if the Job already exists. */
  async create(body: unknown, unavailable: Unavailable): Promise<Job | null> {
    const call = { method: 'POST', path: this.#jobs, body } as const;
    return (await this.#call(call, unavailable).catch(nullIf(alreadyExists))) as Job | null;
  }

  /** Lets the API server check the Job without storing it. Throws if it is refused. */
  async tryCreate(body: unknown, unavailable: Unavailable): Promise<void> {
    await this.#call({ method: 'POST', path: this.#jobs, query: dryRun, body }, unavailable);
  }

  async createSecret(body: unknown, unavailable: Unavailable): Promise<void> {
    await this.#call({ method: 'POST', path: `${this.#core}/secrets`, body }, unavailable).catch(nullIf(alreadyExists));
  }

  async resume(unavailable: Unavailable): Promise<void> {
    const call = { method: 'PATCH', path: this.#job, body: { spec: { suspend: false } } } as const;
    await this.#call(call, unavailable).catch(nullIf(isMissing));
  }

  /** Returns null if the Job doesn't exist. */
  async read(unavailable: Unavailable): Promise<Job | null> {
    return (await this.#call({ path: this.#job }, unavailable).catch(nullIf(isMissing))) as Job | null;
  }

  async hasPod(unavailable: Unavailable): Promise<boolean> {
    const list = await this.#call({ path: `${this.#core}/pods`, query: this.#ownPods }, unavailable);
    return listIn(list, 'items').length > 0;
  }

  watchPods(): AsyncGenerator<WatchEvent> {
    return this.client.watch(`${this.#core}/pods`, this.#ownPods, this.#signal);
  }

  /**
   * Returns the events of the pod or, if it is null, of the Job, oldest first. The list is empty if the API server doesn't
   * respond in time, and null if the agent may not read it.
   */
  async events(pod: Pod | null): Promise<readonly KubernetesEvent[] | null> {
    const [kind, name] = pod === null ? ['Job', this.name] : ['Pod', pod.metadata.name];
    const query = { fieldSelector: `involvedObject.kind=${kind},involvedObject.name=${name}` };
    const limit = limitTime(this.#signal, limits.kubernetesEventsMs);
    try {
      const list = await this.client.call({ path: `${this.#core}/events`, query }, limit.signal);
      const timeOf = (event: unknown): number =>
        Date.parse(textIn(event, 'lastTimestamp') || textIn(event, 'eventTime').replace(/\.\d+/, '')) || 0;
      return listIn(list, 'items')
        .toSorted((a, b) => timeOf(a) - timeOf(b))
        .map((one) => ({ type: textIn(one, 'type'), reason: textIn(one, 'reason'), message: textIn(one, 'message') }));
    } catch (error) {
      return isForbidden(error) ? null : [];
    } finally {
      limit.clear();
    }
  }

  /**
   * Asks Kubernetes to end the Job, in the first way that the agent's role allows. Returns the first refusal if there is
   * none. The Job gets no second pod, because its `backoffLimit` is 0.
   */
  async stop(pod: Pod | null, graceMs: number): Promise<ApiRefusal | null> {
    // With 0, the API server would forget the pod immediately, although its containers may still be running.
    const gracePeriodSeconds = Math.max(1, Math.ceil(graceMs / 1_000));
    const ways: readonly Call[] = [
      ...(pod === null ? [] : [{ method: 'DELETE', path: this.pathOf(pod), body: { gracePeriodSeconds } } as const]),
      { method: 'DELETE', path: this.#job, body: { propagationPolicy: 'Foreground' } },
      // When the deadline has passed, the Job controller deletes the pod.
      { method: 'PATCH', path: this.#job, body: { spec: { activeDeadlineSeconds: 1 } } },
    ];
    let refusal: ApiRefusal | null = null;
    for (const way of ways) {
      try {
        await this.#call(way);
        return null;
      } catch (error) {
        if (!(error instanceof ApiRefusal) || isMissing(error)) return null;
        refusal ??= error;
      }
    }
    return refusal;
  }

  /** Deletes the Job, its pod and its Secret. */
  async remove(): Promise<void> {
    await this.#call({ method: 'DELETE', path: this.#job, body: { propagationPolicy: 'Background' } });
  }

  #call(call: Call, unavailable?: Unavailable): Promise<unknown> {
    return this.client.call(call, this.#signal, unavailable);
  }
}

const isMissing = (error: unknown): boolean => error instanceof ApiRefusal && error.status === 404;
const alreadyExists = (error: unknown): boolean => error instanceof ApiRefusal && error.reason === 'AlreadyExists';

const nullIf =
  (...expected: readonly ((error: unknown) => boolean)[]) =>
  (error: unknown): null => {
    if (expected.some((matches) => matches(error))) return null;
    throw error;
  };
