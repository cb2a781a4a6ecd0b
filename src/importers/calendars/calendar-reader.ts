import { Worker } from 'node:worker_threads';
import type { CalendarFile } from './calendar-file.ts';

/** Maximum time and memory for reading one file. Files with public holidays take a few milliseconds. */
const MAX_TIME_MS = 30_000;
const MAX_MEMORY_MIB = 512;

export interface CalendarRequest {
  readonly file: Uint8Array;
  readonly nowMs: number;
  /** Whether to include observances: days that have a name, but aren't days off. */
  readonly observances: boolean;
}

export type CalendarOutcome =
  | { readonly ok: true; readonly calendar: CalendarFile }
  | { readonly ok: false; readonly error: string };

/**
 * Reads calendar files on a separate thread, because a large file or a repeating event can take seconds. Only one file
 * is read at a time.
 */
export class CalendarReader {
  readonly #script: URL;
  #last: Promise<unknown> = Promise.resolve();

  /** `script` is the compiled `reader-thread.ts`. */
  constructor(script: URL) {
    this.#script = script;
  }

  /**
   * Reads a file, and then passes the result to `done`. `done` is called exactly once, and never before this function
   * has returned.
   */
  read(request: CalendarRequest, done: (outcome: CalendarOutcome) => void): void {
    this.#last = this.#last.then(() => this.#run(request)).then(done);
  }

  #run(request: CalendarRequest): Promise<CalendarOutcome> {
    return new Promise((resolve) => {
      const thread = new Worker(this.#script, {
        workerData: request,
        resourceLimits: { maxOldGenerationSizeMb: MAX_MEMORY_MIB },
      });
      const failed = (error: string): void => resolve({ ok: false, error });
      const timer = setTimeout(() => {
        failed('the file takes too long to read: remove repeating events that are not needed');
        void thread.terminate();
      }, MAX_TIME_MS);
      thread.once('message', resolve);
      thread.once('error', (error) => failed(`the file can't be read: ${error.message}`));
      thread.once('exit', () => {
        clearTimeout(timer);
        failed("the file can't be read");
      });
    });
  }
}
