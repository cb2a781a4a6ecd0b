import { spawnSync } from 'node:child_process';
import { constants, openSync, readFileSync } from 'node:fs';
import { Socket } from 'node:net';
import path from 'node:path';
import type { ObservedStart } from './history.ts';

export interface ObservedAttempt extends ObservedStart {
  readonly attempt: number;
  readonly pid: number;
}

/**
 * Observes from outside the node when jobs start and end. Jobs write lines to a named pipe, and the observer records
 * when it receives them, by its own clock. The lines are so short that each write to the pipe is atomic.
 */
export class Observer {
  readonly starts: ObservedAttempt[] = [];
  readonly ended = new Set<string>();
  readonly #pipe: string;
  readonly #socket: Socket;
  /** Attempts that have reported their start but not their end, by job. */
  readonly #open = new Map<string, ObservedAttempt[]>();
  #rest = '';

  constructor(folder: string) {
    this.#pipe = path.join(folder, 'observer');
    const made = spawnSync('mkfifo', [this.#pipe]);
    if (made.status !== 0) throw new Error(`mkfifo ${this.#pipe}: ${made.stderr}`);
    // The pipe is also opened for writing. So jobs never wait for a reader, and the reader never reaches an end of
    // file.
    const descriptor = openSync(this.#pipe, constants.O_RDWR | constants.O_NONBLOCK);
    this.#socket = new Socket({ fd: descriptor, readable: true, writable: false });
    this.#socket.setEncoding('utf8').on('data', (text) => this.#receive(String(text)));
  }

  /** Returns a shell command that reports its start, runs `what`, and reports its end. */
  command(what: string): string {
    const line = (kind: string): string =>
      `echo "${kind} $CARILLON_JOB_NAME $CARILLON_SCHEDULED_AT $CARILLON_ATTEMPT $CARILLON_EXECUTION_ID $$" > ${this.#pipe}`;
    return `${line('S')}; ${what}; R=$?; ${line('E')}; exit $R`;
  }

  close(): void {
    this.#socket.destroy();
  }

  #receive(text: string): void {
    const atMs = Date.now();
    const lines = (this.#rest + text).split('\n');
    this.#rest = lines.pop() ?? '';
    for (const line of lines) {
      const [kind, job = '', scheduledAt = '', attempt = '', execution = '', pid = ''] = line.split(' ');
      if (kind === 'E') this.#end(job, execution);
      else this.#start({ job, execution, atMs, scheduledAtMs: Date.parse(scheduledAt), attempt: +attempt, pid: +pid });
    }
  }

  #start(reported: Omit<ObservedAttempt, 'beside'>): void {
    const before = (this.#open.get(reported.job) ?? []).filter(isRunning);
    const start = { ...reported, beside: before.map(({ execution }) => execution) };
    this.starts.push(start);
    this.#open.set(reported.job, [...before, start]);
  }

  #end(job: string, attempt: string): void {
    this.ended.add(attempt);
    const open = (this.#open.get(job) ?? []).filter((start) => start.execution !== attempt);
    this.#open.set(job, open);
  }
}

/**
 * Whether a process is still running. A killed process doesn't report its end, so this is looked up in /proc. The
 * attempt ID shows whether the PID still belongs to the same process.
 */
function isRunning({ pid, execution }: ObservedAttempt): boolean {
  try {
    return readFileSync(`/proc/${pid}/environ`, 'latin1').includes(execution);
  } catch {
    return false;
  }
}
