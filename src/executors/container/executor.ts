import type { IncomingMessage } from 'node:http';
import { TailBuffer } from '../../common/tail-buffer.ts';
import { formatGoDuration } from '../../encoding/go-text.ts';
import { systemTimers, type Timers } from '../../platform/timers.ts';
import { type ContainerConfig, readContainerConfig } from '../../state/jobs/definition/container-config.ts';
import type {
  AttemptEvents,
  AttemptHandle,
  AttemptRequest,
  Executor,
  ExecutorResult,
} from '../../state/jobs/executors.ts';
import type { WayOfEnding } from '../../state/runs/attempts/endings.ts';
import { timeLimitOf } from '../../state/runs/attempts/endings.ts';
import { attemptLimits } from '../limits.ts';
import { OutputDrain } from '../output-drain.ts';
import {
  ContainerEngine,
  type ContainerState,
  containerBody,
  containerName,
  defaultSockets,
  EngineRefusal,
  EngineSilent,
  endedStates,
  LogFrames,
  labels,
  scriptNameOf,
} from './engine.ts';
import { scriptArchive } from './script-archive.ts';

export const limits = {
  /**
   * How often an unreachable container engine is contacted again, and for how long in total. It may just be restarting.
   */
  engineRetryMs: 500,
  engineSilenceMs: 60_000,
  /** How long the end of an attempt may be delayed while its container is removed. */
  containerRemovalMs: 2_000,
} as const;

interface ContainerExecutorOptions {
  /** Socket of the container engine. Empty for the defaults of Docker and Podman. */
  readonly socket: string;
  /** Identifies this node among all nodes that use the same engine. It stays the same after a restart. */
  readonly nodeKey: string;
  /** Time between SIGTERM and SIGKILL for a container that exceeds its `timeout`. */
  readonly stopGraceMs: number;
  readonly timers?: Timers;
  /** Whether another process of this node is responsible for the container of an attempt that wasn't started here. */
  readonly isForeign?: (attemptId: string) => boolean;
}

/** Runs jobs as Docker or Podman containers (see docs/reference/executors.md). */
export function createContainerExecutor(options: ContainerExecutorOptions): Executor {
  return new ContainerExecutor(options);
}

class ContainerExecutor implements Executor {
  readonly #engine: ContainerEngine;
  readonly #nodeKey: string;
  readonly #timers: Timers;
  readonly #stopGraceMs: number;
  readonly #running = new Map<string, { readonly attempt: ContainerAttempt; readonly ended: Promise<void> }>();
  readonly #isForeign: (attemptId: string) => boolean;
  /** Ended attempts whose containers may still exist. */
  readonly #left = new Set<string>();
  #sweep: Promise<void> | null = null;
  /** True if another cleanup of old containers was requested since the current one began. */
  #sweepsAgain = false;
  #isClosed = false;
  #endPause: () => void = () => undefined;

  constructor({ socket, nodeKey, stopGraceMs, timers = systemTimers, isForeign }: ContainerExecutorOptions) {
    this.#isForeign = isForeign ?? (() => false);
    this.#engine = new ContainerEngine(socket === '' ? defaultSockets : [socket]);
    this.#nodeKey = nodeKey;
    this.#stopGraceMs = stopGraceMs;
    this.#timers = timers;
    if (this.#engine.isInstalled) void this.#removeLeftovers();
  }

  start(request: AttemptRequest, events: AttemptEvents): AttemptHandle {
    const { executionId: attemptId } = request;
    const attempt = new ContainerAttempt(request, events, {
      engine: this.#engine,
      timers: this.#timers,
      nodeKey: this.#nodeKey,
      stopGraceMs: this.#stopGraceMs,
    });
    const ended = attempt.run().then(() => {
      this.#running.delete(attemptId);
      if (!attempt.mayBeLeft) return;
      this.#left.add(attemptId);
      void this.#removeLeftovers();
    });
    this.#running.set(attemptId, { attempt, ended });
    return attempt;
  }

  killOrphan(_attemptId: string, _process: unknown, done: () => void): void {
    void this.#removeLeftovers().then(done);
  }

  close(done: () => void): void {
    for (const { attempt } of this.#running.values()) attempt.stop(0);
    void Promise.all([...this.#running.values()].map(({ ended }) => ended)).then(() => {
      this.#isClosed = true;
      this.#endPause();
      done();
    });
  }

  /**
   * Removes all containers of this node that don't belong to a running attempt. If the engine fails, this is repeated
   * until it succeeds.
   */
  #removeLeftovers(): Promise<void> {
    this.#sweepsAgain = true;
    this.#sweep ??= this.#sweepUntilDone().finally(() => {
      this.#sweep = null;
    });
    return this.#sweep;
  }

  async #sweepUntilDone(): Promise<void> {
    for (
      let pauseMs: number = limits.engineRetryMs;
      !this.#isClosed;
      pauseMs = Math.min(pauseMs * 2, limits.engineSilenceMs)
    ) {
      try {
        this.#sweepsAgain = false;
        const found = await this.#engine.list(`${labels.node}=${this.#nodeKey}`, labels.attempt);
        for (const [id, attempt] of found) {
          if (this.#running.has(attempt)) continue;
          if (!this.#left.has(attempt) && this.#isForeign(attempt)) continue;
          // Kills the container first. Otherwise, Podman would ask it to stop, and wait ten seconds before removing it.
          await this.#engine.kill(id, 'SIGKILL');
          await this.#engine.remove(id);
        }
        if (this.#sweepsAgain) continue;
        this.#left.clear();
        return;
      } catch {
        await new Promise<void>((resolve) => {
          const cancel = this.#timers.after(pauseMs, resolve);
          this.#endPause = () => {
            cancel();
            resolve();
          };
        });
      }
    }
  }
}

interface ContainerTools {
  readonly engine: ContainerEngine;
  readonly timers: Timers;
  readonly nodeKey: string;
  readonly stopGraceMs: number;
}

/** The exit code of a process that received SIGKILL: 128 plus the number of the signal. */
const KILLED = 137;

const runningStates: ReadonlySet<string> = new Set(['running', 'paused', 'restarting', 'stopping']);

/**
 * Thrown if there is no exit code, for example because the container could not be started. The message gives the
 * reason.
 */
class NotRun extends Error {
  override readonly name = 'NotRun';
}

/** An attempt of a container job, from pulling the image to removing the container. */
class ContainerAttempt implements AttemptHandle {
  readonly #request: AttemptRequest;
  readonly #events: AttemptEvents;
  readonly #tools: ContainerTools;
  readonly #output: TailBuffer;
  /** Aborts pulling the image, and prevents the container from starting. */
  readonly #halt = new AbortController();
  /** Aborts the pending `attach` and `wait` requests when the attempt has ended. */
  readonly #over = new AbortController();
  readonly #cancels: (() => void)[] = [];
  /** The shortest grace period of all stop requests so far. */
  #graceMs = Number.POSITIVE_INFINITY;
  /** The ID of the container. Null if it has not started. */
  #container: string | null = null;
  #ending: 'none' | 'terminating' | 'killing' = 'none';
  /** If the container has exceeded its timeout, this text is added to the error message. Otherwise it is empty. */
  #excess = '';
  #mayBeLeft = false;
  /** True if the container has ended before any stop request. Reading its output and removing it take some more time. */
  #hasEndedByItself = false;
  #exitCode: number | undefined;
  #way: WayOfEnding | undefined;
  /** Ends the attempt with an error. Called if the container was killed, but the engine doesn't report its end. */
  #giveUp: (error: Error) => void = () => undefined;

  constructor(request: AttemptRequest, events: AttemptEvents, tools: ContainerTools) {
    this.#request = request;
    this.#events = events;
    this.#tools = tools;
    this.#output = new TailBuffer(request.outputLimitBytes);
  }

  /** True if the container may still exist, because the engine has not confirmed its removal. */
  get mayBeLeft(): boolean {
    return this.#mayBeLeft;
  }

  /**
   * Runs the container. Must only be called once. The promise never rejects, because every error becomes a failed
   * result.
   */
  async run(): Promise<void> {
    // Waits for a moment, because `ended` must not be called before `start` has returned.
    await Promise.resolve();
    // The start is reported before the image is pulled, so that a slow download doesn't delay the start of other
    // attempts.
    this.#events.started?.(null);
    let error: string;
    try {
      error = await this.#run();
    } catch (thrown) {
      const { message } = thrown instanceof Error ? thrown : new Error(String(thrown));
      error = `container: ${message}${this.#excess}`;
    }
    for (const cancel of this.#cancels.splice(0)) cancel();
    this.#over.abort();
    const result = { success: error === '', error, exitCode: this.#exitCode, way: this.#way, ...this.written() };
    const isStopTooLate = this.#hasEndedByItself && this.#halt.signal.aborted;
    this.#events.ended(isStopTooLate ? { ...result, hadEndedBeforeStop: true } : result);
  }

  stop(graceMs: number): void {
    this.#halt.abort();
    this.#graceMs = Math.min(this.#graceMs, graceMs);
    if (this.#container === null || this.#ending === 'killing') return;
    if (this.#ending === 'none') void this.#terminate(this.#container);
    this.#after(this.#graceMs, () => this.#kill());
  }

  written(): Pick<ExecutorResult, 'output' | 'droppedBytes'> {
    return { output: this.#output.bytes(), droppedBytes: this.#output.droppedBytes };
  }

  /** Returns the error message, or an empty string if the container succeeded. */
  async #run(): Promise<string> {
    const read = readContainerConfig(this.#request.config);
    if (!read.ok) throw new NotRun(read.error);
    const { config } = read;
    const { timeoutNs } = config;
    if (timeoutNs !== null) this.#after(Math.ceil(Number(timeoutNs) / 1e6), () => this.#timedOut(timeoutNs));
    const id = await this.#create(config);
    try {
      return await this.#runContainer(id, config);
    } finally {
      this.#mayBeLeft = true;
      const removed = this.#tools.engine.remove(id).then(
        () => {
          this.#mayBeLeft = false;
        },
        () => undefined,
      );
      // The result is already known. So if removing the container takes long, the result only waits for a limited time.
      await Promise.race([removed, this.#pause(limits.containerRemovalMs)]);
    }
  }

  async #create(config: ContainerConfig): Promise<string> {
    const { engine, nodeKey } = this.#tools;
    const name = containerName(this.#request);
    const body = containerBody(config, this.#request, nodeKey);
    const pull = async (): Promise<void> => {
      try {
        await engine.pull(config.image, config.login, this.#halt.signal);
      } catch (error) {
        if (this.#halt.signal.aborted) throw new NotRun('stopped while its image was being pulled');
        if (error instanceof EngineRefusal) throw new NotRun(`can't pull ${config.image}: ${error.message}`);
        throw error;
      }
    };
    if (config.pull === 'always') await pull();
    try {
      return await engine.create(name, body).catch(async (error) => {
        const isMissing = error instanceof EngineRefusal && error.status === 404 && config.pull === 'missing';
        if (!isMissing) throw error;
        await pull();
        return await engine.create(name, body);
      });
    } catch (error) {
      this.#mayBeLeft = error instanceof EngineSilent;
      throw error;
    }
  }

  async #runContainer(id: string, { script, successCodes }: ContainerConfig): Promise<string> {
    const { engine } = this.#tools;
    if (script !== null) await engine.unpack(id, scriptArchive(scriptNameOf(this.#request), script));
    // The output is attached before the container starts, so that none is missed.
    const stream = await engine.attach(id, this.#over.signal);
    const drain = new OutputDrain(this.#tools.timers);
    this.#cancels.push(() => drain.cancel());
    const outputEnded = this.#listen(stream.on('data', () => drain.wrote()));
    if (this.#halt.signal.aborted) throw new NotRun('stopped before its start');
    const givenUp = new Promise<never>((_, reject) => {
      this.#giveUp = reject;
    });
    await engine.start(id).catch((error) => {
      // If the engine didn't respond, the container may have started anyway. `#end` finds that out.
      if (!(error instanceof EngineSilent)) throw error;
    });
    this.#container = id;
    // A stop request that arrived before the start had no container to signal, so it is repeated now.
    if (this.#halt.signal.aborted) this.stop(this.#graceMs);
    const state = await Promise.race([this.#end(id), givenUp]);
    this.#hasEndedByItself = !this.#halt.signal.aborted;
    await Promise.race([outputEnded, new Promise<void>((giveUp) => drain.begin(giveUp))]);
    if (this.#excess === '' && !state.outOfMemory) this.#exitCode = state.exitCode;
    if (this.#excess === '' && successCodes.has(state.exitCode)) return '';
    if (this.#memoryText(state) !== '') this.#way ??= { code: 'memory_limit', value: '' };
    return `exit status ${state.exitCode}${this.#excess || this.#memoryText(state)}`;
  }

  #memoryText({ exitCode, outOfMemory }: ContainerState): string {
    const { mem_limit: limit = '' } = this.#request.config;
    // Podman doesn't always report that a container ran out of memory. So this is also assumed if the container has a
    // memory limit, and SIGKILL ended it without a stop request.
    const isKilled = exitCode === KILLED && this.#ending === 'none' && limit !== '';
    if (!outOfMemory && !isKilled) return '';
    return limit === ''
      ? ': out of memory'
      : `: ${outOfMemory ? '' : 'killed, probably '}out of memory (mem_limit ${limit})`;
  }

  /**
   * Reads the output. Resolves when the stream has ended, even if it has failed. `#end` finds out what happened to the
   * container.
   */
  #listen(stream: IncomingMessage): Promise<void> {
    const frames = new LogFrames();
    stream.on('data', (chunk: Uint8Array) => {
      for (const piece of frames.read(chunk)) this.#write(piece);
    });
    return new Promise((resolve) => {
      stream.on('error', () => resolve()).on('close', () => resolve());
    });
  }

  #write(piece: Uint8Array): void {
    this.#output.add(piece);
    this.#events.output(piece);
  }

  /**
   * Waits until the container has ended, and returns its final state. If the engine restarts in the meantime, waits
   * until it is available again.
   */
  async #end(id: string): Promise<ContainerState> {
    const { engine } = this.#tools;
    for (let silentMs = 0; ; ) {
      try {
        const state = await engine.inspect(id);
        if (runningStates.has(state.status)) {
          await engine.wait(id, this.#over.signal);
          continue;
        }
        if (silentMs > 0)
          this.#write(Buffer.from('\n[carillon: the container engine was unavailable: some output may be missing]\n'));
        if (endedStates.has(state.status) && !Number.isNaN(state.exitCode)) return state;
        throw new NotRun(`the engine reported no exit code for the container, which is ${state.status}`);
      } catch (error) {
        if (!(error instanceof EngineSilent) || silentMs >= limits.engineSilenceMs) throw error;
      }
      silentMs += limits.engineRetryMs;
      await this.#pause(limits.engineRetryMs);
      // Signals that were sent while the engine was unavailable are lost, so they are sent again.
      if (this.#ending === 'terminating') void this.#terminate(id);
      if (this.#ending === 'killing') this.#kill();
    }
  }

  #timedOut(timeoutNs: bigint): void {
    this.#way = timeLimitOf(timeoutNs);
    this.#excess = `: its timeout of ${formatGoDuration(timeoutNs)} expired`;
    this.stop(this.#tools.stopGraceMs);
  }

  async #terminate(id: string): Promise<void> {
    this.#ending = 'terminating';
    const { engine } = this.#tools;
    try {
      const { stopSignal } = await engine.inspect(id);
      await engine.kill(id, stopSignal || 'SIGTERM');
    } catch {
      // An error of the engine doesn't matter here, because the container gets SIGKILL later.
    }
  }

  #kill(): void {
    const id = this.#container;
    if (id === null) return;
    const isFirst = this.#ending !== 'killing';
    this.#ending = 'killing';
    // If the engine doesn't kill the container, the timer below reports an error.
    this.#tools.engine.kill(id, 'SIGKILL').catch(() => undefined);
    if (isFirst)
      this.#after(attemptLimits.engineCallTimeoutMs, () => {
        this.#giveUp(new EngineSilent('the engine does not report that the killed container has ended'));
      });
  }

  #after(delayMs: number, fire: () => void): void {
    this.#cancels.push(this.#tools.timers.after(delayMs, fire));
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#after(delayMs, resolve));
  }
}
