import type { JobName } from '../../../common/units.ts';
import { type OutcomeReads, readOutcomes } from './stored-outcomes.ts';

type Outcomes = ReturnType<typeof readOutcomes>;

interface Entry {
  readonly progress: string;
  readonly sinceMs: number;
  readonly outcomes: Outcomes;
}

/** With fewer stored runs, reading them costs about as much as checking the cache. */
const FEW_RUNS = 3;

/**
 * Remembers the results of jobs that haven't run since the last report. Reading a million runs takes more than ten
 * seconds, and the Runs page requests a new report whenever its period moves.
 */
export class OutcomeCache {
  #entries = new Map<JobName, Entry>();
  #older = new Map<JobName, Entry>();

  /** Forgets the jobs that no report has read since the previous call, such as deleted ones. */
  age(): void {
    [this.#older, this.#entries] = [this.#entries, new Map()];
  }

  read(state: OutcomeReads, job: JobName, sinceMs: number): Outcomes {
    const stored = state.get('progress', job);
    if (stored === undefined || stored.openRuns > 0 || stored.executionsKept + stored.notesKept < FEW_RUNS)
      return readOutcomes(state, job, sinceMs);
    // Each due time, each result and each deletion of runs changes one of these.
    const { highWaterMs, successCount, errorCount, executionsKept, notesKept, lastSuccess, lastError } = stored;
    const progress = [highWaterMs, successCount, errorCount, executionsKept, notesKept, lastSuccess, lastError].join();
    const known = this.#entries.get(job) ?? this.#older.get(job);
    const isCurrent = known?.progress === progress && known.sinceMs <= sinceMs;
    const entry = isCurrent ? known : { progress, sinceMs, outcomes: readOutcomes(state, job, sinceMs) };
    this.#entries.set(job, entry);
    return entry.outcomes;
  }
}
