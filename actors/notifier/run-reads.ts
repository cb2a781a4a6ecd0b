import type { JobName, Stamp } from '../../src/common/units.ts';
import type { JobRecord } from '../../src/state/jobs/records.ts';
import type { StateReader } from '../../src/state/machine/state-reader.ts';
import type { AttemptRecord } from '../../src/state/runs/records.ts';

interface Known {
  readonly jobs: Map<JobName, JobRecord | undefined>;
  readonly attemptsOfRun: Map<Stamp, readonly AttemptRecord[]>;
}

/** Reads jobs and attempts. The end of a run causes several changes, which all need the same records. */
export class RunReads {
  readonly #reader: Pick<StateReader, 'job' | 'attemptsByRun'>;
  #known: Known | null = null;

  constructor(reader: Pick<StateReader, 'job' | 'attemptsByRun'>) {
    this.#reader = reader;
  }

  /** Each record is only read once during the work. */
  whileUnchanged(work: () => void): void {
    this.#known = { jobs: new Map(), attemptsOfRun: new Map() };
    try {
      work();
    } finally {
      this.#known = null;
    }
  }

  job(name: JobName): JobRecord | undefined {
    const job = this.#known?.jobs.get(name) ?? this.#reader.job(name);
    this.#known?.jobs.set(name, job);
    return job;
  }

  attemptsOfRun(job: JobName, runStamp: Stamp): readonly AttemptRecord[] {
    const known = this.#known?.attemptsOfRun.get(runStamp);
    if (known !== undefined && known[0]?.job === job) return known;
    const attempts = this.#reader.attemptsByRun({ job, runStamp });
    this.#known?.attemptsOfRun.set(runStamp, attempts);
    return attempts;
  }
}
