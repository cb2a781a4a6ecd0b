import { setMaxListeners } from 'node:events';
import { TailBuffer } from '../../common/tail-buffer.ts';
import { goDurationMs } from '../../encoding/go-text.ts';
import { systemTimers } from '../../platform/timers.ts';
import { type KubernetesConfig, readKubernetesConfig } from '../../state/jobs/definition/kubernetes-config.ts';
import { interpreterOf } from '../../state/jobs/definition/script-config.ts';
import type { AttemptEvents, AttemptHandle, AttemptRequest, ExecutorResult } from '../../state/jobs/executors.ts';
import type { PodFacts } from '../../state/runs/attempts/attempt-result.ts';
import { isSameProgress, noProgress, type OutsideProgress } from '../../state/runs/attempts/outside-progress.ts';
import { scriptFileName } from '../script-file.ts';
import { isForbidden, type KubernetesClient, pause } from './client.ts';
import { dryRunPrefix } from './dry-run.ts';
import { createManifests, keyOfAttempt, kubernetesJobName } from './job-manifest.ts';
import { JobRequests } from './job-requests.ts';
import {
  endByPhase,
  errorOf,
  exceededLimitOf,
  exitCodeOf,
  type Job,
  type JobEnd,
  jobEndOf,
  obstacleIn,
} from './job-state.ts';
import { kubernetesLimits } from './limits.ts';
import { PodLogs } from './pod-logs.ts';
import { endOf, hasEnded, isWorking, mainContainerOf, type Obstacle, obstacleOf, type Pod } from './pod-state.ts';

const limits = {
  /**
   * How long the API server may be unavailable when a run starts. A run that has started waits until it is available
   * again.
   */
  kubernetesSilenceMs: 300_000,
  /** Number of events that are stored with an attempt. */
  kubernetesEvents: 10,
  /** Longest stored event, and longest reason why a run waits. */
  kubernetesEventCharacters: 300,
  /** How long a pod may have an error that prevents its start, such as a missing image, before the run fails. */
  kubernetesFaultMs: 60_000,
  /** How long Kubernetes may take to end a pod after its grace period, or to apply a `timeout`. */
  kubernetesConfirmMs: 60_000,
  /** After each change of its pod, a Job is read again after this time. The pause doubles up to the maximum. */
  kubernetesCheckMs: 50,
  maxKubernetesCheckMs: 5_000,
  /** Short waits are normal. Events are only read when the pause has reached this length. */
  kubernetesExplainMs: 800,
} as const;

export interface AttemptOptions {
  /** Time between SIGTERM and SIGKILL for a pod that exceeds its `timeout` or is evicted. */
  readonly stopGraceMs: number;
  /** Replace `kubernetesFaultMs` and `kubernetesConfirmMs`. */
  readonly faultMs?: number;
  readonly confirmMs?: number;
}

type Outcome = Pick<ExecutorResult, 'error' | 'isFinal' | 'exitCode' | 'way'>;

const stoppedEarly = 'stopped before its start';
const withoutEvents =
  "the pod hasn't started. To see why, allow the agent to list events, or run kubectl describe job --namespace";
const restrictedAdvice =
  'Allow the agent to get this namespace, so that it can read its Pod Security level, or use a template with a securityContext';

/**
 * An attempt of a `kubernetes` job, from creating its Kubernetes Job to reading its result. If the Job already exists,
 * another agent has created it, or this one before a restart. Then this agent continues to watch it.
 */
export class KubernetesAttempt implements AttemptHandle {
  readonly #request: AttemptRequest;
  readonly #events: AttemptEvents;
  readonly #options: AttemptOptions;
  readonly #connect: (cluster: string) => Promise<KubernetesClient>;
  readonly #output: TailBuffer;
  /** Aborts everything when the attempt has ended or is released. */
  readonly #over = new AbortController();
  /** Aborted and replaced when the pod changes or a stop is requested, so that the Job is checked again. */
  #change = new AbortController();
  /** When the pod receives SIGKILL, in ms of `performance.now()`. Null if it isn't stopped. */
  #killAtMs: number | null = null;
  /** The grace period in the template, which takes precedence over `--stop-grace`. */
  #ownGraceSeconds: number | null = null;
  /** Null until the Job was created or looked up. */
  #job: JobRequests | null = null;
  #pod: Pod | null = null;
  #isPodOver = false;
  /** Why this agent itself has stopped the Job. Empty if it hasn't. */
  #verdict = '';
  #fault: { readonly why: string; readonly sinceMs: number } | null = null;
  #progress = noProgress;
  /** Ends the run without a confirmation from Kubernetes. */
  #giveUp: () => void = () => undefined;
  #cancelRepeatedStop: () => void = () => undefined;
  #isReleased = false;
  readonly #notes = new Set<string>();

  constructor(
    request: AttemptRequest,
    events: AttemptEvents,
    options: AttemptOptions,
    connect: (cluster: string) => Promise<KubernetesClient>,
  ) {
    this.#request = request;
    this.#events = events;
    this.#options = options;
    this.#connect = connect;
    this.#output = new TailBuffer(request.outputLimitBytes);
    // Each request, timer and log listens to this signal, and a pod can have many containers.
    setMaxListeners(0, this.#over.signal);
    this.#over.signal.addEventListener('abort', () => this.#wake());
  }

  /** Runs the Job, until it ends or the attempt is released. */
  async run(): Promise<void> {
    // Waits for a moment, because `ended` must not be called before `start` has returned.
    await Promise.resolve();
    const {
      error,
      exitCode,
      way,
      isFinal = false,
    } = await this.#run().catch(
      (thrown: unknown): Outcome => ({ error: `kubernetes: ${thrown instanceof Error ? thrown.message : thrown}` }),
    );
    if (this.#isReleased) return;
    const pod = await this.#facts();
    if (this.#isReleased) return;
    this.#over.abort();
    const { cluster } = this.#request.config;
    this.#events.ended({
      success: error === '',
      error,
      exitCode,
      way,
      ...this.written(),
      ...(pod === null ? {} : { pod }),
      ...(cluster === undefined ? {} : { cluster }),
      ...(isFinal ? { isFinal } : {}),
    });
  }

  stop(graceMs: number): void {
    this.#killAtMs = Math.min(this.#killAtMs ?? Number.POSITIVE_INFINITY, performance.now() + graceMs);
    void this.#terminate();
  }

  /** Stops watching the Job, which continues. Another agent, or this one after a restart, reads its result. */
  release(): void {
    this.#isReleased = true;
    this.#over.abort();
  }

  written(): Pick<ExecutorResult, 'output' | 'droppedBytes'> {
    return { output: this.#output.bytes(), droppedBytes: this.#output.droppedBytes };
  }

  get #isStopping(): boolean {
    return this.#killAtMs !== null && !this.#progress.isStopRefused;
  }

  get #confirmMs(): number {
    return this.#options.confirmMs ?? limits.kubernetesConfirmMs;
  }

  async #run(): Promise<Outcome> {
    const scriptName = scriptFileName(this.#request.jobName, interpreterOf(this.#request.config));
    const read = readKubernetesConfig(this.#request.config, scriptName);
    if (!read.ok) throw new Error(read.error);
    const { config } = read;
    const isDryRun = config.cluster.startsWith(dryRunPrefix);
    const client = await this.#connect(config.cluster.slice(isDryRun ? dryRunPrefix.length : 0));
    this.#ownGraceSeconds = config.template.spec.terminationGracePeriodSeconds ?? null;
    const namespace = config.namespace || client.access.namespace;
    const job = new JobRequests(client, namespace, kubernetesJobName(this.#request), this.#over.signal);
    if (isDryRun) {
      await job.tryCreate(createManifests(config, this.#request, this.#options.stopGraceMs).job, this.#patience());
      return { error: '' };
    }
    await this.#create(job, config);
    this.#job = job;
    this.#report({ isCreated: true, waitingFor: '' });
    void this.#terminate();
    if (config.timeoutSeconds !== null) this.#after(config.timeoutSeconds * 1_000 + this.#confirmMs, this.#timeOut);
    const first = config.template.spec.containers[0]?.name ?? '';
    const logs = new PodLogs(job, first, (part) => this.#write(part), this.#over.signal);
    const unconfirmed = new Promise<null>((resolve) => {
      this.#giveUp = () => resolve(null);
    });
    const end = await Promise.race([this.#untilEnd(job, config), this.#watchPod(job, logs), unconfirmed]);
    const pod = this.#pod;
    if (end === null) {
      const node = pod?.spec?.nodeName === undefined ? '' : `. Check the Kubernetes node ${pod.spec.nodeName}`;
      throw new Error(`its pod may still run: it was asked to end, but Kubernetes has not confirmed this${node}`);
    }
    const main = pod === null ? first : mainContainerOf(pod, first);
    await logs.finish(pod === null || end.type === 'complete' ? [] : endOf(pod, main, config.successCodes).failed);
    return this.#outcomeOf(end, main, config, logs.hasStarted);
  }

  #outcomeOf(job: JobEnd, main: string, config: KubernetesConfig, hasStarted: boolean): Outcome {
    const pod = this.#pod;
    const { waitingFor, isStopRefused } = this.#progress;
    if (this.#verdict !== '' && !isStopRefused) return { error: this.#verdict };
    if (this.#isStopping && !hasStarted && job.type !== 'complete')
      return { error: pod === null ? `kubernetes: ${stoppedEarly}` : stoppedEarly };
    const isPodDeleted =
      pod !== null && (pod.metadata.deletionTimestamp !== undefined || !hasEnded(pod)) && !this.#isStopping;
    const error = errorOf({ job, pod, main, isPodDeleted }, config, this.#request.config.mem_limit ?? '');
    const waited = error !== '' && !hasStarted && waitingFor !== '' ? `. It was waiting: ${waitingFor}` : '';
    const exitCode = exitCodeOf({ job, pod, main, isPodDeleted });
    // Kubernetes doesn't repeat a deleted Job either, and it may have done its work.
    const way = exceededLimitOf(
      { job, pod, main, isPodDeleted },
      goDurationMs(this.#request.config.timeout ?? '') ?? 0,
    );
    return { error: `${error}${waited}`, exitCode, way, isFinal: job.type === 'deleted' || isStopRefused };
  }

  /** Returns a function that reports an unavailable API server before the start, and throws if the run can't wait for it. */
  #patience(): (why: Error) => void {
    const untilMs = performance.now() + limits.kubernetesSilenceMs;
    return (why) => {
      this.#wait(why.message);
      if (this.#request.earlierStart === 'certain') {
        if (this.#killAtMs !== null) throw new Error(`its pod may still run: ${why.message}`);
      } else if (this.#killAtMs !== null || performance.now() > untilMs) throw why;
    };
  }

  /** Creates the Job, unless it exists or has existed. */
  async #create(job: JobRequests, config: KubernetesConfig): Promise<void> {
    const { earlierStart, executionId: attemptId } = this.#request;
    const unavailable = this.#patience();
    // If an agent has failed before it could report its Job, only the events show that there was one.
    const hasExisted = earlierStart === 'certain' || (earlierStart === 'possible' && (await hadPod(job)));
    const isRestricted = !hasExisted && !config.hasOwnTemplate && (await job.isRestricted(unavailable));
    const manifests = createManifests(config, this.#request, this.#options.stopGraceMs, isRestricted);
    // If the attempt was asked to stop, its Job may exist, but must not be created.
    const created = hasExisted || this.#killAtMs !== null ? null : await job.create(manifests.job, unavailable);
    const found = created ?? (await job.read(unavailable));
    if (found === null) return;
    if (found.metadata.annotations?.[keyOfAttempt] !== attemptId)
      throw new Error(`the Kubernetes Job ${job.name} already exists, but doesn't belong to this attempt`);
    if (manifests.secret === null || found.spec?.suspend !== true) return;
    // From here on, the Job must be removed even if the run fails. A suspended Job would never expire.
    this.#job = job;
    await job.createSecret(manifests.secret(found.metadata.uid), unavailable);
    if (this.#killAtMs === null) await job.resume(unavailable);
  }

  /**
   * Waits until the Job and its pod have ended. The Job is read repeatedly, because agents have no permission to watch
   * Jobs. This isn't necessary while its containers run.
   */
  async #untilEnd(job: JobRequests, config: KubernetesConfig): Promise<JobEnd> {
    const { signal } = this.#over;
    for (let pauseMs: number = limits.kubernetesCheckMs; ; ) {
      signal.throwIfAborted();
      const { signal: changed } = this.#change;
      const pod = this.#pod;
      const isPatient = pauseMs < limits.kubernetesExplainMs;
      if (pod !== null && !this.#isPodOver) await this.#explain(job, config, isPatient);
      else {
        const end = await this.#check(job, config, isPatient);
        if (end !== null) return end;
      }
      await pause(pauseMs, changed);
      pauseMs = changed.aborted ? limits.kubernetesCheckMs : Math.min(pauseMs * 2, limits.maxKubernetesCheckMs);
    }
  }

  /** Reads the Job while it has no pod, or after its pod has ended. Returns null if it hasn't ended. */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  async #check(job: JobRequests, config: KubernetesConfig, isPatient: boolean): Promise<JobEnd | null> {
    const pod = this.#pod;
    // After the end of the pod, its log remains the end of the output.
    const wait = (why: string): void => (pod === null ? this.#wait(why) : this.#report({ waitingFor: shorten(why) }));
    const unavailable = (why: Error): void => wait(why.message);
    if (pod !== null && this.#isStopping) return endByPhase(pod);
    let found: Job | null;
    try {
      found = await job.read(unavailable);
    } catch (error) {
      if (!isForbidden(error)) throw error;
      if (pod !== null) return endByPhase(pod);
      this.#wait(error.message);
      return null;
    }
    const isSuspended = found?.spec?.suspend === true;
    // If a suspended Job were resumed, a second pod would start the work again.
    const isInterrupted = isSuspended && (pod !== null || this.#killAtMs !== null);
    const end = jobEndOf(found) ?? (isInterrupted ? { type: 'failed', why: 'its Kubernetes Job was suspended' } : null);
    if (end === null) {
      if (isPatient) return null;
      if (isSuspended) this.#wait('its Kubernetes Job is suspended');
      else if (pod === null) await this.#explain(job, config, false);
      else wait('the pod has ended, but the Job controller of Kubernetes has not reported the result');
      return null;
    }
    if (pod !== null) {
      const hasEndedAlone = end.type === 'deleted' && pod.metadata.deletionTimestamp === undefined;
      return hasEndedAlone && pod.status?.phase === 'Succeeded' ? { type: 'complete' } : end;
    }
    // The watch may not have delivered the pod yet.
    const hasPod = await job.hasPod(unavailable).catch(() => true);
    return hasPod || this.#pod !== null ? null : end;
  }

  /** Reports why the run waits, and stops it if the reason is a fault that has lasted too long. */
  async #explain(job: JobRequests, config: KubernetesConfig, isPatient: boolean): Promise<void> {
    const pod = this.#pod;
    if (this.#killAtMs !== null || pod?.metadata.deletionTimestamp !== undefined) return;
    let obstacle: Obstacle | null = pod === null ? null : obstacleOf(pod);
    if (obstacle === null && (pod === null || !isWorking(pod))) {
      if (isPatient) return;
      const events = await job.events(pod);
      if (pod !== this.#pod) return;
      const unknown = { why: `${withoutEvents} ${job.namespace} ${job.name}`, isFault: false };
      obstacle = events === null ? unknown : obstacleIn(events);
    }
    this.#wait(obstacle?.why ?? '');
    const nowMs = performance.now();
    this.#fault = obstacle?.isFault ? { why: obstacle.why, sinceMs: this.#fault?.sinceMs ?? nowMs } : null;
    if (this.#fault === null || nowMs - this.#fault.sinceMs < (this.#options.faultMs ?? limits.kubernetesFaultMs))
      return;
    const { why } = this.#fault;
    this.#verdict =
      !config.hasOwnTemplate && why.includes('PodSecurity "restricted') ? `${why}. ${restrictedAdvice}` : why;
    this.stop(0);
  }

  /**
   * Follows the pod, and only ends with an error. For some time, this continues even if the agent has no permission,
   * because an API server that has just started may not know the permissions yet.
   */
  async #watchPod(job: JobRequests, logs: PodLogs): Promise<never> {
    for (let refusedAtMs: number | null = null; ; ) {
      const startedAtMs = performance.now();
      try {
        for await (const { type, object } of job.watchPods()) this.#podChanged(object as Pod, type === 'DELETED', logs);
      } catch (error) {
        // The refusals only count as one if there was no successful watch between them.
        if (startedAtMs + kubernetesLimits.maxKubernetesRetryMs < performance.now()) refusedAtMs = null;
        refusedAtMs ??= performance.now();
        if (!isForbidden(error) || performance.now() - refusedAtMs > limits.kubernetesSilenceMs) throw error;
        this.#wait(error.message);
        await pause(kubernetesLimits.maxKubernetesRetryMs / 2, this.#over.signal);
      }
    }
  }

  #podChanged(pod: Pod, isRemoved: boolean, logs: PodLogs): void {
    const before = this.#pod;
    if (this.#isPodOver || (before !== null && before.metadata.uid !== pod.metadata.uid)) return;
    this.#pod = pod;
    this.#isPodOver = isRemoved || hasEnded(pod);
    logs.follow(pod);
    if (before === null) void this.#terminate();
    const { deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod.metadata;
    // Only its node can end a pod. If the node is unreachable, the pod remains in this state forever.
    if (deletionTimestamp !== before?.metadata.deletionTimestamp)
      this.#after(deletionGracePeriodSeconds * 1_000 + this.#confirmMs, () => {
        if (!this.#isPodOver) this.#giveUp();
      });
    this.#wake();
  }

  /** Kubernetes applies the `timeout`. This only has an effect if it doesn't, for example while the Job is suspended. */
  readonly #timeOut = (): void => {
    if (this.#killAtMs !== null || (!this.#isPodOver && this.#pod?.metadata.deletionTimestamp !== undefined)) return;
    if (!this.#isPodOver) this.#verdict = 'DeadlineExceeded: the run has exceeded its timeout';
    this.stop(this.#options.stopGraceMs);
  };

  /** If the run must stop, asks Kubernetes to end the Job. Repeats this while it is refused. */
  async #terminate(): Promise<void> {
    const [job, killAtMs] = [this.#job, this.#killAtMs];
    if (job === null || killAtMs === null || this.#over.signal.aborted) return;
    this.#wake();
    if (this.#isPodOver) return;
    const graceMs =
      this.#ownGraceSeconds === null ? Math.max(0, killAtMs - performance.now()) : this.#ownGraceSeconds * 1_000;
    // If the pod is being deleted, its own grace period applies.
    const cancel = this.#after(graceMs + this.#confirmMs, () => {
      if (!this.#isPodOver && this.#pod?.metadata.deletionTimestamp === undefined) this.#giveUp();
    });
    const refusal = await job.stop(this.#pod, graceMs);
    if (refusal === null) {
      if (this.#progress.isStopRefused) this.#report({ isStopRefused: false, waitingFor: '' });
      return;
    }
    cancel();
    this.#report({ isStopRefused: true });
    this.#wait(`the run can't be stopped. Allow the agent to delete pods and Jobs: ${refusal.message}`);
    this.#cancelRepeatedStop();
    this.#cancelRepeatedStop = this.#after(limits.maxKubernetesCheckMs, () => void this.#terminate());
  }

  #wake(): void {
    this.#change.abort();
    this.#change = new AbortController();
  }

  /** Sets a timer that ends with the attempt. Returns a function that cancels it. */
  #after(delayMs: number, fire: () => void): () => void {
    const { signal } = this.#over;
    const cancelTimer = systemTimers.after(delayMs, () => {
      cancel();
      fire();
    });
    const cancel = (): void => {
      cancelTimer();
      signal.removeEventListener('abort', cancel);
    };
    if (signal.aborted) cancel();
    else signal.addEventListener('abort', cancel);
    return cancel;
  }

  async #facts(): Promise<PodFacts | null> {
    const pod = this.#pod;
    if (this.#job === null) return null;
    const events = (await this.#job.events(pod)) ?? [];
    return {
      namespace: this.#job.namespace,
      name: pod?.metadata.name ?? '',
      node: pod?.spec?.nodeName ?? '',
      events: events.slice(-limits.kubernetesEvents).map(({ reason, message }) => shorten(`${reason}: ${message}`)),
    };
  }

  /** Reports why the run waits, or with an empty string that it doesn't. Each reason is added to the output once. */
  #wait(why: string): void {
    this.#report({ waitingFor: shorten(why) });
    if (why === '' || this.#notes.has(why)) return;
    this.#notes.add(why);
    this.#write(Buffer.from(`[carillon: waiting: ${why}]\n`));
  }

  #report(change: Partial<OutsideProgress>): void {
    const progress = { ...this.#progress, ...change };
    if (this.#over.signal.aborted || isSameProgress(progress, this.#progress)) return;
    this.#progress = progress;
    this.#events.progress?.(progress);
  }

  #write(piece: Uint8Array): void {
    if (this.#over.signal.aborted) return;
    this.#output.add(piece);
    this.#events.output(piece);
  }
}

const shorten = (text: string): string => text.slice(0, limits.kubernetesEventCharacters);

const hadPod = async (job: JobRequests): Promise<boolean> =>
  (await job.events(null))?.some(({ reason }) => reason === 'SuccessfulCreate') === true;
