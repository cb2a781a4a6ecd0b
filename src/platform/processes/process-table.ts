import { closeSync, openSync, readdirSync, readFileSync, readSync } from 'node:fs';

import { readBootId } from '../boot-id.ts';

/** Distinguishes a process from later ones with the same PID. */
export interface ProcessIdentity {
  readonly pid: number;
  /** As in `ProcessRow`. */
  readonly startTicks: number;
  readonly bootId: string;
}

/** A running process. Zombies are not included. */
export interface ProcessRow {
  readonly pid: number;
  readonly parentPid: number;
  readonly groupId: number;
  readonly sessionId: number;
  /** Processor time, including that of descendants that the process has waited for. Only known on Linux. */
  readonly cpuMs?: number;
  readonly residentBytes?: number;
  /** Start time of the process, in a unit that depends on the system. 0 if it is unknown. */
  readonly startTicks: number;
}

/** Provides information about all processes on this machine. */
export interface ProcessTable {
  /**
   * Only for tables that can't be read immediately. Calls `use` when the table has been read after this call. The other
   * methods are only up to date during `use`.
   */
  whenCurrent?(use: () => void): void;
  /** Returns the identity of a process. If the process has ended, `startTicks` is 0. */
  identify(pid: number): ProcessIdentity;
  /** Returns all processes that are visible to this user. Blocks for about 20 µs per process. */
  rows(): readonly ProcessRow[];
  /** Whether the process was started with the environment variable `entry` (`NAME=value`). */
  hasEnvironmentEntry(pid: number, entry: string): boolean;
  /** Returns all environment variables with which the process was started. Empty if they are not accessible. */
  environment(pid: number): ReadonlySet<string>;
  /** Returns the resident memory of the process. 0 if it has ended. */
  residentBytes(pid: number): number;
  /** Sends a signal. Returns false if the process doesn't exist. */
  signal(pid: number, signal: NodeJS.Signals): boolean;
  /**
   * Sends a signal to a whole process group at once. So the signal also reaches processes that are just being forked
   * (see kill(2)).
   */
  signalGroup(groupId: number, signal: NodeJS.Signals): boolean;
  /**
   * True if this user isn't allowed to send signals to the process, for example because the job started it with `sudo`.
   */
  isProtected(pid: number): boolean;
}

/** Whether the process exists and this user isn't allowed to send signals to it. */
export function isProtected(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return error instanceof Error && 'code' in error && error.code === 'EPERM';
  }
}

/** Sends a signal. Returns false if the process doesn't exist or belongs to another user. */
export function sendSignal(pid: number, signal: NodeJS.Signals): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}

/** Returns the highest memory usage of a process so far. 0 if it has ended, or on other systems than Linux. */
export const peakBytesOf = (pid: number): number => memoryField(pid, /^VmHWM:\s*([0-9]+) kB$/m);

function memoryField(pid: number, field: RegExp): number {
  try {
    return Number(field.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1] ?? 0) * 1_024;
  } catch {
    return 0;
  }
}

/** Units of the values in /proc/PID/stat. */
interface ProcUnits {
  readonly pageBytes: number;
  readonly tickMs: number;
}

/** Determines the units of the values in /proc/PID/stat. The kernel passes them to each process (see getauxval(3)). */
function readUnits(): ProcUnits {
  let [pageBytes, tickMs] = [4_096, 10];
  try {
    const bytes = readFileSync('/proc/self/auxv');
    for (let at = 0; at + 16 <= bytes.length; at += 16) {
      const [name, value] = [Number(bytes.readBigUInt64LE(at)), Number(bytes.readBigUInt64LE(at + 8))];
      if (name === AT_PAGESZ) pageBytes = value;
      else if (name === AT_CLKTCK) tickMs = 1_000 / value;
    }
  } catch {
    // If the units can't be read, the default values are used. They are correct on almost all systems.
  }
  return { pageBytes, tickMs };
}

const AT_PAGESZ = 6;
const AT_CLKTCK = 17;

/** Buffer size for a line of /proc/PID/stat, which is usually about 300 bytes long. */
const STAT_BYTES = 2_048;

/** Reads process information from /proc (see proc(5)). */
export class LinuxProcessTable implements ProcessTable {
  readonly #bootId = readBootId();
  readonly #units = readUnits();
  readonly #scratch = Buffer.alloc(STAT_BYTES);

  identify(pid: number): ProcessIdentity {
    return { pid, startTicks: this.#row(pid)?.startTicks ?? 0, bootId: this.#bootId };
  }

  rows(): readonly ProcessRow[] {
    const rows: ProcessRow[] = [];
    for (const name of readdirSync('/proc')) {
      const pid = Number(name);
      const row = Number.isInteger(pid) ? this.#row(pid) : null;
      if (row !== null) rows.push(row);
    }
    return rows;
  }

  hasEnvironmentEntry(pid: number, entry: string): boolean {
    let environment: Buffer;
    try {
      environment = readFileSync(`/proc/${pid}/environ`);
    } catch {
      // Reading fails if the process has ended, or if it belongs to a different user. Only root can read the
      // environment of such processes.
      return false;
    }
    const wanted = Buffer.from(`${entry}\0`);
    for (let at = environment.indexOf(wanted); at >= 0; at = environment.indexOf(wanted, at + 1)) {
      if (at === 0 || environment[at - 1] === 0) return true;
    }
    return false;
  }

  environment(pid: number): ReadonlySet<string> {
    try {
      return new Set(readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0'));
    } catch {
      return new Set();
    }
  }

  residentBytes(pid: number): number {
    return memoryField(pid, /^VmRSS:\s*([0-9]+) kB$/m);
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

  /** Reads the entry of a process. Returns null if it doesn't exist or is a zombie. */
  #row(pid: number): ProcessRow | null {
    const stat = this.#readStat(pid);
    // The name of the process is in parentheses, and may itself contain parentheses.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const [state = '', parentPid, groupId, sessionId] = fields;
    const startTicks = fields[19];
    // If only the main thread of a process has ended, the process is listed as a zombie, although its other threads
    // still run. Field 20 is the number of threads.
    const isGone = state === '' || state === 'X' || (state === 'Z' && Number(fields[17]) <= 1);
    if (isGone || startTicks === undefined) return null;
    // Fields 14 to 17 are the processor time, and field 24 is the memory usage.
    const ticks = Number(fields[11]) + Number(fields[12]) + Number(fields[13]) + Number(fields[14]);
    return {
      pid,
      parentPid: Number(parentPid),
      groupId: Number(groupId),
      sessionId: Number(sessionId),
      cpuMs: ticks * this.#units.tickMs,
      residentBytes: Number(fields[21]) * this.#units.pageBytes,
      startTicks: Number(startTicks),
    };
  }

  #readStat(pid: number): string {
    let file: number;
    try {
      file = openSync(`/proc/${pid}/stat`, 'r');
    } catch {
      return '';
    }
    try {
      return this.#scratch.toString('latin1', 0, readSync(file, this.#scratch, 0, STAT_BYTES, null));
    } catch {
      return '';
    } finally {
      closeSync(file);
    }
  }
}

/**
 * Reads the process table at most once per turn of the event loop. This matters after a crash and during a shutdown,
 * when a thousand attempts may need the table at the same time. `lookAgain` discards the cached table, and `identify`
 * does so if the requested process is missing there.
 */
export class CachedProcessTable implements ProcessTable {
  readonly #table: ProcessTable;
  #rows: readonly ProcessRow[] | null = null;
  #environments = new Map<number, ReadonlySet<string>>();

  constructor(table: ProcessTable) {
    this.#table = table;
  }

  /** Calls `use` when the table is up to date. On most systems, it does so immediately. */
  whenCurrent(use: () => void): void {
    if (this.#table.whenCurrent === undefined) use();
    else
      this.#table.whenCurrent(() => {
        this.lookAgain();
        use();
      });
  }

  identify(pid: number): ProcessIdentity {
    const identity = this.#table.identify(pid);
    const isListed = (row: ProcessRow): boolean => row.pid === pid && row.startTicks === identity.startTicks;
    if (identity.startTicks !== 0 && this.#rows?.some(isListed) === false) this.lookAgain();
    return identity;
  }

  /**
   * Discards the cached table. Must be called before looking for a process that may have been started since the table
   * was read.
   */
  lookAgain(): void {
    this.#rows = null;
    this.#environments = new Map();
  }

  rows(): readonly ProcessRow[] {
    this.#rows ??= this.#look();
    return this.#rows;
  }

  hasEnvironmentEntry(pid: number, entry: string): boolean {
    return this.environment(pid).has(entry);
  }

  environment(pid: number): ReadonlySet<string> {
    this.rows();
    let environment = this.#environments.get(pid);
    if (environment === undefined) {
      environment = this.#table.environment(pid);
      this.#environments.set(pid, environment);
    }
    return environment;
  }

  residentBytes(pid: number): number {
    return this.#table.residentBytes(pid);
  }

  signal(pid: number, signal: NodeJS.Signals): boolean {
    return this.#table.signal(pid, signal);
  }

  signalGroup(groupId: number, signal: NodeJS.Signals): boolean {
    return this.#table.signalGroup(groupId, signal);
  }

  isProtected(pid: number): boolean {
    return this.#table.isProtected(pid);
  }

  #look(): readonly ProcessRow[] {
    setImmediate(() => this.lookAgain());
    return this.#table.rows();
  }
}

/** Positions of `flags` and `exit_code` in /proc/PID/stat, counted from the field after the name. See proc(5). */
const FLAGS_FIELD = 6;
const EXIT_CODE_FIELD = 49;
const PF_EXITING = 0x4;

/** Returns the signal of which a process that hasn't been reaped yet is dying. Null if there is none, or without /proc. */
export function fatalSignalOf(pid: number): number | null {
  try {
    const line = readFileSync(`/proc/${pid}/stat`, 'latin1');
    const fields = line.slice(line.lastIndexOf(')') + 2).split(' ');
    const isExiting = (Number(fields[FLAGS_FIELD]) & PF_EXITING) !== 0;
    const signal = Number(fields[EXIT_CODE_FIELD]) & 0x7f;
    return isExiting && signal !== 0 ? signal : null;
  } catch {
    return null;
  }
}
