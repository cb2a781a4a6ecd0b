import { type Stamp, stamp } from '../../../src/common/units.ts';
import { withProgress } from '../../../src/state/jobs/job-fields.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { keyText } from '../../../src/state/machine/keys.ts';
import { type RecordOf, type Table, tables } from '../../../src/state/machine/tables.ts';
import {
  type AttemptRecord,
  noteOf,
  type Run,
  type RunNote,
  type UnplacedWork,
} from '../../../src/state/runs/records.ts';
import { isEarlier } from '../../../src/state/runs/storage/attempt-reads.ts';
import type { StoreWrite } from '../../../src/store/port.ts';
import type { SimulatedDisk } from '../host/store.ts';
import { KeptSum } from './kept-sum.ts';

/** The records of a job in the state. */
export interface JobHistory {
  readonly job: JobRecord;
  readonly executions: readonly AttemptRecord[];
  readonly notes: readonly RunNote[];
  /** Attempts that can't start yet, because they aren't due or wait for capacity. */
  readonly work: readonly UnplacedWork[];
}

/** Records, sorted by key. */
class Records<Value> {
  readonly values: Value[] = [];
  readonly #keys: string[] = [];
  readonly #decode: (bytes: Uint8Array) => Value;

  constructor(decode: (bytes: Uint8Array) => Value) {
    this.#decode = decode;
  }

  write(key: string, bytes: Uint8Array | null): void {
    // Nearly all writes affect one of the last records.
    let at = this.#keys.length;
    while (at > 0 && (this.#keys[at - 1] ?? '') >= key) at -= 1;
    const known = this.#keys[at] === key ? 1 : 0;
    if (bytes === null) {
      this.#keys.splice(at, known);
      this.values.splice(at, known);
    } else {
      this.#keys.splice(at, known, key);
      this.values.splice(at, known, this.#decode(bytes));
    }
  }
}

class JobRecords {
  settings: RecordOf<'jobs'> | null = null;
  progress: RecordOf<'progress'> | null = null;
  deletions = 0;
  /** Launches up to this stamp belong to deleted jobs with the same name. */
  deletedUntil = stamp(0n);
  readonly runs = new Records<Run>(tables.runs.decode);
  readonly attempts = new Records(tables.attempts.decode);
  readonly notes = new Records((bytes) => noteOf(tables.runs.decode(bytes)));
  readonly work = new Records(tables.work.decode);
  /** Null if it has to be computed again, because a record was written. */
  history: JobHistory | null = null;

  executions(): readonly AttemptRecord[] {
    const inRuns = this.runs.values.flatMap(({ attempts }) => attempts);
    return [...inRuns, ...this.attempts.values].sort((a, b) => (isEarlier(a, b) ? -1 : 1));
  }
}

/**
 * A copy of the stored data of each job. It is updated with each write, so that jobs can be checked after every event.
 */
export class Mirror {
  readonly #jobs = new Map<string, JobRecords>();
  #touched = new Set<string>();
  /** The hash of all records. */
  readonly sum = new KeptSum();

  constructor(disk: SimulatedDisk) {
    disk.onWritten = (store, writes) => {
      if (store !== 'state') return;
      for (const write of writes) {
        this.#take(write);
        this.sum.take(write);
      }
    };
  }

  /** Undefined if the job doesn't exist. */
  history(name: string): JobHistory | undefined {
    const records = this.#jobs.get(name);
    if (records === undefined || records.settings === null || records.progress === null) return undefined;
    const { settings, progress, notes, work } = records;
    records.history ??= {
      job: withProgress(settings, progress),
      executions: records.executions(),
      notes: notes.values,
      work: work.values,
    };
    return records.history;
  }

  deletionsOf(name: string): number {
    return this.#jobs.get(name)?.deletions ?? 0;
  }

  /** Launches up to this stamp belong to deleted jobs with this name. */
  readonly deletedUntil = (name: string): Stamp => this.#jobs.get(name)?.deletedUntil ?? stamp(0n);

  touch(name: string): void {
    this.#touched.add(name);
  }

  get isTouched(): boolean {
    return this.#touched.size > 0;
  }

  /** Returns the names of the jobs that were written since the last call. */
  takeTouched(): ReadonlySet<string> {
    const touched = this.#touched;
    this.#touched = new Set();
    return touched;
  }

  #take({ key, value }: StoreWrite): void {
    const is = (table: Table): boolean => key[0] === tables[table].code;
    if (is('jobs')) this.#takeJob(this.#of(keyText(key)), value);
    else if (is('progress')) this.#of(keyText(key)).progress = value && tables.progress.decode(value);
    else if (is('attempts')) this.#ofRecord(key, (records, text) => records.attempts.write(text, value));
    else if (is('runs'))
      this.#ofRecord(key, ({ runs, notes }, text) => (text.includes('\0n\0') ? notes : runs).write(text, value));
    else if (is('work')) this.#ofRecord(key, (records, text) => records.work.write(text, value));
  }

  #takeJob(records: JobRecords, value: Uint8Array | null): void {
    records.settings = value === null ? null : tables.jobs.decode(value);
    if (value !== null) return;
    records.deletions += 1;
    records.deletedUntil = records.executions().at(-1)?.stamp ?? records.deletedUntil;
  }

  #ofRecord(key: Uint8Array, write: (records: JobRecords, key: string) => void): void {
    const text = keyText(key);
    // Planned runs and lost runs of deleted jobs are not among the records of a job.
    if (!text.startsWith('\0')) write(this.#of(text.slice(0, text.indexOf('\0'))), text);
  }

  #of(name: string): JobRecords {
    this.#touched.add(name);
    let records = this.#jobs.get(name);
    if (records === undefined) {
      records = new JobRecords();
      this.#jobs.set(name, records);
    }
    records.history = null;
    return records;
  }
}
