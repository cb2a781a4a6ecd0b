import type { CachedProcessTable, ProcessRow } from '../../platform/processes/process-table.ts';
import type { Timers } from '../../platform/timers.ts';

export const limits = {
  /** Shortest and longest interval at which the resource usage of jobs is measured. */
  minUsageIntervalMs: 90,
  maxUsageIntervalMs: 10_000,
  /**
   * Pause after a measurement, as a multiple of the measurement's duration. This limits measurements to 1 % of a
   * processor, unless the pause would exceed the longest interval.
   */
  usageRestFactor: 100,
} as const;

export interface Usage {
  /**
   * Processor time of the running processes, including that of ended child processes for which they have waited. Null
   * if the system doesn't report it.
   */
  readonly cpuMs: number | null;
  /** The highest total memory usage of all processes that was measured. */
  readonly memoryBytes: number;
}

interface MeasuredRun {
  /** PID of the main process, which is the leader of its process group. */
  readonly pid: number;
  readonly sinceMs: number;
  usage: Usage | null;
}

interface UsageSources {
  readonly table: Pick<CachedProcessTable, 'rows' | 'whenCurrent'>;
  /** Returns the highest memory usage of a process so far. 0 if it isn't known. */
  readonly peakBytes: (pid: number) => number;
  readonly timers: Timers;
  readonly nowMs: () => number;
}

/**
 * Measures how much processor time and memory running jobs use. Each measurement reads the process table once for all
 * jobs. Young jobs are measured more often: the interval is as long as the youngest job has been running, up to
 * `limits.maxUsageIntervalMs`. If reading the process table is slow, the interval is longer.
 */
export class UsageWatch {
  readonly #sources: UsageSources;
  readonly #runs = new Map<number, MeasuredRun>();
  #cancel: () => void = () => undefined;
  /** When to read the process table again. `Infinity` if there is nothing to measure. */
  #dueMs = Number.POSITIVE_INFINITY;
  #restsUntilMs = 0;

  constructor(sources: UsageSources) {
    this.#sources = sources;
  }

  /**
   * Begins to measure a job. Returns a function that ends the measurement and returns the usage. If the job has ended
   * before its first measurement, the usage is null.
   */
  add(pid: number): () => Usage | null {
    const sinceMs = this.#sources.nowMs();
    const run: MeasuredRun = { pid, sinceMs, usage: null };
    this.#runs.set(pid, run);
    this.#lookAt(sinceMs + limits.minUsageIntervalMs, sinceMs);
    return () => {
      if (this.#runs.get(pid) === run) this.#runs.delete(pid);
      if (this.#runs.size === 0) this.#rest();
      return run.usage;
    };
  }

  #lookAt(wantedMs: number, nowMs: number): void {
    const dueMs = Math.max(wantedMs, this.#restsUntilMs);
    if (dueMs >= this.#dueMs) return;
    this.#cancel();
    this.#dueMs = dueMs;
    const { timers, table } = this.#sources;
    this.#cancel = timers.after(dueMs - nowMs, () => table.whenCurrent(() => this.#look()));
  }

  #rest(): void {
    this.#cancel();
    this.#dueMs = Number.POSITIVE_INFINITY;
  }

  #look(): void {
    if (this.#runs.size === 0) return;
    const { table, peakBytes, nowMs } = this.#sources;
    const startedMs = nowMs();
    let intervalMs: number = limits.maxUsageIntervalMs;
    const processes = processesByRun(table.rows(), this.#runs);
    for (const run of this.#runs.values()) {
      intervalMs = Math.min(intervalMs, Math.max(limits.minUsageIntervalMs, startedMs - run.sinceMs));
      const rows = processes.get(run) ?? [];
      if (rows.length > 0) run.usage = highest(run.usage, rows, peakBytes);
    }
    const endedMs = nowMs();
    // On an overloaded host, most of this duration is spent waiting for a processor.
    this.#restsUntilMs = endedMs + Math.min((endedMs - startedMs) * limits.usageRestFactor, limits.maxUsageIntervalMs);
    this.#dueMs = Number.POSITIVE_INFINITY;
    this.#lookAt(endedMs + intervalMs, endedMs);
  }
}

function highest(before: Usage | null, rows: readonly ProcessRow[], peakBytes: (pid: number) => number): Usage {
  const sumOf = (value: (row: ProcessRow) => number): number => rows.reduce((sum, row) => sum + value(row), 0);
  const memoryOf = ({ residentBytes = 0 }: ProcessRow): number => residentBytes;
  const largest = rows.reduce((a, b) => (memoryOf(b) > memoryOf(a) ? b : a));
  const usedMs = sumOf(({ cpuMs = 0 }) => cpuMs);
  return {
    cpuMs: largest.cpuMs === undefined ? null : Math.max(before?.cpuMs ?? 0, usedMs),
    // The peak of the largest process is also taken into account, because the process may have used more memory between
    // two measurements.
    memoryBytes: Math.max(before?.memoryBytes ?? 0, sumOf(memoryOf), peakBytes(largest.pid)),
  };
}

/**
 * Assigns each process to a job: the one whose process group contains the process or one of its ancestors. For daemons,
 * there is no such group, so they aren't measured.
 */
function processesByRun(
  rows: readonly ProcessRow[],
  runs: ReadonlyMap<number, MeasuredRun>,
): ReadonlyMap<MeasuredRun, readonly ProcessRow[]> {
  const byPid = new Map(rows.map((row) => [row.pid, row]));
  const known = new Map<number, MeasuredRun | undefined>();
  const runOf = (row: ProcessRow): MeasuredRun | undefined => {
    const passed: number[] = [];
    let run: MeasuredRun | undefined;
    for (let at: ProcessRow | undefined = row; at !== undefined && run === undefined; at = byPid.get(at.parentPid)) {
      if (known.has(at.pid)) {
        run = known.get(at.pid);
        break;
      }
      passed.push(at.pid);
      run = runs.get(at.pid) ?? runs.get(at.groupId);
    }
    for (const pid of passed) known.set(pid, run);
    return run;
  };
  const found = new Map<MeasuredRun, ProcessRow[]>();
  for (const row of rows) {
    const run = runOf(row);
    if (run === undefined) continue;
    const others = found.get(run);
    if (others === undefined) found.set(run, [row]);
    else others.push(row);
  }
  return found;
}
