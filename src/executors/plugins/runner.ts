import type { StringMap } from '../../common/string-map.ts';
import { formatGoDuration } from '../../encoding/go-text.ts';
import type {
  AttemptEvents,
  AttemptHandle,
  AttemptRequest,
  Executor,
  ExecutorResult,
  ProcessIdentity,
} from '../../state/jobs/executors.ts';
import { inheritedEnvironment, removeAgentVariables } from '../shell/environment.ts';
import { PluginResponse, ResponseLines } from './answer.ts';
import type { DkronPluginSettings } from './dkron/runner.ts';
import { type HostedCall, HostProcess } from './host-process.ts';
import { pluginLimits } from './limits.ts';
import type { ModuleHostSettings } from './module-host.ts';
import type { PluginCall, PluginEvents, PluginResult, PluginRunner, PluginSettings } from './types.ts';

const limits = {
  /**
   * Maximum number of concurrent calls of one plugin module, each in a process of about 10 MiB, and how long idle
   * processes are kept.
   */
  maxConcurrentModuleCalls: 4,
  pluginIdleMs: 10_000,
  /** Heap limit of a plugin module's process, in MiB. A call that needs more fails. */
  pluginHeapMib: 256,
} as const;

/**
 * Runs a plugin that is a program in any language. It is started for each call, reads one line of JSON, and writes
 * lines of JSON. It runs in the `shell` executor, which limits time and memory and can kill its whole process tree.
 */
export class ProgramRunner implements PluginRunner {
  readonly #config: StringMap;
  readonly #shell: () => Executor;

  /** The caller remains responsible for closing `shell`. */
  constructor(config: StringMap, shell: () => Executor) {
    this.#config = config;
    this.#shell = shell;
  }

  run(call: PluginCall, events: PluginEvents): AttemptHandle {
    return new ProgramCall(this.#config, call, events, this.#shell());
  }

  killOrphan(id: string, process: ProcessIdentity | null, done: () => void): void {
    const shell = this.#shell();
    if (shell.killOrphan === undefined) setImmediate(done);
    else shell.killOrphan(id, process, done);
  }

  close(done: () => void): void {
    setImmediate(done);
  }
}

class ProgramCall implements AttemptHandle {
  readonly #answer: PluginResponse;
  readonly #lines: ResponseLines;
  readonly #process: AttemptHandle;
  readonly #ended: PluginEvents['ended'];
  /** Why the program was stopped, if it has written too much. Otherwise empty. */
  #excess = '';
  #exitTimer: NodeJS.Timeout | null = null;

  constructor(config: StringMap, call: PluginCall, events: PluginEvents, shell: Executor) {
    const { message, id, outputLimitBytes, ...rest } = call;
    this.#answer = new PluginResponse(outputLimitBytes, (chunk) => events.output?.(chunk));
    this.#lines = new ResponseLines(this.#answer);
    this.#ended = events.ended;
    const payload = Buffer.from(`${JSON.stringify(message)}\n`).toString('base64');
    this.#process = shell.start(
      { ...rest, executionId: id, config: { ...config, payload }, outputLimitBytes: pluginLimits.pluginRemarkBytes },
      {
        started: (process) => events.started?.(process),
        output: (chunk) => this.#read(chunk),
        ended: (result) => this.#end(result),
      },
    );
  }

  stop(graceMs: number): void {
    this.#process.stop(graceMs);
  }

  written(): Pick<ExecutorResult, 'output' | 'droppedBytes'> {
    return this.#answer.written();
  }

  #read(chunk: Uint8Array): void {
    if (this.#excess !== '') return;
    this.#excess = this.#lines.add(chunk);
    if (this.#excess !== '') this.#process.stop(0);
    else if (this.#answer.hasResult && this.#exitTimer === null) {
      this.#exitTimer = setTimeout(() => this.#process.stop(0), pluginLimits.pluginLingerMs);
    }
  }

  #end({ success, error, output, droppedBytes }: ExecutorResult): void {
    if (this.#exitTimer !== null) clearTimeout(this.#exitTimer);
    if (this.#excess !== '') {
      this.#ended({ ...this.#answer.end(''), success: false, error: `the plugin was stopped: ${this.#excess}` });
      return;
    }
    this.#lines.end();
    // The shell executor may have appended a message to the program's output, for example that a limit was exceeded.
    const remarkBytes = output.length + droppedBytes - this.#lines.totalBytes;
    if (remarkBytes > 0) this.#answer.write(output.subarray(output.length - remarkBytes));
    this.#ended(this.#answer.end(success ? 'the plugin ended without a result' : error));
  }
}

export interface PluginHost {
  /** Returns the `shell` executor that starts plugin programs. The caller remains responsible for closing it. */
  readonly shell: () => Executor;
  /** The folder `src/executors/plugins` of the bundle, which contains the scripts of host processes. Must end with a slash. */
  readonly scripts: URL;
}

export function createPluginRunner(settings: PluginSettings, { shell, scripts }: PluginHost): PluginRunner {
  if (settings.type === 'program') return new ProgramRunner(settings.config, shell);
  const { path, timeoutMs } = settings;
  if (settings.type === 'dkron') {
    return new HostProcess({
      program: new URL('dkron/runner.js', scripts),
      settings: { path, timeoutMs } satisfies DkronPluginSettings,
      environment: removeAgentVariables(process.env),
      idleMs: pluginLimits.clientHostIdleTimeoutMs,
      printed: 'remarks',
    });
  }
  return new ModuleRunner(
    timeoutMs,
    () =>
      new HostProcess({
        program: new URL('module-host.js', scripts),
        settings: { path } satisfies ModuleHostSettings,
        environment: { ...Object.fromEntries(inheritedEnvironment(process.env)), ...settings.environment },
        idleMs: limits.pluginIdleMs,
        printed: 'output',
        heapMib: limits.pluginHeapMib,
      }),
  );
}

/** Creates an executor that calls a plugin for each attempt, with the job and its config as input. */
export function createPluginExecutor(runner: PluginRunner): Executor {
  const { killOrphan } = runner;
  return {
    start: (request, events) => start(runner, request, events),
    close: (done) => runner.close(done),
    ...(killOrphan === undefined ? {} : { killOrphan: killOrphan.bind(runner) }),
  };
}

function start(runner: PluginRunner, request: AttemptRequest, events: AttemptEvents): AttemptHandle {
  const { executionId: id, jobName, scheduledAtMs, attempt, config, outputLimitBytes } = request;
  const message = {
    job: jobName,
    execution: id,
    scheduled_at: new Date(scheduledAtMs).toISOString(),
    attempt,
    config,
  };
  return runner.run({ id, jobName, scheduledAtMs, attempt, message, outputLimitBytes }, events);
}

const STOPPED = 'the attempt was stopped';

/**
 * Runs calls of a plugin that is a JavaScript module. A process runs only one call at a time, so that a call that
 * hangs, exits or runs out of memory doesn't affect other calls. Processes are reused. If there are already
 * `limits.maxConcurrentModuleCalls` calls, further ones wait.
 */
class ModuleRunner implements PluginRunner {
  readonly #timeoutMs: number;
  readonly #openHost: () => HostProcess;
  readonly #hosts: HostProcess[] = [];
  readonly #idle: HostProcess[] = [];
  readonly #waiting: ModuleCall[] = [];

  constructor(timeoutMs: number, openHost: () => HostProcess) {
    this.#timeoutMs = timeoutMs;
    this.#openHost = openHost;
  }

  run(call: PluginCall, events: PluginEvents): AttemptHandle {
    const running = new ModuleCall(call, events, this.#timeoutMs);
    this.#waiting.push(running);
    this.#beginNext();
    return running;
  }

  close(done: () => void): void {
    for (const call of this.#waiting.splice(0)) call.stop(0);
    let open = this.#hosts.length;
    if (open === 0) setImmediate(done);
    for (const host of this.#hosts) {
      host.close(() => {
        open -= 1;
        if (open === 0) done();
      });
    }
  }

  #beginNext(): void {
    while (this.#waiting.length > 0) {
      const host = this.#idle.pop() ?? this.#addHost();
      if (host === null) return;
      const call = this.#waiting.shift();
      const isBegun = call?.begin(host, () => {
        this.#idle.push(host);
        this.#beginNext();
      });
      if (isBegun !== true) this.#idle.push(host);
    }
  }

  #addHost(): HostProcess | null {
    if (this.#hosts.length >= limits.maxConcurrentModuleCalls) return null;
    const host = this.#openHost();
    this.#hosts.push(host);
    return host;
  }
}

class ModuleCall implements AttemptHandle {
  readonly #call: PluginCall;
  readonly #events: PluginEvents;
  readonly #timeoutMs: number;
  readonly #timers: NodeJS.Timeout[] = [];
  /** The call in its process. Null if the call is still waiting, or if it was stopped before it began. */
  #hosted: HostedCall | null = null;
  #isStopped = false;

  constructor(call: PluginCall, events: PluginEvents, timeoutMs: number) {
    this.#call = call;
    this.#events = events;
    this.#timeoutMs = timeoutMs;
  }

  /** Starts the call in a process. Returns false if the call was already stopped. */
  begin(host: HostProcess, over: () => void): boolean {
    if (this.#isStopped) return false;
    const ended = (result: PluginResult): void => {
      for (const timer of this.#timers) clearTimeout(timer);
      over();
      this.#events.ended(result);
    };
    const hosted = host.run(this.#call, { ...this.#events, ended });
    this.#hosted = hosted;
    const limit = formatGoDuration(BigInt(this.#timeoutMs) * 1_000_000n);
    this.#killAfter(hosted, this.#timeoutMs, `the module took longer than ${limit} and was stopped`);
    return true;
  }

  stop(graceMs: number): void {
    if (this.#hosted !== null) {
      this.#hosted.stop(graceMs);
      this.#killAfter(this.#hosted, graceMs, STOPPED);
    } else if (!this.#isStopped) {
      this.#isStopped = true;
      const nothing = { output: new Uint8Array(0), droppedBytes: 0, hasOutput: false };
      setImmediate(() => this.#events.ended({ success: false, error: STOPPED, ...nothing }));
    }
  }

  written(): Pick<ExecutorResult, 'output' | 'droppedBytes'> {
    return this.#hosted?.written() ?? { output: new Uint8Array(0), droppedBytes: 0 };
  }

  #killAfter(hosted: HostedCall, delayMs: number, reason: string): void {
    this.#timers.push(setTimeout(() => hosted.kill(reason), delayMs));
  }
}
