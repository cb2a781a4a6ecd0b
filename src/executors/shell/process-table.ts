import { spawnSync } from 'node:child_process';
import { closeSync, existsSync, openSync, readdirSync, readFileSync, readSync } from 'node:fs';
import { readBootId } from '../../platform/boot-id.ts';
import type { ProcessIdentity } from '../../state/jobs/executors.ts';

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
function sendSignal(pid: number, signal: NodeJS.Signals): boolean {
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
 * when a thousand executions may need the table at the same time. `lookAgain` discards the cached table, and `identify`
 * does so if the requested process is missing there.
 */
export class CachedProcessTable implements ProcessTable {
  readonly #table: ProcessTable;
  #rows: readonly ProcessRow[] | null = null;
  #environments = new Map<number, ReadonlySet<string>>();

  constructor(table: ProcessTable) {
    this.#table = table;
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

const line = /^\s*([0-9]+)\s+([0-9]+)\s+([0-9]+)\s+([0-9]+)\s+(\S+)\s+(.+?)\s*$/;

/**
 * The process table for systems without /proc. It uses the POSIX command `ps`, which doesn't show environment
 * variables. So if a process of a job has left its process group, and its parents have ended, it can't be found.
 * Sessions aren't shown either, so process groups are used instead.
 */
export class PortableProcessTable implements ProcessTable {
  identify(pid: number): ProcessIdentity {
    const startTicks = this.rows().find((row) => row.pid === pid)?.startTicks ?? 0;
    return { pid, startTicks, bootId: '' };
  }

  rows(): readonly ProcessRow[] {
    return this.#list();
  }

  hasEnvironmentEntry(_pid: number, _entry: string): boolean {
    return false;
  }

  environment(_pid: number): ReadonlySet<string> {
    return new Set();
  }

  residentBytes(pid: number): number {
    return this.#list().find((row) => row.pid === pid)?.residentBytes ?? 0;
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

  #list(): readonly ProcessRow[] {
    const listing = spawnSync('ps', ['-A', '-o', 'pid=,ppid=,pgid=,rss=,stat=,lstart='], {
      encoding: 'utf8',
      env: { PATH: process.env.PATH, LC_ALL: 'C' },
      maxBuffer: 64 << 20,
    });
    return (listing.stdout ?? '').split('\n').flatMap((text) => {
      const [, pid, parentPid, groupId, kilobytes, state = 'Z', startedAt = ''] = line.exec(text) ?? [];
      if (pid === undefined || state.startsWith('Z')) return [];
      const startTicks = Date.parse(startedAt) / 1_000;
      const row = {
        pid: Number(pid),
        parentPid: Number(parentPid),
        groupId: Number(groupId),
        sessionId: Number(groupId),
        startTicks: Number.isFinite(startTicks) ? startTicks : 0,
        residentBytes: Number(kilobytes) * 1_024,
      };
      return [row];
    });
  }
}

/**
 * The process table for Windows, which has neither process groups nor signals. It only contains the processes that were
 * passed to `identify`, which are the main processes of jobs. `taskkill` ends them together with their descendants.
 * Memory usage isn't measured.
 */
class WindowsProcessTable implements ProcessTable {
  readonly #known = new Set<number>();

  identify(pid: number): ProcessIdentity {
    this.#known.add(pid);
    return { pid, startTicks: 1, bootId: '' };
  }

  rows(): readonly ProcessRow[] {
    for (const pid of this.#known) if (!isAlive(pid)) this.#known.delete(pid);
    return [...this.#known].map((pid) => ({ pid, parentPid: 0, groupId: pid, sessionId: pid, startTicks: 1 }));
  }

  hasEnvironmentEntry(_pid: number, _entry: string): boolean {
    return false;
  }

  environment(_pid: number): ReadonlySet<string> {
    return new Set();
  }

  residentBytes(_pid: number): number {
    return 0;
  }

  signal(pid: number, signal: NodeJS.Signals): boolean {
    if (signal === 'SIGCONT') return true;
    const force = signal === 'SIGKILL' ? ['/F'] : [];
    return spawnSync('taskkill', ['/PID', String(pid), '/T', ...force], { windowsHide: true }).status === 0;
  }

  signalGroup(groupId: number, signal: NodeJS.Signals): boolean {
    return this.signal(groupId, signal);
  }

  isProtected(_pid: number): boolean {
    return false;
  }
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

export function openProcessTable(): ProcessTable {
  if (process.platform === 'win32') return new WindowsProcessTable();
  return existsSync('/proc/self/stat') ? new LinuxProcessTable() : new PortableProcessTable();
}

interface ProcessTreeOptions {
  /**
   * Environment variable (`NAME=value`) that all processes of the execution inherit, unless they clear their
   * environment.
   */
  readonly mark: string;
  /**
   * Environment variable (`NAME=value`) that identifies this node. It is needed if two nodes on the same machine have
   * the same name, because their execution IDs can then be the same. Processes with a different value are ignored.
   * Undefined if nodes aren't distinguished.
   */
  readonly owner?: string | undefined;
  /** The main process, or null if it is unknown. */
  readonly root: ProcessIdentity | null;
  /**
   * Whether the process group and session of the main process still belong to the execution after the main process has
   * ended. This is false for executions that were started before a restart of the node, because an unrelated process
   * may have got the same PID since then.
   */
  readonly groupOutlivesRoot: boolean;
}

/**
 * All processes of an execution: the main process, its process group and session, all processes with the execution's
 * environment variable, their descendants, and all processes that were found earlier. A process is only missed if it
 * has left the group and session, cleared its environment and lost its parents before the first search.
 */
export class ProcessTree {
  readonly #table: ProcessTable;
  readonly #options: ProcessTreeOptions;
  /**
   * PIDs and start times of the processes that the last search has found. The start times are needed because PIDs are
   * reused.
   */
  #seen: ReadonlyMap<number, number> = new Map();

  constructor(table: ProcessTable, options: ProcessTreeOptions) {
    this.#table = table;
    this.#options = options;
  }

  /** Returns the PIDs of all running processes. */
  members(): readonly number[] {
    return this.#membersOf(this.#table.rows());
  }

  /**
   * Whether the execution has a running process that isn't a daemon. A process counts as a daemon if it has started a
   * new session, or if the leader of its session has ended. A job in a pre-forked shell is in the session of this
   * shell. The shell itself doesn't belong to the execution.
   */
  hasBackgroundProcesses(): boolean {
    const rows = this.#table.rows();
    const members = new Set(this.#membersOf(rows));
    const rootPid = this.#options.root?.pid;
    const strangers = new Set(rows.filter(({ pid }) => !members.has(pid)).map(({ pid }) => pid));
    return rows.some(
      ({ pid, groupId, sessionId }) =>
        members.has(pid) && (groupId === rootPid || sessionId === rootPid || strangers.has(sessionId)),
    );
  }

  /** Whether the execution has a process to which this user can't send signals. */
  hasProtected(): boolean {
    return this.members().some((pid) => this.#table.isProtected(pid));
  }

  /**
   * Sends signals to all processes and returns their number. If a process group only contains processes of this
   * execution, the whole group gets the signal, so that it also reaches processes that are being forked.
   */
  signal(signals: readonly NodeJS.Signals[]): number {
    const rows = this.#table.rows();
    const members = new Set(this.#membersOf(rows));
    const shared = new Set(rows.filter(({ pid }) => !members.has(pid)).map(({ groupId }) => groupId));
    const groups = new Set<number>();
    const alone: number[] = [];
    for (const { pid, groupId } of rows) {
      if (!members.has(pid)) continue;
      // For the groups 0 and 1, kill(2) has a special meaning: it would send the signal to the group of this process,
      // or to all processes.
      if (groupId <= 1 || shared.has(groupId)) alone.push(pid);
      else groups.add(groupId);
    }
    for (const signal of signals) {
      for (const groupId of groups) this.#table.signalGroup(groupId, signal);
      for (const pid of alone) this.#table.signal(pid, signal);
    }
    return members.size;
  }

  #membersOf(all: readonly ProcessRow[]): readonly number[] {
    const rows = all.filter((row) => row.pid !== process.pid);
    const isMember = this.#memberTest(rows);
    const members = new Map<number, number>();
    for (const row of rows) if (isMember(row)) members.set(row.pid, row.startTicks);
    for (let grown = true; grown; ) {
      grown = false;
      for (const row of rows) {
        if (members.has(row.pid) || !members.has(row.parentPid)) continue;
        members.set(row.pid, row.startTicks);
        grown = true;
      }
    }
    this.#seen = members;
    return [...members.keys()];
  }

  #memberTest(rows: readonly ProcessRow[]): (row: ProcessRow) => boolean {
    const { root, mark, groupOutlivesRoot } = this.#options;
    const seen = this.#seen;
    // If a process is older than the main process, it can't belong to the execution. So its environment isn't read.
    const bornTicks = root?.startTicks ?? 0;
    const isKnown = (row: ProcessRow): boolean =>
      seen.get(row.pid) === row.startTicks ||
      (row.startTicks >= bornTicks && this.#table.hasEnvironmentEntry(row.pid, mark) && this.#isOurs(row.pid));
    if (root === null || root.startTicks === 0) return isKnown;
    const leader = rows.find((row) => row.pid === root.pid);
    const ownsNumber = leader === undefined ? groupOutlivesRoot : leader.startTicks === root.startTicks;
    if (!ownsNumber) return isKnown;
    const isInGroup = (row: ProcessRow): boolean => {
      return row.pid === root.pid || row.groupId === root.pid || row.sessionId === root.pid;
    };
    return (row) => (row.startTicks >= root.startTicks && isInGroup(row)) || isKnown(row);
  }

  #isOurs(pid: number): boolean {
    const { owner } = this.#options;
    if (owner === undefined) return true;
    const name = owner.slice(0, owner.indexOf('=') + 1);
    for (const entry of this.#table.environment(pid)) if (entry.startsWith(name)) return entry === owner;
    return true;
  }
}
