import { type ChildProcess, spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { existsSync } from 'node:fs';
import https from 'node:https';
import type { KeyPair } from '../../../src/security/pinned-pairs.ts';
import { send } from '../api/http-client.ts';
import { TemporaryFolder } from '../temporary-folder.ts';
import type { KubernetesObject } from './kubernetes.ts';

interface KubeletOptions {
  readonly apiPort: number;
  /** The port from which the API server reads the logs of containers. */
  readonly port: number;
  readonly authority: string;
  readonly token: string;
  readonly pair: KeyPair;
}

/** Containerd splits longer lines into several records. */
const maxRecordBytes = 16_384;

interface Container {
  readonly kind: 'init' | 'sidecar' | 'regular';
  readonly spec: KubernetesObject['spec'];
  readonly log: ContainerLog;
  process: ChildProcess | null;
  startedAt: string;
  /** The state of the container, as in the status of a pod. */
  state: Readonly<Record<string, unknown>>;
  restarts: number;
}

interface Pod {
  object: KubernetesObject;
  readonly containers: Map<string, Container>;
  readonly folder: TemporaryFolder;
  /** True if the pod was requested to end, for example because it was deleted. */
  isEnding: boolean;
  /** True if the sidecars were requested to end, because the work is done. */
  isDone: boolean;
  /** The latest report. Reports are sent one after the other, so that an old status doesn't replace a newer one. */
  reported: Promise<void>;
  /** Reason and message of a pod that the node itself has ended. */
  verdict: Readonly<Record<string, string>> | null;
}

/**
 * Stands in for the kubelet of the node `node1`. It runs the containers of pods as local processes, without images and
 * isolation, and reports the same states, reasons and events as a real kubelet. It ignores probes and hooks.
 *
 * - Init containers run one after the other. Sidecars are restarted, and are terminated when the other containers have ended.
 * - A pod waits for the Secrets and ConfigMaps of its volumes, but they aren't mounted.
 * - Images whose name contains `missing` can't be pulled. All others are ready immediately. A container without a command runs `true`.
 * - If a process with a memory limit is killed with SIGKILL, its container counts as `OOMKilled`.
 */
export class Kubelet {
  readonly #options: KubeletOptions;
  readonly #pods = new Map<string, Pod>();
  readonly #server: https.Server;
  #watch: AbortController | null = null;
  #eventCount = 0;
  #watching: Promise<void> = Promise.resolve();
  /** Names of the pods for which the node behaves as if it were unreachable. */
  readonly #abandoned = new Set<string>();
  /** Pods that this node has ever started, by name, with the number of started containers. */
  readonly started = new Map<string, number>();

  constructor(options: KubeletOptions) {
    this.#options = options;
    const { certificate, key } = options.pair;
    this.#server = https.createServer({ cert: certificate, key }, (request, response) => {
      const url = new URL(request.url ?? '', 'https://kubelet');
      const [, route, namespace, pod, container = ''] = url.pathname.split('/');
      const found = [...this.#pods.values()].find(
        ({ object: { metadata } }) => metadata.namespace === namespace && metadata.name === pod,
      );
      const { log, startedAt } = found?.containers.get(container) ?? {};
      if (route !== 'containerLogs' || log === undefined) response.writeHead(404).end('not found');
      else if (startedAt === '') response.writeHead(400).end(`container "${container}" is waiting to start`);
      else void log.serve(url.searchParams, response);
    });
  }

  /** Registers the node, and runs the pods that the scheduler assigns to it. */
  async start(): Promise<void> {
    this.#server.listen(this.#options.port, '127.0.0.1');
    await once(this.#server, 'listening');
    const size = { cpu: '4', memory: '8Gi', pods: '110' };
    await this.#request('POST', '/api/v1/nodes', {
      metadata: { name: 'node1', labels: { 'kubernetes.io/hostname': 'node1', 'kubernetes.io/os': 'linux' } },
    });
    await this.#patch('/api/v1/nodes/node1/status', {
      capacity: size,
      allocatable: size,
      conditions: [
        { type: 'Ready', status: 'True', reason: 'KubeletReady', message: 'kubelet is posting ready status' },
      ],
      addresses: [{ type: 'InternalIP', address: '127.0.0.1' }],
      daemonEndpoints: { kubeletEndpoint: { Port: this.#options.port } },
    });
    this.#watch = new AbortController();
    this.#watching = this.#watchPods(this.#watch.signal);
  }

  async stop(): Promise<void> {
    this.#watch?.abort();
    for (const pod of this.#pods.values()) {
      pod.isEnding = true;
      for (const { process } of pod.containers.values()) signal(process, 'SIGKILL');
      pod.folder.remove();
    }
    this.#server.close();
    this.#server.closeAllConnections();
    await this.#watching;
  }

  /** Ends a pod as if the node had too little memory for it. */
  evict(podName: string): void {
    this.#endPod(podName, 'Evicted', 'The node was low on resource: memory.');
  }

  /** From now on, neither ends this pod nor reports its status, as if the node were unreachable. */
  abandon(podName: string): void {
    this.#abandoned.add(podName);
  }

  /** Undoes `abandon`, and reports what has happened to the pod in the meantime. */
  async resume(podName: string): Promise<void> {
    this.#abandoned.delete(podName);
    for (const pod of this.#pods.values()) if (pod.object.metadata.name === podName) await this.#report(pod);
  }

  /** Ends the responses that follow the logs of this pod with an error, which the kubelet writes without a time. */
  failLogs(podName: string, message: string): void {
    for (const { object, containers } of this.#pods.values())
      if (object.metadata.name === podName) for (const { log } of containers.values()) log.fail(message);
  }

  /** Closes all connections on which the API server reads logs. */
  breakLogs(): void {
    this.#server.closeAllConnections();
  }

  #endPod(podName: string, reason: string, message: string): void {
    for (const pod of this.#pods.values()) {
      if (pod.object.metadata.name !== podName) continue;
      pod.verdict = { reason, message };
      void this.#event(pod, 'Warning', reason, message);
      this.#terminate(pod, 0);
    }
  }

  /**
   * Lists the pods and watches their changes, until `stopped` is aborted. The watch needs the version of the list.
   * Without one, the API server waits until its cache is current, and with etcd 3.4 only a change of a pod achieves that.
   */
  async #watchPods(stopped: AbortSignal): Promise<void> {
    while (!stopped.aborted) {
      try {
        const list = '/api/v1/pods?fieldSelector=spec.nodeName%3Dnode1';
        const { items, metadata } = await this.#request('GET', list);
        const seen = new Set(items.map((one: KubernetesObject) => one.metadata.uid));
        for (const uid of this.#pods.keys()) if (!seen.has(uid)) this.#forget(uid);
        for (const object of items) this.#seen(object);
        const watch = `${list}&watch=1&resourceVersion=${metadata.resourceVersion}`;
        for await (const { type, object } of this.#stream(watch, stopped)) {
          if (type === 'DELETED') this.#forget(object.metadata.uid ?? '');
          else if (type !== 'ERROR') this.#seen(object);
        }
      } catch {
        // The API server may be restarting.
      }
      if (!stopped.aborted) await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }

  async *#stream(
    target: string,
    stopped: AbortSignal,
  ): AsyncGenerator<{ readonly type: string; readonly object: KubernetesObject }> {
    const { apiPort, authority, token } = this.#options;
    const request = https.get({
      host: '127.0.0.1',
      port: apiPort,
      path: target,
      ca: authority,
      agent: false,
      signal: stopped,
      headers: { authorization: `Bearer ${token}`, accept: 'application/json' },
    });
    const [response] = await once(request, 'response');
    let rest = '';
    for await (const chunk of response.setEncoding('utf8')) {
      const lines = (rest + chunk).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) yield JSON.parse(line);
    }
  }

  #seen(object: KubernetesObject): void {
    if (this.#abandoned.has(object.metadata.name)) return;
    const uid = object.metadata.uid ?? '';
    const known = this.#pods.get(uid);
    if (known !== undefined) {
      known.object = object;
    } else {
      if (['Succeeded', 'Failed'].includes(object.status.phase)) return;
      const pod: Pod = {
        object,
        containers: new Map(),
        folder: new TemporaryFolder(),
        isEnding: false,
        isDone: false,
        reported: Promise.resolve(),
        verdict: null,
      };
      this.#pods.set(uid, pod);
      void this.#run(pod);
    }
    const { deletionTimestamp, deletionGracePeriodSeconds = 30 } = object.metadata as Record<string, unknown>;
    const pod = this.#pods.get(uid);
    if (deletionTimestamp !== undefined && pod !== undefined) this.#terminate(pod, Number(deletionGracePeriodSeconds));
  }

  #forget(uid: string): void {
    const pod = this.#pods.get(uid);
    this.#pods.delete(uid);
    if (pod === undefined) return;
    pod.isEnding = true;
    for (const { process, log } of pod.containers.values()) {
      signal(process, 'SIGKILL');
      log.end();
    }
    pod.folder.remove();
  }

  /** Sends SIGTERM to the containers of a pod, and SIGKILL after the grace period. */
  #terminate(pod: Pod, graceSeconds: number): void {
    if (!pod.isEnding) {
      pod.isEnding = true;
      for (const { process } of pod.containers.values()) signal(process, 'SIGTERM');
      if (![...pod.containers.values()].some(({ process }) => process !== null)) void this.#report(pod);
    }
    const kill = (): void => {
      for (const { process } of pod.containers.values()) signal(process, 'SIGKILL');
    };
    if (graceSeconds === 0) kill();
    else setTimeout(kill, graceSeconds * 1_000).unref();
  }

  async #run(pod: Pod): Promise<void> {
    const { spec } = pod.object;
    const { initContainers = [] } = spec;
    for (const one of [...initContainers, ...spec.containers]) {
      pod.containers.set(one.name, {
        kind: spec.containers.includes(one) ? 'regular' : one.restartPolicy === 'Always' ? 'sidecar' : 'init',
        spec: one,
        log: new ContainerLog(),
        process: null,
        startedAt: '',
        state: { waiting: { reason: initContainers.length > 0 ? 'PodInitializing' : 'ContainerCreating' } },
        restarts: 0,
      });
    }
    await this.#report(pod);
    if (spec.activeDeadlineSeconds !== undefined) {
      const message = 'Pod was active on the node longer than the specified deadline';
      const end = (): void => this.#endPod(pod.object.metadata.name, 'DeadlineExceeded', message);
      setTimeout(end, spec.activeDeadlineSeconds * 1_000).unref();
    }
    await this.#awaitVolumes(pod);
    await this.#continueAfter(pod, null);
  }

  /** Starts the containers after `previous`, up to an init container, whose end continues the start. */
  async #continueAfter(pod: Pod, previous: Container | null): Promise<void> {
    const all = [...pod.containers.values()];
    for (const container of all.slice(previous === null ? 0 : all.indexOf(previous) + 1)) {
      if (pod.isEnding) return;
      await this.#begin(pod, container);
      if (container.kind === 'init' || (container.kind === 'sidecar' && container.startedAt === '')) return;
    }
  }

  /** A volume that can't be set up only appears in an event. The status of the pod is that of a normal start. */
  async #awaitVolumes(pod: Pod): Promise<void> {
    const { metadata, spec } = pod.object;
    for (const { name, secret, configMap } of spec.volumes ?? []) {
      const [kind, source] = secret ? ['secret', secret.secretName] : ['configmap', configMap?.name];
      if (source === undefined || (secret ?? configMap).optional === true) continue;
      const target = `/api/v1/namespaces/${metadata.namespace}/${kind}s/${source}`;
      for (let tries = 0; !pod.isEnding && (await this.#request('GET', target).catch(() => null)) === null; tries++) {
        const message = `MountVolume.SetUp failed for volume "${name}" : ${kind} "${source}" not found`;
        if (tries === 0) await this.#event(pod, 'Warning', 'FailedMount', message);
        await new Promise((resolve) => setTimeout(resolve, 200));
      }
    }
  }

  /** Pulls the image of a container and starts it. */
  async #begin(pod: Pod, container: Container): Promise<void> {
    const { image, name } = container.spec;
    await this.#event(pod, 'Normal', 'Pulling', `Pulling image "${image}"`);
    if (image.includes('missing')) {
      const message = `failed to pull and unpack image "${image}": not found`;
      for (const reason of ['ErrImagePull', 'ImagePullBackOff']) {
        container.state = {
          waiting: { reason, message: reason === 'ErrImagePull' ? message : `Back-off pulling image "${image}"` },
        };
        await this.#report(pod);
      }
      await this.#event(pod, 'Warning', 'Failed', `Failed to pull image "${image}": ${message}`);
      return;
    }
    let environment: Record<string, string>;
    try {
      environment = await this.#environmentOf(pod, container.spec);
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      container.state = { waiting: { reason: 'CreateContainerConfigError', message } };
      await this.#event(pod, 'Warning', 'Failed', `Error: ${message}`);
      await this.#report(pod);
      return;
    }
    if (pod.isEnding || pod.isDone) return;
    const { command = [], args = [], workingDir } = container.spec;
    const [program = 'true', ...rest] = [...command, ...args].map((text: string) => expand(text, environment));
    const process = spawn(program, rest, {
      cwd: workingDir !== undefined && existsSync(workingDir) ? workingDir : pod.folder.path,
      env: environment,
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
    const { metadata } = pod.object;
    this.started.set(metadata.name, (this.started.get(metadata.name) ?? 0) + 1);
    container.process = process;
    container.startedAt = now();
    container.state = { running: { startedAt: container.startedAt } };
    for (const stream of [process.stdout, process.stderr]) {
      const lines = container.log.writer();
      stream.on('data', lines.write).on('close', lines.end);
    }
    process.on('error', (error) => {
      const message = `exec: "${program}": ${error.message}`;
      void this.#ended(pod, container, { exitCode: 128, reason: 'StartError', message });
    });
    process.on('close', (code, killedBy) => {
      if (process.pid === undefined) return;
      const isOutOfMemory = killedBy === 'SIGKILL' && !pod.isEnding && container.spec.resources?.limits?.memory;
      const exitCode = code ?? 128 + (killedBy === 'SIGKILL' ? 9 : 15);
      const reason = exitCode === 0 ? 'Completed' : isOutOfMemory ? 'OOMKilled' : 'Error';
      void this.#ended(pod, container, { exitCode, reason });
    });
    await this.#event(pod, 'Normal', 'Started', `Started container ${name}`);
    if (container.process !== null) await this.#report(pod);
  }

  async #ended(pod: Pod, container: Container, end: Readonly<Record<string, unknown>>): Promise<void> {
    container.process = null;
    container.log.end();
    container.state = { terminated: { ...end, startedAt: container.startedAt || now(), finishedAt: now() } };
    const { restartPolicy } = container.kind === 'sidecar' ? container.spec : pod.object.spec;
    const isInitialized = container.kind === 'init' && end.exitCode === 0;
    const restarts = restartPolicy === 'Always' || (restartPolicy === 'OnFailure' && end.exitCode !== 0);
    if (restarts && !isInitialized && !pod.isEnding && !pod.isDone) {
      container.restarts += 1;
      // The real kubelet restarts a container immediately once, and then with pauses of at least ten seconds.
      if (container.kind === 'sidecar' && container.restarts > 1) {
        const message = `back-off 10s restarting failed container=${container.spec.name}`;
        container.state = { waiting: { reason: 'CrashLoopBackOff', message } };
        await this.#report(pod);
        await new Promise((resolve) => setTimeout(resolve, 10_000).unref());
        if (pod.isEnding || pod.isDone) return;
      }
      container.log.reopen();
      await this.#begin(pod, container);
      return;
    }
    if (!pod.isDone && resultOf(pod) !== null) this.#endSidecars(pod);
    await this.#report(pod);
    if (isInitialized) await this.#continueAfter(pod, container);
  }

  #endSidecars(pod: Pod): void {
    pod.isDone = true;
    const send = (name: NodeJS.Signals): void => {
      for (const { process } of pod.containers.values()) signal(process, name);
    };
    send('SIGTERM');
    setTimeout(() => send('SIGKILL'), pod.object.spec.terminationGracePeriodSeconds * 1_000).unref();
  }

  #report(pod: Pod): Promise<void> {
    pod.reported = pod.reported.then(() => this.#writeStatus(pod));
    return pod.reported;
  }

  /** Writes the status of a pod. If the pod is being deleted and all its containers have ended, removes the pod. */
  async #writeStatus(pod: Pod): Promise<void> {
    const { metadata } = pod.object;
    if (this.#abandoned.has(metadata.name)) return;
    const target = `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`;
    const all = [...pod.containers.values()];
    const regular = all.filter(({ kind }) => kind === 'regular');
    // The final phase is only reported when no container runs, not even a sidecar.
    const result = all.some(({ process }) => process !== null) ? null : resultOf(pod);
    const areOver = result !== null;
    const isInitialized = regular.some(({ state }) => !('waiting' in state));
    const isStarted = regular.every(({ state }) => !('waiting' in state));
    const phase = result ?? (isStarted ? 'Running' : 'Pending');
    const isReady = phase === 'Running' ? 'True' : 'False';
    const conditions = [
      { type: 'Initialized', status: isInitialized || all.length === regular.length ? 'True' : 'False' },
      { type: 'Ready', status: isReady },
      { type: 'ContainersReady', status: isReady },
      { type: 'PodScheduled', status: 'True' },
    ];
    const statusOf = ({ spec, state, restarts }: Container) => ({
      name: spec.name,
      image: spec.image,
      imageID: '',
      restartCount: restarts,
      state,
      ready: 'running' in state,
      started: 'running' in state,
    });
    const status = {
      phase,
      conditions,
      initContainerStatuses: all.filter(({ kind }) => kind !== 'regular').map(statusOf),
      containerStatuses: regular.map(statusOf),
      startTime: metadata.creationTimestamp,
      ...pod.verdict,
    };
    // The status of a pod must not get lost while the API server is restarting.
    for (let isStored = false; !isStored && this.#watch?.signal.aborted !== true; ) {
      try {
        await this.#patch(`${target}/status`, status);
        if (areOver && this.#pods.get(metadata.uid ?? '')?.object.metadata.deletionTimestamp !== undefined)
          await this.#request('DELETE', target, { gracePeriodSeconds: 0, preconditions: { uid: metadata.uid } });
        isStored = true;
      } catch (error) {
        isStored = /: 4\d\d /.test(String(error));
        if (!isStored) await new Promise((resolve) => setTimeout(resolve, 100));
      }
    }
  }

  async #environmentOf(pod: Pod, spec: KubernetesObject['spec']): Promise<Record<string, string>> {
    const { metadata } = pod.object;
    const dataOf = async (kind: 'secrets' | 'configmaps', name: string): Promise<Record<string, string>> => {
      const target = `/api/v1/namespaces/${metadata.namespace}/${kind}/${name}`;
      const object = await this.#request('GET', target).catch(() => null);
      if (object === null) throw new Error(`${kind === 'secrets' ? 'secret' : 'configmap'} "${name}" not found`);
      const entries: [string, string][] = Object.entries(object.data ?? {});
      return Object.fromEntries(
        entries.map(([key, value]) => [key, kind === 'secrets' ? Buffer.from(value, 'base64').toString() : value]),
      );
    };
    const variables: Record<string, string> = { PATH: process.env.PATH ?? '', HOSTNAME: metadata.name };
    for (const { secretRef, configMapRef, prefix = '' } of spec.envFrom ?? []) {
      const data = secretRef ? await dataOf('secrets', secretRef.name) : await dataOf('configmaps', configMapRef.name);
      for (const [key, value] of Object.entries(data)) variables[prefix + key] = value;
    }
    for (const { name, value = '', valueFrom } of spec.env ?? []) {
      const { secretKeyRef, configMapKeyRef, fieldRef } = valueFrom ?? {};
      if (secretKeyRef) variables[name] = (await dataOf('secrets', secretKeyRef.name))[secretKeyRef.key] ?? '';
      else if (configMapKeyRef)
        variables[name] = (await dataOf('configmaps', configMapKeyRef.name))[configMapKeyRef.key] ?? '';
      else if (fieldRef)
        variables[name] = String(
          fieldRef.fieldPath.split('.').reduce((object: KubernetesObject, key: string) => object?.[key], pod.object),
        );
      else variables[name] = expand(value, variables);
    }
    return variables;
  }

  async #event(pod: Pod, type: 'Normal' | 'Warning', reason: string, message: string): Promise<void> {
    const { namespace, name, uid } = pod.object.metadata;
    await this.#request('POST', `/api/v1/namespaces/${namespace}/events`, {
      // Events are listed by name, and the kubelet names them by their time.
      metadata: {
        name: `${name}.${(BigInt(Date.now()) * 1_000_000n + BigInt(this.#eventCount++)).toString(16)}`,
        namespace,
      },
      involvedObject: { apiVersion: 'v1', kind: 'Pod', namespace, name, uid },
      type,
      reason,
      message,
      count: 1,
      firstTimestamp: now(),
      lastTimestamp: now(),
      source: { component: 'kubelet', host: 'node1' },
    }).catch(() => undefined);
  }

  #patch(target: string, status: unknown): Promise<KubernetesObject> {
    return this.#request('PATCH', target, { status }, 'application/merge-patch+json');
  }

  async #request(method: string, path: string, body?: unknown, type = 'application/json'): Promise<KubernetesObject> {
    const { apiPort, authority, token } = this.#options;
    const headers = { authorization: `Bearer ${token}`, accept: 'application/json', 'content-type': type };
    const request = { method, path, headers, ...(body === undefined ? {} : { body: JSON.stringify(body) }) };
    const answer = await send(apiPort, request, { authority });
    if (answer.status >= 300) throw new Error(`${method} ${path}: ${answer.status} ${answer.text}`);
    return JSON.parse(answer.text);
  }
}

const now = (): string => new Date().toISOString().replace(/\.\d+/, '');

const exitCodeOf = (state: Readonly<Record<string, unknown>>): unknown =>
  (state.terminated as { readonly exitCode?: number } | undefined)?.exitCode;

/** The final phase of a pod, or null if it still has work to do. Sidecars have no influence on it. */
function resultOf({ containers, isEnding, verdict }: Pod): 'Succeeded' | 'Failed' | null {
  const workers = [...containers.values()].filter(({ kind }) => kind !== 'sidecar');
  const isNotInitialized = workers.some(({ kind, state }) => kind === 'init' && (exitCodeOf(state) ?? 0) !== 0);
  const areOver = workers.every(({ process, state }) => 'terminated' in state || (isEnding && process === null));
  if (!isNotInitialized && !areOver) return null;
  return verdict === null && workers.every(({ state }) => exitCodeOf(state) === 0) ? 'Succeeded' : 'Failed';
}

/** Sends a signal to all processes of a container. */
function signal(child: ChildProcess | null, name: NodeJS.Signals): void {
  if (child?.pid === undefined) return;
  try {
    process.kill(-child.pid, name);
  } catch {
    // The processes have already ended.
  }
}

/** Replaces `$(NAME)` by the value of a variable, and `$$` by `$`, as Kubernetes does in commands and variables. */
const expand = (text: string, variables: Readonly<Record<string, string>>): string =>
  text.replace(/\$\$|\$\(([^)]*)\)/g, (found, name) => (found === '$$' ? '$' : (variables[name] ?? found)));

interface LogRecord {
  readonly time: string;
  readonly bytes: Buffer;
  /** False if the record continues the line of the previous one. */
  readonly beginsLine: boolean;
}

/** The log of a container, in the form in which containerd stores it. */
class ContainerLog {
  readonly #records: LogRecord[] = [];
  readonly #changed = new EventEmitter().setMaxListeners(0);
  #isOver = false;

  /** Splits a stream of the container into records. Each record ends at the end of a line, or after 16 KiB. */
  writer(): { readonly write: (chunk: Buffer) => void; readonly end: () => void } {
    let rest = Buffer.alloc(0);
    let beginsLine = true;
    const add = (bytes: Buffer): void => {
      // All records of one millisecond have the same time, so that tests include this rare case.
      const time = new Date().toISOString().replace('Z', '000000Z');
      this.#records.push({ time, bytes, beginsLine });
      beginsLine = bytes.at(-1) === 10;
      this.#changed.emit('change');
    };
    return {
      write: (chunk) => {
        rest = Buffer.concat([rest, chunk]);
        for (;;) {
          const end = rest.indexOf(10) + 1;
          const length = end > 0 && end <= maxRecordBytes ? end : rest.length >= maxRecordBytes ? maxRecordBytes : 0;
          if (length === 0) return;
          add(rest.subarray(0, length));
          rest = rest.subarray(length);
        }
      },
      // An unfinished last line gets a line break.
      end: () => {
        if (rest.length > 0) add(Buffer.concat([rest, Buffer.from('\n')]));
        rest = Buffer.alloc(0);
      },
    };
  }

  end(): void {
    this.#isOver = true;
    this.#changed.emit('change');
  }

  fail(message: string): void {
    this.#changed.emit('change', message);
  }

  /** Called when the container is started again. Its log then only contains the output of the new process. */
  reopen(): void {
    this.#records.length = 0;
    this.#isOver = false;
  }

  async serve(query: URLSearchParams, response: import('node:http').ServerResponse): Promise<void> {
    const since = query.get('sinceTime') === null ? 0 : Date.parse(query.get('sinceTime') ?? '');
    const isTimed = query.get('timestamps') === 'true';
    response.writeHead(200, { 'Content-Type': 'text/plain' });
    response.flushHeaders();
    for (let at = 0; !response.destroyed; ) {
      for (; at < this.#records.length; at++) {
        const record = this.#records[at];
        if (record === undefined || Date.parse(record.time) < since) continue;
        if (isTimed && record.beginsLine) response.write(`${record.time} `);
        response.write(record.bytes);
      }
      if (this.#isOver || query.get('follow') !== 'true') break;
      const [error] = await Promise.race([once(this.#changed, 'change'), once(response, 'close')]);
      if (typeof error !== 'string') continue;
      response.write(error);
      break;
    }
    response.end();
  }
}
