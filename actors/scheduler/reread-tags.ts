import type { JobName } from '../../src/common/units.ts';
import { tagsOf } from '../../src/state/jobs/listed-job.ts';
import { hasCurrentRules } from '../../src/state/machine/command-levels.ts';
import type { StateReader } from '../../src/state/machine/state-reader.ts';
import { selectorOf } from '../../src/state/nodes/node-selector.ts';

const limits = {
  /** Number of jobs whose tags are read in one turn after an upgrade, so that this takes only some milliseconds. */
  tagChecksPerTurn: 1_000,
} as const;

const PAUSE_MS = 50;

type Reader = Pick<StateReader, 'single' | 'jobNamesAfter' | 'listedJob'>;
type Warn = (message: string, fields: { readonly job: JobName; readonly tags: string }) => void;

/** During an upgrade from 0.12, logs the stored jobs whose tags contain `or` or `except`, because their meaning changes. */
export class RereadTags {
  readonly #warn: Warn;
  readonly #reader: Reader;
  /** The last job that was checked. Undefined before the first check, and null after the last one. */
  #after: JobName | '' | null | undefined;

  constructor(warn: Warn, reader: Reader) {
    [this.#warn, this.#reader] = [warn, reader];
  }

  /** Must be called regularly while this server leads, and before it requests the current rules. */
  check(): void {
    if (this.#after === undefined) this.#after = hasCurrentRules(this.#reader) ? null : '';
    if (this.#after === null) return;
    const names = this.#reader.jobNamesAfter(this.#after, limits.tagChecksPerTurn);
    this.#after = names[limits.tagChecksPerTurn - 1] ?? null;
    for (const job of names) {
      const selector = selectorOf(tagsOf(this.#reader.listedJob(job)?.tagPairs ?? ''));
      if (!selector.hasWords) continue;
      this.#warn(
        'the tags of this job contain "or" or "except", which can select other nodes once all servers are upgraded',
        { job, tags: selector.describe(', ') },
      );
    }
  }

  /** Returns in how many milliseconds `check` must be called again. */
  nextInMs(): number {
    return typeof this.#after === 'string' ? PAUSE_MS : Number.POSITIVE_INFINITY;
  }
}
