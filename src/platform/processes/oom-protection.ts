import { readFileSync, writeFileSync } from 'node:fs';

/**
 * A service manager can tell Linux to spare the node when memory runs out. Child processes inherit that, and the kernel
 * would then kill a database instead of the job that has used up the memory.
 */
export class OomProtection {
  readonly #path: string;
  readonly #score: number;

  constructor(path = '/proc/self/oom_score_adj') {
    this.#path = path;
    try {
      this.#score = Number(readFileSync(path, 'latin1'));
    } catch {
      this.#score = 0;
    }
  }

  /**
   * Gives up the protection while `create` starts a process. Changing the child afterwards would miss the processes that
   * it has already started. Any process may return to the score with which it was started.
   */
  without<Created>(create: () => Created): Created {
    if (this.#score >= 0) return create();
    this.#set(0);
    try {
      return create();
    } finally {
      this.#set(this.#score);
    }
  }

  #set(score: number): void {
    try {
      writeFileSync(this.#path, String(score));
    } catch {
      // The job must also start if /proc is read-only.
    }
  }
}

export const oomProtection = new OomProtection();
