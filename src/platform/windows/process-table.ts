import type { ProcessIdentity, ProcessRow, ProcessTable } from '../processes/process-table.ts';
import { JobObject } from './job-object.ts';

/**
 * The process table for Windows, which has neither process groups nor signals. It only contains the processes of jobs.
 * The job object of each attempt takes the place of its process group. Their resource usage isn't measured.
 */
export class WindowsProcessTable implements ProcessTable {
  /** By the PID of the main process. */
  readonly #jobs = new Map<number, JobObject>();

  /** Puts a child process that was just started into a new job object. Null if Windows refuses it. */
  enclose(pid: number): JobObject | null {
    return this.#remember(pid, JobObject.create(pid));
  }

  release(pid: number): void {
    this.#jobs.get(pid)?.release();
    this.#jobs.delete(pid);
  }

  /** Also finds the processes that a failed thread of this node has started. */
  identify(pid: number): ProcessIdentity {
    const job = this.#jobs.get(pid) ?? this.#remember(pid, JobObject.open(pid));
    return { pid, startTicks: job?.createdUs ?? 0, bootId: '' };
  }

  rows(): readonly ProcessRow[] {
    return [...this.#jobs].flatMap(([root, job]) =>
      job.pids().map((pid) => ({ pid, parentPid: 0, groupId: root, sessionId: root, startTicks: job.createdUs })),
    );
  }

  hasEnvironmentEntry(): boolean {
    return false;
  }

  environment(): ReadonlySet<string> {
    return new Set();
  }

  residentBytes(): number {
    return 0;
  }

  /** Each listed process belongs to a job object, so it is only signalled with its group. */
  signal(): boolean {
    return false;
  }

  /** Windows has no request to exit that all programs understand, so SIGTERM also terminates the processes. */
  signalGroup(groupId: number, signal: NodeJS.Signals): boolean {
    return signal === 'SIGCONT' || (this.#jobs.get(groupId)?.terminate() ?? false);
  }

  isProtected(): boolean {
    return false;
  }

  #remember(pid: number, job: JobObject | null): JobObject | null {
    if (job !== null) this.#jobs.set(pid, job);
    return job;
  }
}
