import { type Handle, kernel } from './kernel.ts';

// The values and layouts are those of winnt.h and tlhelp32.h for 64-bit processors.
const PROCESS_TERMINATE = 0x1;
const PROCESS_SET_QUOTA = 0x100;
const PROCESS_QUERY_LIMITED_INFORMATION = 0x1000;
const JOB_OBJECT_ALL_ACCESS = 0x1f_001f;
const KILL_ON_JOB_CLOSE = 0x2000;
const SNAP_PROCESSES = 0x2;
const INVALID_HANDLE = -1;
const extendedLimits = { kind: 9, bytes: 144, flagsAt: 16 } as const;
const processList = { kind: 3, countAt: 4, pidsAt: 8, pidBytes: 8 } as const;
const processEntry = { bytes: 568, pidAt: 8, parentAt: 32 } as const;

/** The exit code of terminated processes. Shells on Unix report the same code for SIGKILL. */
export const TERMINATED_CODE = 137;

/** A longer list of processes is cut off, which doesn't affect `terminate`. */
const MAX_LISTED_PROCESSES = 1_024;
const listBuffer = Buffer.alloc(processList.pidsAt + MAX_LISTED_PROCESSES * processList.pidBytes);

/** An open process. As long as it is open, Windows doesn't give its PID to another process. */
interface OpenProcess {
  readonly pid: number;
  readonly handle: Handle;
  /** When it was created, in µs since 1970. */
  readonly createdUs: number;
}

/**
 * A job object of Windows, which contains a process and all its descendants, even those whose parents have ended.
 * Windows terminates them when this process ends, for whatever reason.
 */
export class JobObject {
  readonly #handle: Handle;
  readonly #root: OpenProcess;
  #isTerminated = false;

  private constructor(handle: Handle, root: OpenProcess) {
    this.#handle = handle;
    this.#root = root;
  }

  /** Creates the job object for a child process that was just started. Null if Windows refuses it. */
  static create(pid: number): JobObject | null {
    const job = JobObject.#for(pid, (name) => kernel().CreateJobObjectW(null, name));
    if (job === null) return null;
    // A process that has already ended can't be added, but its children can.
    if (job.#setLimits(KILL_ON_JOB_CLOSE) && (job.#add(job.#root) || !isRunning(pid))) {
      job.#addEarlyDescendants();
      return job;
    }
    job.release();
    return null;
  }

  /** Opens the job object that another thread has created for this process. Null if there is none. */
  static open(pid: number): JobObject | null {
    return JobObject.#for(pid, (name) => kernel().OpenJobObjectW(JOB_OBJECT_ALL_ACCESS, 0, name));
  }

  static #for(pid: number, openNamed: (name: string) => Handle): JobObject | null {
    const root = openProcess(pid);
    if (root === null) return null;
    const handle = openNamed(`carillon-${pid}-${root.createdUs}`);
    if (handle !== 0) return new JobObject(handle, root);
    kernel().CloseHandle(root.handle);
    return null;
  }

  /** When the first process was created, in µs since 1970. */
  get createdUs(): number {
    return this.#root.createdUs;
  }

  get isTerminated(): boolean {
    return this.#isTerminated;
  }

  /** Returns the PIDs of the running processes. */
  pids(): readonly number[] {
    const { kind, countAt, pidsAt, pidBytes } = processList;
    listBuffer.writeUInt32LE(0, countAt);
    kernel().QueryInformationJobObject(this.#handle, kind, listBuffer, listBuffer.length, null);
    const length = listBuffer.readUInt32LE(countAt);
    return Array.from({ length }, (_, index) => listBuffer.readUInt32LE(pidsAt + index * pidBytes));
  }

  terminate(): boolean {
    this.#isTerminated = true;
    return kernel().TerminateJobObject(this.#handle, TERMINATED_CODE) !== 0;
  }

  /** Closes the object. Remaining processes continue, as daemons do on Unix. */
  release(): void {
    this.#setLimits(0);
    kernel().CloseHandle(this.#handle);
    kernel().CloseHandle(this.#root.handle);
  }

  #setLimits(flags: number): boolean {
    const limits = Buffer.alloc(extendedLimits.bytes);
    limits.writeUInt32LE(flags, extendedLimits.flagsAt);
    return kernel().SetInformationJobObject(this.#handle, extendedLimits.kind, limits, limits.length) !== 0;
  }

  #add({ handle }: OpenProcess): boolean {
    return kernel().AssignProcessToJobObject(this.#handle, handle) !== 0;
  }

  /**
   * Node.js can't start a process suspended. So on a busy machine, it may have started others before it was added.
   * These may have done the same, so the search is repeated until it finds nothing.
   */
  #addEarlyDescendants(): void {
    const createdUs = new Map([[this.#root.pid, this.#root.createdUs]]);
    for (let hasGrown = true; hasGrown; ) {
      hasGrown = false;
      const all = listProcesses();
      const members = new Set(this.pids());
      for (const { pid, parentPid } of all) {
        const parentUs = createdUs.get(parentPid);
        const child = parentUs === undefined || createdUs.has(pid) || members.has(pid) ? null : openProcess(pid);
        if (child === null || parentUs === undefined) continue;
        // An older process is the child of an earlier process with the same PID.
        if (child.createdUs >= parentUs) {
          this.#add(child);
          createdUs.set(pid, child.createdUs);
          hasGrown = true;
        }
        kernel().CloseHandle(child.handle);
      }
    }
  }
}

/** The time from 1601, where the times of Windows begin, until 1970. */
const UNIX_EPOCH_US = 11_644_473_600_000_000n;

function openProcess(pid: number): OpenProcess | null {
  const handle = kernel().OpenProcess(
    PROCESS_TERMINATE | PROCESS_SET_QUOTA | PROCESS_QUERY_LIMITED_INFORMATION,
    0,
    pid,
  );
  if (handle === 0) return null;
  const [created, unused] = [Buffer.alloc(8), Buffer.alloc(8)];
  kernel().GetProcessTimes(handle, created, unused, unused, unused);
  return { pid, handle, createdUs: Number(created.readBigUInt64LE() / 10n - UNIX_EPOCH_US) };
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

function listProcesses(): readonly { readonly pid: number; readonly parentPid: number }[] {
  const { CreateToolhelp32Snapshot, Process32FirstW, Process32NextW, CloseHandle } = kernel();
  const snapshot = CreateToolhelp32Snapshot(SNAP_PROCESSES, 0);
  if (snapshot === INVALID_HANDLE) return [];
  const entry = Buffer.alloc(processEntry.bytes);
  entry.writeUInt32LE(entry.length);
  const found = [];
  for (let more = Process32FirstW(snapshot, entry); more !== 0; more = Process32NextW(snapshot, entry))
    found.push({ pid: entry.readUInt32LE(processEntry.pidAt), parentPid: entry.readUInt32LE(processEntry.parentAt) });
  CloseHandle(snapshot);
  return found;
}
