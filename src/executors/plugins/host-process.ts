import { type ChildProcess, spawn } from 'node:child_process';
import { type Duplex, PassThrough } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { TailBuffer } from '../../common/tail-buffer.ts';
import { parseOrNull } from '../../encoding/json-object.ts';
import { oomProtection } from '../../platform/processes/oom-protection.ts';
import { system } from '../../platform/system.ts';
import { systemTimers } from '../../platform/timers.ts';
import type { AttemptHandle, ExecutorResult } from '../../state/jobs/executors.ts';
import { StoreFiles } from '../../store/store-files.ts';
import { OutputDrain } from '../output-drain.ts';
import { PluginResponse } from './answer.ts';
import { type FromHost, LineSplitter, MESSAGES_DESCRIPTOR, type ToHost } from './host-main.ts';
import { pluginLimits } from './limits.ts';
import type { PluginCall, PluginEvents, PluginRunner } from './types.ts';

export interface HostProcessOptions {
  /** The script of the host process. It receives `settings` in its first message. */
  readonly program: URL;
  readonly settings: unknown;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** How long the process may be idle before it is ended. */
  readonly idleMs: number;
  /**
   * How to use what the process and its children print. With `output`, it is added to the output of the call, so there
   * must be only one call at a time. With `remarks`, it is only shown if the process dies.
   */
  readonly printed: 'output' | 'remarks';
  /** Heap limit for JavaScript. Defaults to that of Node.js. */
  readonly heapMib?: number;
}

/** A running host process and its calls. */
interface HostRun {
  readonly process: ChildProcess;
  readonly messages: Duplex;
  /**
   * The end of what the process has printed. Null if several calls share the process, because one call may have printed
   * secrets that must not appear in the output of the others.
   */
  remarks: TailBuffer | null;
  readonly calls: Map<number, HostedCall>;
}

/**
 * Runs calls in a child process, several at a time. The process is started for the first call and ended when it has
 * been idle for a while. If it dies, its calls fail, and the next call starts a new process.
 */
export class HostProcess implements PluginRunner {
  readonly #options: HostProcessOptions;
  readonly #storeFiles = new StoreFiles();
  #current: HostRun | null = null;
  #lastKey = 0;
  #idle: NodeJS.Timeout | null = null;
  readonly #closed: (() => void)[] = [];

  constructor(options: HostProcessOptions) {
    this.#options = options;
  }

  run(call: PluginCall, events: PluginEvents): HostedCall {
    if (this.#idle !== null) clearTimeout(this.#idle);
    const run = this.#current ?? this.#tryBegin();
    if (run instanceof Error) return refused(call, events, run);
    this.#current = run;
    this.#lastKey += 1;
    const key = this.#lastKey;
    const hosted = new HostedCall(call, events, {
      stop: (graceMs) => send(run, { type: 'stop', key, graceMs }),
      kill: () => kill(run),
      over: () => {
        run.calls.delete(key);
        if (run.calls.size === 0) this.#idle = setTimeout(() => this.#retire(run), this.#options.idleMs).unref();
      },
    });
    run.remarks = run.calls.size === 0 ? new TailBuffer(pluginLimits.pluginRemarkBytes) : null;
    run.calls.set(key, hosted);
    send(run, { type: 'run', key, call });
    return hosted;
  }

  close(done: () => void): void {
    this.#closed.push(done);
    if (this.#idle !== null) clearTimeout(this.#idle);
    const run = this.#current;
    if (run === null) {
      setImmediate(() => this.#finishClose());
      return;
    }
    end(run);
  }

  #retire(run: HostRun): void {
    if (this.#current === run) this.#current = null;
    end(run);
  }

  /**
   * Starts the process. If Node.js throws an error, returns this error. Other errors are reported later, with an event.
   */
  #tryBegin(): HostRun | Error {
    try {
      return this.#begin();
    } catch (error) {
      return error instanceof Error ? error : new Error(String(error));
    }
  }

  #begin(): HostRun {
    const { program, settings, environment, printed, heapMib } = this.#options;
    const flags = heapMib === undefined ? [] : [`--max-old-space-size=${heapMib}`];
    const child = oomProtection.without(() =>
      spawn(process.execPath, [...flags, fileURLToPath(program)], {
        stdio: this.#storeFiles.hide(['ignore', 'pipe', 'pipe', 'pipe']),
        env: environment,
        // Ctrl-C in the node's terminal must not end this process, because calls may continue while the node shuts down.
        detached: system.hasProcessGroups,
        windowsHide: true,
      }),
    );
    const messages = messagesOf(child);
    const run: HostRun = {
      process: child,
      messages,
      remarks: null,
      calls: new Map(),
    };
    const splitter = new LineSplitter((line) => this.#receive(run, line));
    messages.on('data', (chunk: Buffer) => splitter.add(chunk));
    // Errors can be ignored, because the process will end.
    messages.on('error', () => undefined);
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        if (printed === 'remarks') run.remarks?.add(chunk);
        else for (const call of run.calls.values()) call.print(chunk);
      });
    }
    child.on('error', (error) => {
      if (child.pid === undefined) this.#ended(run, error.message);
    });
    const drain = new OutputDrain(systemTimers);
    for (const stream of [child.stdout, child.stderr, messages]) stream?.on('data', () => drain.wrote());
    child.once('exit', (code, signal) => {
      const ended = (): void => {
        drain.cancel();
        this.#ended(run, signal ?? `exit status ${code}`);
      };
      // Doesn't wait for `close` indefinitely, because child processes may keep the pipes open.
      drain.begin(ended);
      child.once('close', ended);
    });
    send(run, { type: 'open', settings });
    return run;
  }

  #receive(run: HostRun, line: string): void {
    const message = parse(line);
    if (message === null) return;
    if (message.type === 'failed') {
      if (this.#current === run) this.#current = null;
      for (const call of run.calls.values()) call.failsBy(message.reason);
    } else if (message.type === 'output') run.calls.get(message.key)?.print(Buffer.from(message.base64, 'base64'));
    // Waits briefly before the call is ended, because output that was printed earlier arrives through a different pipe.
    else setImmediate(() => setImmediate(() => run.calls.get(message.key)?.finish(message)));
  }

  #ended(run: HostRun, reason: string): void {
    if (this.#current === run) this.#current = null;
    const remarks = run.remarks?.bytes() ?? new Uint8Array(0);
    for (const call of run.calls.values()) call.fail(`the process of the plugin ended: ${reason}`, remarks);
    this.#finishClose();
  }

  #finishClose(): void {
    if (this.#closed.length === 0 || this.#current !== null) return;
    this.#storeFiles.close();
    for (const done of this.#closed.splice(0)) done();
  }
}

const send = ({ messages }: HostRun, message: ToHost): void => void messages.write(`${JSON.stringify(message)}\n`);

/**
 * Closes the pipe to the process, so that it can clean up and end by itself. If it doesn't end in time, it is killed.
 */
function end(run: HostRun): void {
  run.messages.end();
  const late = setTimeout(() => kill(run), pluginLimits.pluginHostExitTimeoutMs);
  run.process.once('exit', () => clearTimeout(late));
}

/**
 * Parses a message from the process. Returns null if it is invalid, which can occur if a child process of the plugin
 * writes to the inherited file descriptor.
 */
const parse = (line: string): FromHost | null => parseOrNull(line) as FromHost | null;

/**
 * Returns the pipe to the process. Although the types say otherwise, it is undefined if the process couldn't be started
 * because of too many open files.
 */
function messagesOf({ stdio }: ChildProcess): Duplex {
  const pipes: ChildProcess['stdio'] | undefined = stdio;
  return (pipes?.[MESSAGES_DESCRIPTOR] ?? new PassThrough()) as Duplex;
}

function refused(call: PluginCall, events: PluginEvents, { message }: Error): HostedCall {
  const nobody = { stop: () => undefined, kill: () => undefined, over: () => undefined };
  const hosted = new HostedCall(call, events, nobody);
  setImmediate(() => hosted.fail(message, new Uint8Array(0)));
  return hosted;
}

/** Kills the process and its children. */
function kill({ process: { pid } }: HostRun): void {
  if (pid === undefined) return;
  try {
    process.kill(system.hasProcessGroups ? -pid : pid, 'SIGKILL');
  } catch {
    // This fails if the process has already ended.
  }
}

interface HostedCallOwner {
  stop(graceMs: number): void;
  /** Kills the host process, because it didn't react to `stop`. */
  kill(): void;
  over(): void;
}

export class HostedCall implements AttemptHandle {
  readonly #answer: PluginResponse;
  readonly #host: HostedCallOwner;
  readonly #ended: PluginEvents['ended'];
  #killTimer: NodeJS.Timeout | null = null;
  /** Why the call will fail, if this is known before the process ends. Otherwise null. */
  #reason: string | null = null;
  #isOver = false;

  constructor({ outputLimitBytes }: PluginCall, events: PluginEvents, host: HostedCallOwner) {
    this.#answer = new PluginResponse(outputLimitBytes, (chunk) => events.output?.(chunk));
    this.#host = host;
    this.#ended = events.ended;
  }

  stop(graceMs: number): void {
    if (this.#isOver) return;
    this.#host.stop(graceMs);
    this.#killTimer ??= setTimeout(() => this.#host.kill(), graceMs + pluginLimits.pluginLingerMs);
  }

  /** Kills the process. This also ends all other calls of the process. */
  kill(reason: string): void {
    if (this.#isOver) return;
    this.failsBy(reason);
    this.#host.kill();
  }

  written(): Pick<ExecutorResult, 'output' | 'droppedBytes'> {
    return this.#answer.written();
  }

  print(chunk: Uint8Array): void {
    this.#answer.write(chunk);
    this.#answer.flush();
  }

  finish({ base64, droppedBytes, success, error, hasOutput }: FromHost & { type: 'ended' }): void {
    if (base64 !== undefined) this.#answer.replace(Buffer.from(base64, 'base64'), droppedBytes);
    this.#answer.take({ success, error });
    this.#end('', hasOutput);
  }

  /** Sets the error message with which this call will fail, because its process is about to end. */
  failsBy(reason: string): void {
    this.#reason ??= reason;
  }

  /**
   * Ends the call with an error, because its process has ended. `remarks` is the end of what the process has printed.
   */
  fail(error: string, remarks: Uint8Array): void {
    this.#answer.write(remarks);
    this.#end(this.#reason ?? error, true);
  }

  #end(failure: string, hasOutput: boolean): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (this.#killTimer !== null) clearTimeout(this.#killTimer);
    this.#host.over();
    const result = this.#answer.end(failure);
    this.#ended({ ...result, hasOutput: hasOutput || result.hasOutput });
  }
}
