import { execFile } from 'node:child_process';
import { systemTimers, type Timers } from '../timers.ts';
import { isProtected, type ProcessIdentity, type ProcessRow, type ProcessTable, sendSignal } from './process-table.ts';

const limits = {
  /** Pause after each call of `ps`, so that it doesn't occupy a processor while many jobs start. */
  psPauseMs: 50,
  /** Longest time that `ps` may take before it is called again. */
  psTimeoutMs: 30_000,
} as const;

/**
 * The process table for systems without /proc. It uses the POSIX command `ps`, which doesn't show environment
 * variables. So if a process of a job has left its process group, and its parents have ended, it can't be found.
 * Sessions aren't shown either, so process groups are used instead.
 *
 * `ps` takes too long to wait for it on this thread. So all methods use its latest output, which `whenCurrent` renews.
 */
export class PsProcessTable implements ProcessTable {
  readonly #timers: Timers;
  #rows: readonly ProcessRow[] = [];
  #byPid: ReadonlyMap<number, ProcessRow> = new Map();
  /** The callers that wait for the next call of `ps`, because the current one may have begun before their processes. */
  #waiting: (() => void)[] = [];
  #phase: 'idle' | 'listing' | 'current' | 'pausing' = 'idle';

  constructor(timers = systemTimers) {
    this.#timers = timers;
  }

  whenCurrent(use: () => void): void {
    if (this.#phase === 'current') use();
    else this.#waiting.push(use);
    if (this.#phase === 'idle') this.#list();
  }

  identify(pid: number): ProcessIdentity {
    return { pid, startTicks: this.#byPid.get(pid)?.startTicks ?? 0, bootId: '' };
  }

  rows(): readonly ProcessRow[] {
    return this.#rows;
  }

  hasEnvironmentEntry(): boolean {
    return false;
  }

  environment(): ReadonlySet<string> {
    return new Set();
  }

  residentBytes(pid: number): number {
    return this.#byPid.get(pid)?.residentBytes ?? 0;
  }

  signal(pid: number, signal: NodeJS.Signals): boolean {
    return sendSignal(pid, signal);
  }

  signalGroup(groupId: number, signal: NodeJS.Signals): boolean {
    return sendSignal(-groupId, signal);
  }

  isProtected(pid: number): boolean {
    return isProtected(pid);
  }

  #list(): void {
    const waiting = this.#waiting.splice(0);
    this.#phase = waiting.length === 0 ? 'idle' : 'listing';
    if (waiting.length === 0) return;
    runPs((output) => {
      this.#timers.after(limits.psPauseMs, () => this.#list());
      if (output === null) this.#waiting = [...waiting, ...this.#waiting];
      else {
        this.#rows = output.split('\n').flatMap(rowOf);
        this.#byPid = new Map(this.#rows.map((row) => [row.pid, row]));
        this.#phase = 'current';
        for (const use of waiting) use();
      }
      this.#phase = 'pausing';
    });
  }
}

/**
 * Calls `done` with the output of `ps`, which is empty if it isn't installed. Null means that it couldn't run this
 * time, for example because there are too many processes. That must not be mistaken for the end of all jobs.
 */
function runPs(done: (output: string | null) => void): void {
  // In local time, the start times would change with the time zone of a laptop, and repeat an hour in autumn.
  const env = { PATH: process.env.PATH, LC_ALL: 'C', TZ: 'UTC0' };
  const options = { env, maxBuffer: 64 << 20, timeout: limits.psTimeoutMs, killSignal: 'SIGKILL' } as const;
  try {
    execFile('ps', ['-A', '-o', 'pid=,ppid=,pgid=,rss=,stat=,lstart='], options, (error, output) =>
      done(error === null || error.code === 'ENOENT' || typeof error.code === 'number' ? output : null),
    );
  } catch {
    setImmediate(() => done(null));
  }
}

const columns = /^\s*([0-9]+)\s+([0-9]+)\s+([0-9]+)\s+([0-9]+)\s+(\S+)\s+(.+?)\s*$/;

function rowOf(line: string): ProcessRow[] {
  const [, pid, parentPid, groupId, kilobytes, state = 'Z', startedAt] = columns.exec(line) ?? [];
  if (state.startsWith('Z')) return [];
  const startTicks = Date.parse(`${startedAt} UTC`) / 1_000;
  const row = {
    pid: Number(pid),
    parentPid: Number(parentPid),
    groupId: Number(groupId),
    sessionId: Number(groupId),
    startTicks: Number.isFinite(startTicks) ? startTicks : 0,
    residentBytes: Number(kilobytes) * 1_024,
  };
  return [row];
}
