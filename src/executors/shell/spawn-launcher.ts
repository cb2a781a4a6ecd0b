import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { closeSync, fchownSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { constants, setPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import type {
  Account,
  Launch,
  LaunchEvents,
  Launcher,
  LaunchPlan,
  ProcessEnd,
} from '../../platform/processes/launcher.ts';
import { oomProtection } from '../../platform/processes/oom-protection.ts';
import { fatalSignalOf } from '../../platform/processes/process-table.ts';
import type { Stdio, StoreFiles } from '../../store/store-files.ts';
import type { OpenFileLimiter } from './job-open-files.ts';
import { type JobOutput, type OutputPipes, openForChildToWrite } from './job-output.ts';
import type { UserChange } from './user-change.ts';

/**
 * Returns a file descriptor from which a child process can read `bytes`. It refers to a deleted temporary file. Unlike
 * a pipe, a file can contain any amount of data even if the child process doesn't read it, and can be opened again as
 * /dev/stdin. The descriptor must be closed after the child has been started. Throws a system error if the disk is
 * full.
 */
function openInput(bytes: Uint8Array, account: Account | null): number {
  const directory = mkdtempSync(join(tmpdir(), 'carillon-input-'));
  try {
    const path = join(directory, 'input');
    writeFileSync(path, bytes, { mode: 0o600, flag: 'wx' });
    const file = openSync(path, 'r');
    try {
      if (account !== null) fchownSync(file, account.userId, account.groupId);
    } catch {
      // Only root may change the owner of the file. Without root privileges, starting the child process as a different
      // user fails as well, and that error is then reported.
      closeSync(file);
      return openSync(path, 'r');
    }
    return file;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

interface SpawnLauncherOptions {
  /**
   * Provides pipes for the output of jobs. Null if jobs write to sockets instead. Node.js then creates separate sockets
   * for stdout and stderr.
   */
  readonly outputs: OutputPipes | null;
  readonly storeFiles: StoreFiles;
  /** Added to the nice value of jobs (0 to 19). */
  readonly niceness: number;
  /** Lowers the number of files that a job may open. Null if jobs have the same limit as this process. */
  readonly fewerFiles: OpenFileLimiter | null;
  readonly userChange: UserChange;
}

/**
 * Starts each job with `spawn`. This works on all Unix systems and for all jobs, but blocks the thread for about 1 ms per
 * job.
 */
export class SpawnLauncher implements Launcher {
  readonly #options: SpawnLauncherOptions;

  constructor(options: SpawnLauncherOptions) {
    this.#options = options;
  }

  launch(plan: LaunchPlan, events: LaunchEvents): Launch {
    return new SpawnedProcess(plan, events, this.#options);
  }

  close(): void {
    // This launcher has no resources that must be released.
  }
}

class SpawnedProcess implements Launch {
  readonly #events: LaunchEvents;
  /** The pipe for the job's output. Null if the job writes to sockets that Node.js has created. */
  #output: JobOutput | null = null;
  #wanted = true;
  /** The signal that has ended the process, as the kernel has reported it. Null if there is none, or if it is unknown. */
  #fatalSignal: number | null = null;

  constructor(plan: LaunchPlan, events: LaunchEvents, options: SpawnLauncherOptions) {
    this.#events = events;
    const opened: number[] = [];
    const keep = (descriptor: number): number => {
      opened.push(descriptor);
      return descriptor;
    };
    try {
      this.#output = options.outputs?.open(events) ?? null;
      const input = plan.input === null ? 'ignore' : keep(openInput(plan.input, plan.account));
      const output = this.#output === null ? 'pipe' : keep(openForChildToWrite(this.#output.path));
      const stdio = options.storeFiles.hide([input, output, output]);
      const asUser = options.userChange.for(plan);
      const limited = options.fewerFiles?.for(asUser) ?? asUser;
      const child = oomProtection.without(() =>
        spawn(limited.program, [...limited.args], spawnOptions(limited, stdio)),
      );
      child.once('error', (error) => {
        if (child.pid === undefined) this.#fail(error);
      });
      if (child.pid !== undefined) this.#watch(child, child.pid, options.niceness);
    } catch (error) {
      setImmediate(() => this.#fail(error));
    } finally {
      for (const descriptor of opened) closeSync(descriptor);
    }
  }

  withdraw(): boolean {
    return false;
  }

  abandonOutput(): void {
    this.#wanted = false;
    this.#output?.abandon();
  }

  #watch(child: ChildProcess, pid: number, niceness: number): void {
    if (niceness !== 0) lowerPriority(pid, niceness);
    // A dying process closes its output before its parent is notified, and libuv handles that notification last. So at
    // this moment, the kernel usually still knows the signal. See `endOf`.
    const closing = (): void => {
      if (child.exitCode === null && child.signalCode === null) this.#fatalSignal = fatalSignalOf(pid);
    };
    if (this.#output === null) this.#followSockets(child, closing);
    else this.#output.follow(closing);
    child.once('spawn', () => this.#events.started(pid));
    child.once('exit', (code, signal) => {
      this.#output?.expectEnd();
      this.#events.ended(endOf(code, signal, this.#fatalSignal), null);
    });
  }

  #followSockets(child: ChildProcess, closing: () => void): void {
    const streams = [child.stdout, child.stderr].filter((stream): stream is Readable => stream !== null);
    let open = streams.length;
    for (const stream of streams) {
      stream.on('data', (chunk: Buffer) => {
        if (this.#wanted) this.#events.output(chunk);
      });
      stream.once('end', closing);
      stream.once('close', () => {
        open -= 1;
        if (open === 0 && this.#wanted) this.#events.outputEnded();
      });
    }
  }

  #fail(error: unknown): void {
    this.#output?.discard();
    const code = error instanceof Error && 'code' in error ? error.code : null;
    this.#events.failed(typeof code === 'string' ? code : 'EINVAL');
  }
}

const spawnOptions = (plan: LaunchPlan, stdio: Stdio[]): SpawnOptions => ({
  argv0: plan.argumentZero,
  env: Object.fromEntries(plan.environment),
  stdio,
  // The process gets its own session and process group.
  detached: true,
  ...(plan.workingDirectory === null ? {} : { cwd: plan.workingDirectory }),
  ...(plan.account === null ? {} : { uid: plan.account.userId, gid: plan.account.groupId }),
});

/** The numbers on Linux of those signals that have other numbers on macOS and BSD, and that can end a process. */
const linuxSignals: Partial<Record<NodeJS.Signals, number>> = { SIGBUS: 7, SIGUSR1: 10, SIGUSR2: 12, SIGSYS: 31 };

/**
 * Converts the exit status that Node.js reports. Node.js has no names for real-time signals. If such a signal has
 * ended the process, it reports an exit with code 0, and only `fatalSignal` shows the difference.
 */
function endOf(code: number | null, signal: NodeJS.Signals | null, fatalSignal: number | null): ProcessEnd {
  if (signal !== null)
    return { type: 'signalled', signal: linuxSignals[signal] ?? constants.signals[signal], coreDumped: false };
  if (code === 0 && fatalSignal !== null) return { type: 'signalled', signal: fatalSignal, coreDumped: false };
  return { type: 'exited', code: code ?? 0 };
}

function lowerPriority(pid: number, niceness: number): void {
  try {
    setPriority(pid, niceness);
  } catch {
    // This fails if the process has already ended, or if the system doesn't allow the change.
  }
}
