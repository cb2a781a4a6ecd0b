import { type ChildProcess, spawn } from 'node:child_process';
import { constants } from 'node:os';
import type { Readable } from 'node:stream';
import type { Launch, LaunchEvents, Launcher, LaunchPlan, ProcessEnd } from '../processes/launcher.ts';
import { TERMINATED_CODE } from './job-object.ts';
import { fromConsoleCodePage, OutputDecoder } from './output-decoder.ts';
import type { WindowsProcessTable } from './process-table.ts';

type JobObjects = Pick<WindowsProcessTable, 'enclose' | 'release'>;

/** Starts each job in its own job object, and converts its output to UTF-8. */
export class WindowsLauncher implements Launcher {
  readonly #table: JobObjects;
  readonly #waiting: WindowsProcess[] = [];

  constructor(table: JobObjects) {
    this.#table = table;
  }

  /** The words of the plan must already be quoted, as `windowsCommand` does. */
  launch(plan: LaunchPlan, events: LaunchEvents): Launch {
    const launch = new WindowsProcess(plan, events, this.#table);
    this.#waiting.push(launch);
    if (this.#waiting.length === 1) setImmediate(() => this.#startNext());
    return launch;
  }

  /**
   * On a busy host, creating a process can block the thread for most of a second. If a whole burst started in one turn of
   * the event loop, the thread would count as hanging, and all its running jobs would be lost.
   */
  #startNext(): void {
    const next = this.#waiting.shift();
    if (this.#waiting.length > 0) setImmediate(() => this.#startNext());
    next?.start();
  }

  close(): void {
    // Each launch releases its own job object.
  }
}

const killed: ProcessEnd = { type: 'signalled', signal: constants.signals.SIGKILL, coreDumped: false };

class WindowsProcess implements Launch {
  readonly #events: LaunchEvents;
  readonly #table: JobObjects;
  /** The decoders of the streams that are still open and wanted. */
  readonly #decoders = new Set<OutputDecoder>();
  #pid: number | null = null;
  #waitingPlan: LaunchPlan | null;

  constructor(plan: LaunchPlan, events: LaunchEvents, table: JobObjects) {
    this.#waitingPlan = plan;
    this.#events = events;
    this.#table = table;
  }

  start(): void {
    const plan = this.#waitingPlan;
    if (plan === null) return;
    this.#waitingPlan = null;
    try {
      const child = spawn(plan.program, [...plan.args], {
        argv0: plan.argumentZero,
        windowsVerbatimArguments: true,
        env: withoutDuplicates(plan.environment),
        cwd: plan.workingDirectory ?? undefined,
        // libuv only gives the process its own hidden console if it inherits no stream and isn't detached. Its children
        // then share this console and the pipes, and Ctrl-C in the node's console doesn't reach them.
        stdio: [plan.input === null ? 'ignore' : 'pipe', 'pipe', 'pipe'],
        windowsHide: true,
      });
      child.on('error', (error) => {
        if (child.pid === undefined) this.#fail(error);
      });
      if (child.pid !== undefined) this.#watch(child, child.pid, plan.input);
    } catch (error) {
      setImmediate(() => this.#fail(error));
    }
  }

  withdraw(): boolean {
    const wasWaiting = this.#waitingPlan !== null;
    this.#waitingPlan = null;
    return wasWaiting;
  }

  abandonOutput(): void {
    for (const decoder of this.#decoders) this.#pass(decoder.end());
    this.#decoders.clear();
  }

  release(): void {
    if (this.#pid !== null) this.#table.release(this.#pid);
  }

  #watch(child: ChildProcess, pid: number, input: Uint8Array | null): void {
    const job = this.#table.enclose(pid);
    if (job === null) {
      // Without a job object, the attempt could never be stopped.
      child.kill();
      setImmediate(() => this.#events.failed('EPERM'));
      return;
    }
    this.#pid = pid;
    // Writing fails if the program doesn't read all of its input.
    child.stdin?.on('error', () => undefined).end(input);
    for (const stream of [child.stdout, child.stderr]) if (stream !== null) this.#follow(stream);
    child.once('spawn', () => this.#events.started(pid));
    child.once('exit', (code) => {
      const isKilled = code === null || (job.isTerminated && code === TERMINATED_CODE);
      this.#events.ended(isKilled ? killed : { type: 'exited', code }, null);
    });
  }

  #follow(stream: Readable): void {
    const decoder = new OutputDecoder(fromConsoleCodePage);
    this.#decoders.add(decoder);
    stream.on('data', (chunk: Buffer) => {
      if (this.#decoders.has(decoder)) this.#pass(decoder.add(chunk));
    });
    // Errors can be ignored, because they are followed by `close`.
    stream.on('error', () => undefined);
    stream.once('close', () => {
      if (!this.#decoders.delete(decoder)) return;
      this.#pass(decoder.end());
      if (this.#decoders.size === 0) this.#events.outputEnded();
    });
  }

  #pass(text: Uint8Array): void {
    if (text.length > 0) this.#events.output(text);
  }

  #fail(error: unknown): void {
    const code = error instanceof Error && 'code' in error ? error.code : null;
    this.#events.failed(typeof code === 'string' ? code : 'EINVAL');
  }
}

/** Windows ignores the case of variable names, so a job's `PATH` must replace the inherited `Path`. */
function withoutDuplicates(environment: ReadonlyMap<string, string>): Record<string, string> {
  const latest = new Map([...environment].map((entry) => [entry[0].toUpperCase(), entry]));
  return Object.fromEntries(latest.values());
}
