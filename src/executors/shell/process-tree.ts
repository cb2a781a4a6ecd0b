import type { ProcessRow, ProcessTable } from '../../platform/processes/process-table.ts';
import type { ProcessIdentity } from '../../state/jobs/executors.ts';

interface ProcessTreeOptions {
  /**
   * Environment variable (`NAME=value`) that all processes of the attempt inherit, unless they clear their
   * environment.
   */
  readonly mark: string;
  /**
   * Environment variable (`NAME=value`) that identifies this node. It is needed if two nodes on the same machine have
   * the same name, because their attempt IDs can then be the same. Processes with a different value are ignored.
   * Undefined if nodes aren't distinguished.
   */
  readonly owner?: string | undefined;
  /** The main process, or null if it is unknown. */
  readonly root: ProcessIdentity | null;
  /**
   * Whether the process group and session of the main process still belong to the attempt after the main process has
   * ended. This is false for attempts that were started before a restart of the node, because an unrelated process
   * may have got the same PID since then.
   */
  readonly groupOutlivesRoot: boolean;
}

/**
 * All processes of an attempt: the main process, its process group and session, all processes with the attempt's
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
   * Whether the attempt has a running process that isn't a daemon. A process counts as a daemon if it has started a
   * new session, or if the leader of its session has ended. A job in a pre-forked shell is in the session of this
   * shell. The shell itself doesn't belong to the attempt.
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

  /** Whether the attempt has a process to which this user can't send signals. */
  hasProtected(): boolean {
    return this.members().some((pid) => this.#table.isProtected(pid));
  }

  /**
   * Sends signals to all processes and returns their number. If a process group only contains processes of this
   * attempt, the whole group gets the signal, so that it also reaches processes that are being forked.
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
    // If a process is older than the main process, it can't belong to the attempt. So its environment isn't read.
    const bornTicks = root?.startTicks ?? 0;
    const isKnown = (row: ProcessRow): boolean =>
      seen.get(row.pid) === row.startTicks ||
      (row.startTicks >= bornTicks && this.#table.hasEnvironmentEntry(row.pid, mark) && this.#isOurs(row.pid));
    if (root === null) return isKnown;
    // If the start time is unknown, the main process had already ended. A process with its PID is then unrelated.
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
