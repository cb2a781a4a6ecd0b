import type { JobName } from '../../../src/common/units.ts';

export const limits = {
  /** Total length of cached job JSON, in characters: enough for several thousand jobs. */
  jobTextCharacters: 8 << 20,
} as const;

export interface JobText {
  readonly json: string;
  /** The permanent ID of the job. */
  readonly id: string | undefined;
  /** Set if it is known that those who can't change the job get the same text. */
  readonly isForViewers?: true;
}

/**
 * Caches the JSON and the IDs of recently read jobs, with up to `limits.jobTextCharacters` characters in total. The oldest entry is
 * removed first. When a client changes a job, the entry of the job is removed before the client gets its response, so
 * the client always sees its own change.
 */
export class JobJsonCache {
  readonly #texts = new Map<JobName, JobText>();
  #characters = 0;

  get size(): number {
    return this.#texts.size;
  }

  get(name: JobName): JobText | undefined {
    return this.#texts.get(name);
  }

  /** Like `set`, but only adds the text if no other entries have to be removed for it. */
  setIfFree(name: JobName, text: JobText): void {
    if (this.#characters + text.json.length <= limits.jobTextCharacters) this.set(name, text);
  }

  set(name: JobName, text: JobText): void {
    this.#drop(name);
    this.#texts.set(name, text);
    this.#characters += text.json.length;
    for (const oldest of this.#texts.keys()) {
      if (this.#characters <= limits.jobTextCharacters) return;
      this.#drop(oldest);
    }
  }

  invalidate(names: readonly JobName[]): void {
    for (const name of names) this.#drop(name);
  }

  /**
   * Removes all entries. Called when this actor may have missed changes of jobs, because any entry may then be
   * outdated.
   */
  clear(): void {
    this.#texts.clear();
    this.#characters = 0;
  }

  #drop(name: JobName): void {
    this.#characters -= this.#texts.get(name)?.json.length ?? 0;
    this.#texts.delete(name);
  }
}
