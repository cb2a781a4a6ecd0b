import type { JsonObject } from '../encoding/json-object.ts';

/** A job of another scheduler than cron, converted to a job of Carillon. */
export interface ForeignJob {
  /** The job's ID in the other scheduler. It stays the same if the job is renamed there, if possible. */
  readonly id: string;
  /** How users of the other scheduler call the job. */
  readonly title: string;
  /** Preferred job name. Characters that Carillon doesn't allow are replaced. */
  readonly name: string;
  /** Whether the job is disabled in the other scheduler. */
  readonly isStopped: boolean;
  readonly settings: JsonObject;
}

/** A job of another scheduler that can't be converted. */
interface RefusedJob {
  readonly title: string;
  readonly reason: string;
}

/** Something that the job does differently in Carillon. */
export interface Difference {
  readonly title: string;
  /** A sentence without a period. It is only printed once for all jobs that it applies to. */
  readonly text: string;
}

export interface ForeignJobs {
  /** Where the jobs come from, such as `cronicle`. Stored in their metadata. */
  readonly source: string;
  readonly jobs: readonly ForeignJob[];
  readonly refused: readonly RefusedJob[];
  readonly differences: readonly Difference[];
  /** Notes that concern all jobs. */
  readonly notes: readonly string[];
}

/** A file can't be imported. The message says why, and is shown to the user. */
export class ImportError extends Error {
  override readonly name = 'ImportError';
}
