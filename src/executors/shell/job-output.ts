import { spawn, spawnSync } from 'node:child_process';
import {
  chmodSync,
  closeSync,
  constants,
  fchownSync,
  fstatSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
} from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assert } from '../../common/assert.ts';
import { openFileLimits } from '../../platform/limits.ts';
import { FileReserve, isTooManyFiles } from '../../platform/open-files.ts';
import { jobSystem } from '../../platform/processes/job-system.ts';
import type { Account } from '../../platform/processes/launcher.ts';
import { system } from '../../platform/system.ts';
import { type ReadValues, readValues } from '../../state/runs/chains/after.ts';
import { runLimits } from '../../state/runs/limits.ts';

const limits = {
  /**
   * Maximum number of pipes kept open so that daemons started by jobs aren't killed by SIGPIPE. Beyond that, the oldest
   * is closed.
   */
  abandonedPipes: 256,
  /** Longest interval between checks whether a pipe was closed, on systems that don't report it. */
  maxPipePollIntervalMs: 1_000,
} as const;

/** How many pipes a single call of `mkfifo` creates. */
const BATCH = 32;

/**
 * Manages reusable named pipes for the output of jobs. By default, Node.js would use sockets for this. But a job can't
 * open a socket again, so a job that writes to /dev/stderr would fail.
 */
export class NamedPipes {
  readonly #directory: string;
  readonly #free: string[] = [];
  #made = 0;

  private constructor(directory: string) {
    this.#directory = directory;
  }

  /**
   * Creates the pipes in `directory`, which no other process may use. The directory is emptied first. If `directory` is
   * null or doesn't support pipes, the system's directory for temporary files is used. If that directory doesn't
   * support pipes either, returns null.
   */
  static open(directory: string | null): NamedPipes | null {
    if (!system.hasNamedPipes) return null;
    const own = directory === null ? null : NamedPipes.#openIn(directory, () => makeEmpty(directory));
    return own ?? NamedPipes.#openIn(tmpdir(), () => undefined);
  }

  static #openIn(parent: string, prepare: () => void): NamedPipes | null {
    try {
      prepare();
      // The directory gets a new name each time, because a job that a previous process of this node has started may
      // still open its pipe.
      const pipes = new NamedPipes(mkdtempSync(join(parent, 'carillon-pipes-')));
      // The directory is also used if `mkfifo` could not be executed, for example because the machine was too busy.
      // `mkfifo` is called again when a pipe is needed.
      if (pipes.#make() !== 'refused') return pipes;
      pipes.close();
    } catch {
      // The directory can't be used for pipes.
    }
    return null;
  }

  /** Returns the path of an unused pipe. Null if none could be created. */
  borrow(): string | null {
    if (this.#free.length === 0) this.#make();
    return this.#free.pop() ?? null;
  }

  /** Makes a pipe available again. May only be called when no process has it open any more. */
  giveBack(path: string): void {
    assert(!this.#free.includes(path), 'a pipe must only be returned once');
    this.#free.push(path);
  }

  /** Deletes a pipe that can't be reused, because a process may keep it open forever. */
  forget(path: string): void {
    rmSync(path, { force: true });
  }

  /**
   * Deletes all pipes. If a shell opens its pipe at this moment, it may create a regular file with the same name. This
   * file is deleted at the next start of the node.
   */
  close(): void {
    try {
      rmSync(this.#directory, { recursive: true, force: true, maxRetries: 3, retryDelay: 10 });
    } catch {
      // Deleting the directory fails if a file was just created in it. Only empty files can remain.
    }
  }

  /**
   * Creates more pipes. `refused`: the system or the directory doesn't support pipes. `notAsked`: `mkfifo` could not be
   * executed this time, or was killed.
   */
  #make(): 'made' | 'refused' | 'notAsked' {
    const paths = Array.from({ length: BATCH }, (_, index) => join(this.#directory, String(this.#made + index)));
    this.#made += BATCH;
    // All users may open the pipe, because a job that runs as a different user may open it as /dev/stderr. The
    // permissions of the directory prevent that unrelated users do this.
    const { status, error } = spawnSync('mkfifo', ['-m', '666', ...paths], { stdio: 'ignore', windowsHide: true });
    if (status === null)
      return error !== undefined && 'code' in error && error.code === 'ENOENT' ? 'refused' : 'notAsked';
    if (status !== 0) return 'refused';
    this.#free.push(...paths.reverse());
    return 'made';
  }
}

function makeEmpty(directory: string): void {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  for (const name of readdirSync(directory)) {
    if (name.startsWith('carillon-pipes-')) rmSync(join(directory, name), { recursive: true, force: true });
  }
}

/** Opens a pipe for reading. Reading never blocks, even if there is no writer. */
const openForReading = (path: string): number => openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);

/**
 * Opens a pipe to which a child process will write. Writing blocks while the pipe is full, as programs expect. The pipe
 * must already have a reader.
 */
export const openForChildToWrite = (path: string): number => openSync(path, constants.O_WRONLY);

/** Number of bytes per read. This is also the capacity of a pipe on Linux. */
const CHUNK_BYTES = 64 << 10;
/**
 * Maximum number of reads in `drain`. If there is more data than a pipe can hold, a process is still writing, and the
 * event loop reads the rest.
 */
const READS_PER_DRAIN = 8;

interface PipeEvents {
  /** Called with each part of the output. The receiver may keep `bytes`, because the buffer isn't reused. */
  chunk(bytes: Uint8Array): void;
  /**
   * Called once at the end of the output. `clean`: everything was read, and no process has the pipe open for writing
   * any more.
   */
  end(clean: boolean): void;
  /** Called before `end`, in the turn of the event loop in which it has found that the last writer is gone. */
  closing(): void;
}

/**
 * Reads the output of a job from a pipe. Most jobs end quickly. In that case, `drain` can read their whole output with
 * two system calls.
 */
class PipeReader {
  readonly #descriptor: number;
  readonly #events: PipeEvents;
  #socket: Socket | null = null;
  #ended = false;
  /** Whether further output is discarded. */
  #isIgnoring = false;
  /** Whether a read has found the end of the output. */
  #isClean = false;

  /** `descriptor` must be opened for non-blocking reading. This object closes it. */
  constructor(descriptor: number, events: PipeEvents) {
    this.#descriptor = descriptor;
    this.#events = events;
  }

  /**
   * Reads the output until its end, using the event loop. The job must already have opened the pipe for writing.
   * Otherwise, this would immediately be seen as the end of the output.
   */
  follow(): void {
    if (this.#socket !== null || this.#ended) return;
    const socket = new Socket({ fd: this.#descriptor, readable: true, writable: false });
    this.#socket = socket;
    socket.on('data', (bytes: Buffer) => {
      if (!this.#isIgnoring) this.#events.chunk(bytes);
    });
    // Errors can be ignored, because they are followed by `close`.
    socket.on('error', () => undefined);
    socket.on('end', () => {
      this.#isClean = true;
      this.#events.closing();
    });
    socket.on('close', () => this.#end(this.#isClean));
  }

  /**
   * Looks for the end of the output at increasing intervals, while the event loop reads the data. Even if the system
   * doesn't report the end as an event, a read finds it.
   */
  pollForEnd(pauseMs = 1): void {
    const socket = this.#socket;
    if (socket === null || socket.destroyed) return;
    for (let read = 0; read < READS_PER_DRAIN && socket.readableLength === 0; read += 1) {
      const bytes = this.#read();
      if (bytes === null) break;
      if (bytes.length === 0) {
        this.#isClean = true;
        socket.destroy();
        return;
      }
      if (!this.#isIgnoring) this.#events.chunk(bytes);
    }
    setTimeout(() => this.pollForEnd(Math.min(pauseMs * 2, limits.maxPipePollIntervalMs)), pauseMs).unref();
  }

  /** Reads the available data immediately. If a process may still write more, the event loop reads the rest. */
  drain(): void {
    if (this.#socket !== null || this.#ended) return;
    for (let read = 0; read < READS_PER_DRAIN; read += 1) {
      const bytes = this.#read();
      if (bytes === null) break;
      if (bytes.length === 0) {
        closeSync(this.#descriptor);
        this.#end(true);
        return;
      }
      this.#events.chunk(bytes);
    }
    this.follow();
  }

  /** Discards all further data. The open pipe no longer prevents this process from exiting. `end` is still called. */
  ignore(): void {
    this.#isIgnoring = true;
    this.follow();
    this.#socket?.unref();
  }

  /** Starts a small process that discards the data, and exits when the last writer is gone. */
  passOn(): void {
    if (this.#ended || this.#socket?.destroyed === true) return;
    try {
      // With the variables of a keeper, it would be killed as one of its leftovers.
      const env = { PATH: process.env.PATH };
      const child = spawn('cat', { stdio: [this.#descriptor, 'ignore', 'ignore'], cwd: '/', env, detached: true });
      child.on('error', () => undefined).unref();
    } catch {
      // The writers then get SIGPIPE.
    }
  }

  /** Closes the pipe. Processes that still write to it get SIGPIPE. */
  destroy(): void {
    if (this.#ended) return;
    if (this.#socket !== null) this.#socket.destroy();
    else {
      closeSync(this.#descriptor);
      this.#end(false);
    }
  }

  #end(clean: boolean): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#events.end(clean);
  }

  /** Reads available data. Returns null if there is none yet, and an empty array at the end. */
  #read(): Uint8Array | null {
    try {
      const length = readSync(this.#descriptor, scratch, 0, CHUNK_BYTES, null);
      return new Uint8Array(scratch.subarray(0, length));
    } catch {
      return null;
    }
  }
}

/** The buffer for reading. All readers share it, because they copy the data immediately. */
const scratch = Buffer.alloc(CHUNK_BYTES);

/**
 * Pipes that daemons keep open although their job has ended. The data is read and discarded, because a daemon that
 * writes to a closed pipe would be ended by SIGPIPE. If there are too many such pipes, the oldest one is closed.
 */
class AbandonedPipes {
  readonly #readers = new Set<PipeReader>();

  add(reader: PipeReader): void {
    this.#readers.add(reader);
    reader.ignore();
    if (this.#readers.size <= limits.abandonedPipes) return;
    const [oldest] = this.#readers;
    oldest?.destroy();
  }

  /** Removes a reader that has ended. */
  delete(reader: PipeReader): void {
    this.#readers.delete(reader);
  }

  passOn(): void {
    for (const reader of this.#readers) reader.passOn();
  }

  close(): void {
    for (const reader of [...this.#readers]) reader.destroy();
  }
}

/** Receives the output of a job. */
interface OutputEvents {
  output(chunk: Uint8Array): void;
  outputEnded(): void;
}

/** Thrown if a job can't be started because too many files are open. */
export class TooManyFiles extends Error {
  override readonly name = 'TooManyFiles';
  readonly code = 'EMFILE';
}

/** Provides a pipe for the output of each job. A pipe is reused when no process has it open any more. */
export class OutputPipes {
  readonly #pipes: NamedPipes;
  readonly #abandoned = new AbandonedPipes();
  readonly #reserve = new FileReserve(openFileLimits.filesReservedFromJobs);
  readonly #sparesDaemons: boolean;

  constructor(pipes: NamedPipes, sparesDaemons = false) {
    this.#sparesDaemons = sparesDaemons;
    this.#pipes = pipes;
  }

  /**
   * Opens a pipe for the output of a job. Returns null if no pipe is available. Throws `TooManyFiles` if too many files
   * are open.
   */
  open(events: OutputEvents): JobOutput | null {
    const path = this.#pipes.borrow();
    if (path === null) return null;
    try {
      const descriptor = openForReading(path);
      if (!this.#reserve.isTouchedBy(descriptor))
        return new JobOutput(path, descriptor, this.#pipes, this.#abandoned, events);
      closeSync(descriptor);
    } catch (error) {
      if (!isTooManyFiles(error)) {
        // The pipe can't be opened, because another program has deleted it.
        this.#pipes.forget(path);
        return null;
      }
    }
    this.#pipes.giveBack(path);
    throw new TooManyFiles();
  }

  close(): void {
    if (this.#sparesDaemons) this.#abandoned.passOn();
    this.#abandoned.close();
  }
}

/** The output of one job, which is read from a named pipe. */
export class JobOutput {
  readonly path: string;
  readonly #reader: PipeReader;
  readonly #abandoned: AbandonedPipes;
  #wanted = true;
  #closing: () => void = () => undefined;

  /** `descriptor` is the reading end of the pipe. This object closes it. */
  constructor(path: string, descriptor: number, pipes: NamedPipes, abandoned: AbandonedPipes, events: OutputEvents) {
    this.path = path;
    this.#abandoned = abandoned;
    this.#reader = new PipeReader(descriptor, {
      chunk: (bytes) => {
        if (this.#wanted) events.output(bytes);
      },
      closing: () => this.#closing(),
      end: (clean) => {
        abandoned.delete(this.#reader);
        if (clean) pipes.giveBack(path);
        else pipes.forget(path);
        if (this.#wanted) events.outputEnded();
      },
    });
  }

  /**
   * Reads the output until its end. Must only be called when the job has opened the pipe.
   * `closing` is called as soon as the last writer has closed it.
   */
  follow(closing: () => void = () => undefined): void {
    this.#closing = closing;
    this.#reader.follow();
  }

  /** Called after `follow`, when the main process has exited. */
  expectEnd(): void {
    if (!system.reportsEndOfPipes) this.#reader.pollForEnd();
  }

  /** Reads the remaining output after the main process has exited. */
  drain(): void {
    this.#reader.drain();
  }

  /** Stops waiting for output, because a daemon keeps the pipe open. No further events follow. */
  abandon(): void {
    this.#wanted = false;
    this.#abandoned.add(this.#reader);
  }

  /** Closes a pipe that was never used. */
  discard(): void {
    this.#wanted = false;
    this.#reader.destroy();
  }
}

/** Whether a shell reads this path as one word, even if the job doesn't quote it. */
const needsNoQuotes = (path: string): boolean => !/[\s&|<>()^,;=%!*?["'`$]/.test(path);

const temporary = (): string =>
  mkdtempSync(join(jobSystem.temporaryFolders().find(needsNoQuotes) ?? tmpdir(), 'carillon-values-'));

/** The file in which an attempt can pass values to the jobs that follow it. Most attempts don't create it. */
class ValueFile {
  readonly path: string;
  /** Set if the file is in a separate folder, instead of the node's directory. */
  readonly #folder: string | null;
  /** Set if the file was created in advance, for a job that runs as a different user. */
  readonly #file: number | null;

  constructor(path: string, folder: string | null = null, file: number | null = null) {
    this.path = path;
    this.#folder = folder;
    this.#file = file;
  }

  /** Returns the values and deletes the file. Null if the attempt didn't set any. */
  take(): ReadValues | null {
    const read = this.#file === null ? readPath(this.path) : readOpen(this.#file);
    if (read !== null || this.#folder !== null)
      whereAllowed(() => rmSync(this.#folder ?? this.path, { recursive: true, force: true }));
    return read;
  }
}

/** Provides files for the values of all attempts. */
export class ValueFiles {
  readonly #directory: string | null;

  /** `parent` must not be used by any other process. If it is null, a temporary directory is created. */
  constructor(parent: string | null) {
    this.#directory = whereAllowed(() => (parent === null ? temporary() : emptied(join(parent, 'values'))));
  }

  /**
   * Returns the file for an attempt. If the job runs as a different user, the file is in a separate folder, because
   * this user can't access the node's directory. The same applies if the path of that directory needs quotes:
   * below `C:\Program Files`, `>> %CARILLON_VALUES%` would write to `C:\Program`. Returns null if the file can't be
   * created.
   */
  for(attemptId: string, account: Account | null): ValueFile | null {
    const own = this.#directory === null ? null : new ValueFile(join(this.#directory, attemptId));
    if (account === null && (own === null || needsNoQuotes(own.path))) return own;
    const separate = whereAllowed(() => {
      const folder = temporary();
      const path = join(folder, 'values');
      if (account === null) return new ValueFile(path, folder);
      chmodSync(folder, 0o711);
      // The file stays open until the values are read from it. On network file systems, even root may not be allowed to
      // open files of other users later.
      const file = openSync(path, 'wx+', 0o600);
      fchownSync(file, account.userId, account.groupId);
      return new ValueFile(path, folder, file);
    });
    return separate ?? (account === null ? own : null);
  }

  close(): void {
    if (this.#directory !== null) rmSync(this.#directory, { recursive: true, force: true });
  }
}

function emptied(directory: string): string {
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  return directory;
}

/**
 * Calls `make` and returns its result. If that fails, for example because the disk is full, returns null, because jobs
 * can also run without the files that `make` creates.
 */
function whereAllowed<Made>(make: () => Made): Made | null {
  try {
    return make();
  } catch {
    return null;
  }
}

/**
 * Reads the values from a path. Links and pipes are rejected: a link could point to a file that the job's user may not
 * read, and reading a pipe could block forever. Returns null if the file doesn't exist.
 */
function readPath(path: string): ReadValues | null {
  try {
    // Most jobs set no values, so there is no file. Without this check, each of them would cause an exception. That
    // would take a tenth of this thread's time.
    if (lstatSync(path, { throwIfNoEntry: false }) === undefined) return null;
    return readOpen(openSync(path, constants.O_RDONLY | (constants.O_NOFOLLOW ?? 0) | (constants.O_NONBLOCK ?? 0)));
  } catch (error) {
    return error instanceof Error && 'code' in error && error.code === 'ENOENT' ? null : unreadable(error);
  }
}

/** Reads the values from an open file. Returns null if it is empty. */
function readOpen(file: number): ReadValues | null {
  try {
    const { nlink, size } = fstatSync(file);
    if (!fstatSync(file).isFile() || nlink > 1) return { ok: false, error: 'is not a regular file' };
    if (size === 0) return null;
    const bytes = new Uint8Array(runLimits.valuesBytes + 1);
    const read = bytes.subarray(0, readSync(file, bytes, 0, bytes.length, 0));
    return readValues(read.length > runLimits.valuesBytes ? read : jobSystem.decodeValues(read));
  } catch (error) {
    return unreadable(error);
  } finally {
    closeSync(file);
  }
}

const unreadable = (error: unknown): ReadValues => ({
  ok: false,
  error: `can't be read: ${error instanceof Error ? error.message : String(error)}`,
});
