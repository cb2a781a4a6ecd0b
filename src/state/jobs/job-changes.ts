import { type JobName, type LogIndex, type WallMs, ZERO_INSTANT } from '../../common/units.ts';
import { crc32c } from '../../encoding/crc32c.ts';
import type { Static } from '../../encoding/shapes.ts';
import type { Requester } from '../access/records.ts';
import type { Overlay, OverlayTable } from '../machine/overlay.ts';
import type { BulkChange } from './bulk-changes.ts';
import type { DeletedJobRecord, deletedJobsSize, JobChangeRecord } from './history-records.ts';
import { storedFields } from './job-fields.ts';
import type { JobDefinition, JobRecord, SubmittedJob } from './records.ts';

export const limits = {
  /** Maximum number of stored versions per job, and their total length. The history page reads all of them. */
  changesPerJob: 50,
  jobChangeCharacters: 64 << 10,
  /** Maximum number of deleted jobs that can be restored, and the total length of their definitions. */
  deletedJobs: 10_000,
  deletedJobCharacters: 16 << 20,
} as const;

/** A record of the table `deletedJobs`. Its key begins with the result of `changeKey`. */
interface StoredDeletion {
  readonly key: string;
  readonly record: DeletedJobRecord;
}

/** What a deleted job gets back when it is restored: its permanent ID, and the secret in its URL. */
export type JobIdentity = Pick<DeletedJobRecord, 'id' | 'url'>;

/** Returns the fields of a `setJob` command that restores this job. */
export const restoredFields = ({ id, url }: JobIdentity): { readonly jobId?: string; readonly url?: string } => ({
  ...(id === '' ? {} : { jobId: id }),
  ...(url === undefined ? {} : { url }),
});

/** A job before a change. Its identity is only needed if the change deletes the job. */
interface FormerJob extends JobIdentity {
  readonly job: JobRecord | undefined;
  readonly isPruned?: boolean;
}
type DeletedJobsSize = Static<typeof deletedJobsSize>;

/** Returns the storage key of a change: the index of its log entry, zero-padded so that keys sort by number. */
export const changeKey = (index: number): string => String(index).padStart(16, '0');

/** Results of a deleted job, which are restored together with it. */
type KeptResults = Pick<JobRecord, 'successCount' | 'errorCount' | 'lastSuccess' | 'lastError' | 'status'>;

/**
 * Returns the fields of a job that users define. Null fields are omitted, so that the text of a version stays the same
 * when a later release adds a field.
 */
const definitionOf = (job: JobDefinition): Readonly<Record<string, unknown>> =>
  Object.fromEntries(
    storedFields.flatMap(({ property }) => (job[property] === null ? [] : [[property, job[property]]])),
  );

const versionText = (job: JobDefinition): string => JSON.stringify(definitionOf(job));

function deletedText(job: JobRecord): string {
  const { successCount, errorCount, lastSuccess, lastError, status } = job;
  const results: KeptResults = { successCount, errorCount, lastSuccess, lastError, status };
  return JSON.stringify({ ...definitionOf(job), ...results });
}

/** Serialises a value independently of the order of its keys. */
const sortedJson = (value: unknown): string =>
  JSON.stringify(value, (_, part) =>
    typeof part === 'object' && part !== null && !Array.isArray(part)
      ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)))
      : part,
  );
const sortedText = (job: JobDefinition): string => sortedJson(definitionOf(job));

/**
 * Returns a checksum of a job's definition, which shows whether the job was changed since a client read it. The
 * checksums are stored in the log, so this algorithm must never change.
 */
export const definitionChecksum = (job: JobDefinition): number => crc32c(new TextEncoder().encode(sortedText(job)));

const unset = {
  ...Object.fromEntries(storedFields.map(({ property }) => [property, null])),
  id: '',
  successCount: 0,
  errorCount: 0,
  lastSuccess: null,
  lastError: null,
  status: '',
  next: ZERO_INSTANT,
  dependentJobs: null,
};

/** Whether two values of a setting are the same. The order of keys in maps has no meaning. */
export const isSameSetting = (a: unknown, b: unknown): boolean =>
  a === b || (isMapOrList(a) && isMapOrList(b) && sortedJson(a) === sortedJson(b));

const isMapOrList = (value: unknown): boolean => typeof value === 'object' && value !== null;

/** Returns the settings of a job, so that they can be submitted again. The job's results aren't affected by that. */
export function withoutResults(job: JobDefinition): SubmittedJob {
  const settings: Record<string, unknown> = { ...unset };
  for (const { property } of storedFields) settings[property] = job[property];
  return settings as unknown as SubmittedJob;
}

/** Parses a previous version, so that it can be submitted again. */
export const readVersion = (text: string): SubmittedJob => ({ ...unset, ...JSON.parse(text) });

/** A version of a job, with the time from which it counts the intervals of `@every`. */
export type TimedDefinition = JobDefinition & Pick<JobRecord, 'anchorMs'>;

/**
 * Returns the version of a job that was in force at this time. `changes`: the stored changes of the job, latest first. If
 * the version is no longer stored, returns the current one.
 */
export function definitionAt(job: JobRecord, changes: readonly JobChangeRecord[], atMs: WallMs): TimedDefinition {
  const next = changes.findLast(({ by }) => by.atMs > atMs);
  if (next === undefined || next.former === null) return job;
  const former = readVersion(next.former);
  return { ...former, anchorMs: former.schedule === job.schedule ? job.anchorMs : next.formerFromMs };
}

const keptName = (job: JobName): string => `\0${job}`;

/** Stores previous versions of jobs, and the last version of deleted jobs. */
export class JobChangeLedger {
  readonly #overlay: Overlay;
  /**
   * The previous versions of jobs. Keys are `<job>\0<change>`, so the versions of a job are sorted from oldest to
   * newest.
   */
  readonly #changes: OverlayTable<JobChangeRecord>;
  /** The names of jobs, by their IDs, whose deletion may have become final in this command. */
  readonly #possiblyFinal = new Map<string, JobName>();
  /** The last versions of deleted jobs. Keys are change numbers. */
  readonly #deleted: OverlayTable<DeletedJobRecord>;
  /** The key that was last added to `#deleted`. Its record may be gone. */
  #latestKey: string | null = null;

  constructor(overlay: Overlay) {
    this.#overlay = overlay;
    this.#changes = overlay.table('jobChanges', () => false);
    this.#deleted = overlay.table('deletedJobs', () => false);
  }

  /** Records a change that a user requested. The job is undefined before its creation, and after its deletion. */
  changed(
    index: LogIndex,
    by: Requester,
    { job: before, id, url, isPruned }: FormerJob,
    after: JobRecord | undefined,
    bulkChange = '',
  ): void {
    if (after === undefined) {
      if (before === undefined) return;
      this.#keepDeleted(changeKey(index), {
        name: before.name,
        by,
        former: deletedText(before),
        bulkChange,
        id,
        ...(url === undefined ? {} : { url }),
        ...(isPruned === true && { isPruned }),
      });
      return;
    }
    // New jobs aren't recorded here, to keep large imports fast. The audit log contains who created them.
    if (before === undefined) return;
    const former = versionText(before);
    if (former === versionText(after) || sortedText(before) === sortedText(after)) return;
    const isTooLong = former.length > limits.jobChangeCharacters;
    const record = { by, former: isTooLong ? null : former, formerFromMs: before.effectiveFromMs, bulkChange };
    this.#changes.put(`${after.name}\0${changeKey(index)}`, record);
    this.#dropOldest(after.name);
  }

  /**
   * Returns the ID of the bulk change that last changed the job. Empty if the last change wasn't part of a bulk change.
   */
  latestBulkChange(job: JobName): string {
    return this.latest(job)?.bulkChange ?? '';
  }

  latest(job: JobName): JobChangeRecord | undefined {
    let latest: JobChangeRecord | undefined;
    this.#changes.visit(`${job}\0`, (_, change) => {
      latest = change;
      return true;
    });
    return latest;
  }

  /**
   * Records that a bulk change has deleted a job. `position` is the number of jobs that the bulk change has handled
   * before this one. It is part of the key, because one log entry can delete several jobs.
   */
  deletedInBulk(
    index: LogIndex,
    position: number,
    { id: bulkChange, by }: Pick<BulkChange, 'id' | 'by'>,
    { job, ...identity }: JobIdentity & { readonly job: JobRecord },
  ): void {
    const key = `${changeKey(index)}\0${String(position).padStart(8, '0')}`;
    this.#keepDeleted(key, { name: job.name, by, former: deletedText(job), bulkChange, ...identity });
  }

  /**
   * Called before a bulk change deletes a job. Returns why the job could not be restored afterwards, or null if it
   * could.
   */
  findRestoreObstacle(job: JobRecord, bulkChange: string): string | null {
    const former = deletedText(job);
    if (former.length > limits.jobChangeCharacters) return 'the definition is too long to be stored';
    const { surplus } = this.#findSurplus(this.#sizeWith(former));
    const isFull = surplus.some(({ record }) => record.bulkChange === bulkChange);
    return isFull ? 'no more definitions of deleted jobs can be stored for this bulk change' : null;
  }

  /**
   * Called before a bulk change replaces the settings of a job. Whether the previous settings can be stored, so that the
   * change can be undone.
   */
  canKeep(job: JobRecord): boolean {
    return versionText(job).length <= limits.jobChangeCharacters;
  }

  /** Returns which of the given jobs this bulk change has deleted. */
  deletedBy(bulkChange: string, names: ReadonlySet<JobName>): ReadonlyMap<JobName, StoredDeletion> {
    const found = new Map<JobName, StoredDeletion>();
    this.#deleted.visit('', (key, record) => {
      if (record.bulkChange === bulkChange && names.has(record.name)) found.set(record.name, { key, record });
      return true;
    });
    return found;
  }

  /** Called for each deletion. Only those that a user has requested get a record. */
  mayBeFinal(name: JobName, jobId: string): void {
    this.#possiblyFinal.set(jobId, name);
  }

  takePossiblyFinal(): readonly (readonly [jobId: string, name: JobName])[] {
    const all = [...this.#possiblyFinal];
    this.#possiblyFinal.clear();
    return all;
  }

  canUndoDeletion(jobId: string): boolean {
    // This is asked for the instances of each deleted job, whose record a scan would reach last.
    if (this.#latestKey !== null && this.#deleted.get(this.#latestKey)?.id === jobId) return true;
    let isFound = false;
    this.#deleted.visit('', (_, { id }) => {
      isFound = id === jobId;
      return !isFound;
    });
    return isFound;
  }

  /** Removes the record of a deleted job that now exists again, so that its deletion can't be undone twice. */
  restored(key: string): void {
    const record = this.#deleted.get(key);
    if (record === undefined) return;
    this.#deleted.delete(key);
    const size = this.#overlay.single('deleted') ?? { count: 1, characters: record.former.length };
    this.#overlay.setSingle('deleted', {
      count: size.count - 1,
      characters: size.characters - record.former.length,
    });
  }

  /** Rewrites all previous versions and deleted jobs, so that they still behave as they did when somebody restores them. */
  convertVersions(convert: (job: SubmittedJob) => SubmittedJob): void {
    const converted = (text: string): string => {
      const job = readVersion(text);
      const result = convert(job);
      return result === job ? text : JSON.stringify({ ...JSON.parse(text), ...definitionOf(result) });
    };
    const rewrite = <Version extends { readonly former: string | null }>(table: OverlayTable<Version>): number => {
      const changed = new Map<string, Version>();
      let addedCharacters = 0;
      table.visit('', (key, record) => {
        if (record.former === null) return true;
        const former = converted(record.former);
        if (former !== record.former) changed.set(key, { ...record, former });
        addedCharacters += former.length - record.former.length;
        return true;
      });
      for (const [key, record] of changed) table.put(key, record);
      return addedCharacters;
    };
    rewrite(this.#changes);
    const addedCharacters = rewrite(this.#deleted);
    const size = this.#overlay.single('deleted');
    if (size != null) this.#overlay.setSingle('deleted', { ...size, characters: size.characters + addedCharacters });
  }

  /** Restores the changes of a job from a backup, unless it has its own. Bulk changes aren't restored. */
  restore(job: JobName, changes: readonly JobChangeRecord[]): void {
    if (this.#of(job).length > 0) return;
    // The sign sorts them before the changes of this cluster, and gives them other IDs than any index of its log.
    for (const [at, change] of changes.entries())
      this.#changes.put(`${job}\0-${changeKey(at + 1).slice(1)}`, { ...change, bulkChange: '' });
    this.#dropOldest(job);
  }

  forget(job: JobName): void {
    for (const { key } of this.#of(job)) this.#changes.delete(key);
  }

  /** Called before a job is deleted. Another job may get its name, so the versions move to keys that no name has. */
  keepForUndo(job: JobName): void {
    this.#copy(job, keptName(job));
  }

  bringBack(job: JobName): void {
    this.#copy(keptName(job), job);
    this.forgetKept(job);
  }

  forgetKept(job: JobName): void {
    for (const { key } of this.#of(keptName(job))) this.#changes.delete(key);
  }

  #copy(from: string, to: string): void {
    const copies = new Map<string, JobChangeRecord>();
    this.#changes.visit(`${from}\0`, (key, change) => copies.set(to + key.slice(from.length), change).size > 0);
    for (const [key, change] of copies) this.#changes.put(key, change);
  }

  #of(job: string): { readonly key: string; readonly characters: number }[] {
    const found: { readonly key: string; readonly characters: number }[] = [];
    const visit = (key: string, { former }: JobChangeRecord): boolean =>
      found.push({ key, characters: former?.length ?? 0 }) > 0;
    this.#changes.visit(`${job}\0`, visit);
    return found;
  }

  #dropOldest(job: JobName): void {
    const kept = this.#of(job);
    let characters = kept.reduce((sum, change) => sum + change.characters, 0);
    while (kept.length > limits.changesPerJob || characters > limits.jobChangeCharacters) {
      const oldest = kept.shift();
      if (oldest === undefined) return;
      characters -= oldest.characters;
      this.#changes.delete(oldest.key);
    }
  }

  #keepDeleted(key: string, record: DeletedJobRecord): void {
    if (record.former.length > limits.jobChangeCharacters) return;
    this.#deleted.put(key, record);
    this.#latestKey = key;
    const { surplus, left } = this.#findSurplus(this.#sizeWith(record.former));
    this.#possiblyFinal.delete(record.id);
    for (const oldest of surplus) {
      this.#deleted.delete(oldest.key);
      this.mayBeFinal(oldest.record.name, oldest.record.id);
    }
    this.#overlay.setSingle('deleted', left);
  }

  /** Returns the total size of the stored deleted jobs if a job with this definition is added. */
  #sizeWith(former: string): DeletedJobsSize {
    const { count, characters } = this.#overlay.single('deleted') ?? { count: 0, characters: 0 };
    return { count: count + 1, characters: characters + former.length };
  }

  /**
   * Returns the oldest deleted jobs that have to be removed to comply with the limits (`surplus`), and the total size
   * of the remaining ones (`left`).
   */
  #findSurplus(size: DeletedJobsSize): {
    readonly surplus: readonly StoredDeletion[];
    readonly left: DeletedJobsSize;
  } {
    const surplus: StoredDeletion[] = [];
    let { count, characters } = size;
    const isFull = (): boolean => count > limits.deletedJobs || characters > limits.deletedJobCharacters;
    if (isFull()) {
      this.#deleted.visit('', (key, record) => {
        surplus.push({ key, record });
        count -= 1;
        characters -= record.former.length;
        return isFull();
      });
    }
    return { surplus, left: { count, characters } };
  }
}
