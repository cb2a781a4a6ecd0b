import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

/** Linux reports processor time in hundredths of a second (USER_HZ). */
const ticksPerSecond = 100;
const bytesPerKibibyte = 1_024;
const bytesPerMegabyte = 1e6;

interface ProcessTimes {
  readonly name: string;
  readonly parent: number;
  /** Processor time of the process and of all child processes that have ended. */
  readonly ticks: number;
  readonly threads: number;
}

/**
 * Returns the processor time of these processes and all of their descendants in seconds. Ended processes are included
 * in the time of the process that waited for them. Linux only.
 */
export function processorSeconds(roots: readonly number[]): number {
  const processes = readProcesses();
  return (
    withDescendants(roots, processes).reduce((sum, pid) => sum + (processes.get(pid)?.ticks ?? 0), 0) / ticksPerSecond
  );
}

/** Like `processorSeconds`, without the descendants that still run. It is much cheaper. */
export const ownProcessorSeconds = (pid: number): number =>
  timesOf(readFileSync(`/proc/${pid}/stat`, 'utf8')).ticks / ticksPerSecond;

/** Returns the processor time that these processes use during `work`, more precisely than `processorSeconds`. */
export async function processorMsOf(
  pids: readonly number[],
  work: () => Promise<unknown>,
  onlyThread = '',
): Promise<number> {
  const before = threadTimesNs(pids, onlyThread);
  await work();
  let totalNs = 0;
  for (const [thread, timeNs] of threadTimesNs(pids, onlyThread)) totalNs += timeNs - (before.get(thread) ?? 0);
  return totalNs / 1e6;
}

/** Returns a function that returns the processor time of the process since this call, by the name of the thread. */
export function processorMsByThread(pid: number): () => ReadonlyMap<string, number> {
  const before = threadTimesNs([pid], '');
  return () => {
    const usedMs = new Map<string, number>();
    for (const [path, timeNs] of threadTimesNs([pid], '')) {
      const name = threadNameOf(path);
      usedMs.set(name, (usedMs.get(name) ?? 0) + (timeNs - (before.get(path) ?? 0)) / 1e6);
    }
    return usedMs;
  };
}

function threadNameOf(path: string): string {
  try {
    return readFileSync(`${path}/comm`, 'utf8').trimEnd();
  } catch {
    return 'ended threads';
  }
}

const threadPaths = (pids: readonly number[]): readonly string[] =>
  pids.flatMap((pid) => readdirSync(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}`));

function threadTimesNs(pids: readonly number[], onlyThread: string): ReadonlyMap<string, number> {
  const times = new Map<string, number>();
  for (const path of threadPaths(pids)) {
    try {
      if (onlyThread !== '' && !readFileSync(`${path}/comm`, 'utf8').endsWith(`${onlyThread}\n`)) continue;
      times.set(path, Number.parseInt(readFileSync(`${path}/schedstat`, 'utf8'), 10));
    } catch {
      // The thread has ended in the meantime.
    }
  }
  return times;
}

/** Servers have finished their work when they use less than this share of a core. */
const quiet = { cores: 0.15, withinMs: 20_000 };

export async function untilQuiet(pids: readonly number[], withinMs = quiet.withinMs): Promise<void> {
  const deadlineMs = Date.now() + withinMs;
  let before = processorSeconds(pids);
  while (Date.now() < deadlineMs) {
    await pause(1_000);
    const after = processorSeconds(pids);
    if (after - before < quiet.cores) return;
    before = after;
  }
}

/** Returns the number of threads of these processes and all of their descendants. Linux only. */
export function threadCount(roots: readonly number[]): number {
  const processes = readProcesses();
  return withDescendants(roots, processes).reduce((sum, pid) => sum + (processes.get(pid)?.threads ?? 0), 0);
}

/**
 * Returns how often the threads of these processes have woken up so far, by the name of the thread. Each voluntary
 * context switch is followed by one wake-up. Linux only.
 */
export function wakeUpsByThread(pids: readonly number[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const path of threadPaths(pids)) {
    try {
      const status = readFileSync(`${path}/status`, 'utf8');
      const [, name = '', count] = /^Name:\t(.*)$[\s\S]*^voluntary_ctxt_switches:\t(\d+)$/m.exec(status) ?? [];
      counts.set(name, (counts.get(name) ?? 0) + Number(count));
    } catch {
      // The thread has ended in the meantime.
    }
  }
  return counts;
}

/** Returns the private memory of these processes and all of their descendants. Linux only. */
export function anonymousMegabytes(roots: readonly number[]): number {
  return withDescendants(roots, readProcesses()).reduce((sum, pid) => {
    try {
      return sum + memoryOf(pid).anonymousMegabytes;
    } catch {
      // The process has exited in the meantime.
      return sum;
    }
  }, 0);
}

/** Returns how many bytes these processes have caused to be written to disks. Linux only. */
export function writtenBytes(pids: readonly number[]): number {
  const counts = pids.map((pid) => /^write_bytes: (\d+)$/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1]);
  return counts.reduce((sum, count) => sum + Number(count), 0);
}

export function descendantNamed(root: number, name: string): number | undefined {
  const processes = readProcesses();
  return withDescendants([root], processes).find((pid) => processes.get(pid)?.name === name);
}

function withDescendants(roots: readonly number[], processes: ReadonlyMap<number, ProcessTimes>): readonly number[] {
  const children = new Map<number, number[]>();
  for (const [pid, { parent }] of processes) children.set(parent, [...(children.get(parent) ?? []), pid]);
  const from = (pid: number): readonly number[] => [pid, ...(children.get(pid) ?? []).flatMap(from)];
  return roots.flatMap(from);
}

function readProcesses(): ReadonlyMap<number, ProcessTimes> {
  const found = new Map<number, ProcessTimes>();
  for (const name of readdirSync('/proc')) {
    if (!/^\d+$/.test(name)) continue;
    try {
      found.set(Number(name), timesOf(readFileSync(`/proc/${name}/stat`, 'utf8')));
    } catch {
      // The process has exited in the meantime.
    }
  }
  return found;
}

/** Parses the format described in proc_pid_stat(5). The name in parentheses may contain any character. */
function timesOf(stat: string): ProcessTimes {
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const field = (number: number): number => Number(fields[number - 3]);
  const name = stat.slice(stat.indexOf('(') + 1, stat.lastIndexOf(')'));
  return { name, parent: field(4), ticks: field(14) + field(15) + field(16) + field(17), threads: field(20) };
}

export interface MemoryUse {
  /** Private memory of the process, without mapped files such as those of LMDB. */
  readonly anonymousMegabytes: number;
  readonly residentMegabytes: number;
}

/** Linux only. */
export function memoryOf(pid: number): MemoryUse {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const megabytes = (name: string): number => {
    const kibibytes = new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(status)?.[1];
    if (kibibytes === undefined) throw new Error(`/proc/${pid}/status does not contain ${name}`);
    return (Number(kibibytes) * bytesPerKibibyte) / bytesPerMegabyte;
  };
  return { anonymousMegabytes: megabytes('RssAnon'), residentMegabytes: megabytes('VmRSS') };
}
