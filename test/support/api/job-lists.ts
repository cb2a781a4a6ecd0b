import { JobListing, type ListedState } from '../../../actors/api/jobs/job-index/listing.ts';
import { compareInstants, EPOCH_INSTANT, type Instant } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { JobPage, JobQuery, JobSortField } from '../../../src/state/machine/reads.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';

export const everything: JobQuery = {
  sort: 'name',
  descending: false,
  search: '',
  prefix: '',
  metadata: [],
  tags: [],
  owner: null,
  status: null,
  disabled: null,
  start: 0,
  end: null,
};

/** A job listing whose turns are run by the test. */
export class ListingWorld {
  readonly listing: JobListing;
  /** Number of jobs that the listing has read for its index. */
  read = 0;
  #isTurnPlanned = false;

  constructor(reader: StateReader) {
    const state: ListedState = {
      job: (name) => reader.job(name),
      hasInstances: () => false,
      jobCount: () => reader.jobCount(),
      jobNames: (skipped, limit, descending) => {
        if (limit > 0 && skipped >= 2 ** 32) throw new Error('LMDB skips modulo 2^32');
        return reader.jobNames(skipped, limit, descending);
      },
      jobNamesAfter: (name, limit) => reader.jobNamesAfter(name, limit),
      listedJob: (name) => {
        this.read += 1;
        return reader.listedJob(name);
      },
    };
    this.listing = new JobListing(state, () => {
      this.#isTurnPlanned = true;
    });
  }

  /** Runs the next turn. Returns false if the listing hasn't scheduled one. */
  runTurn(): boolean {
    if (!this.#isTurnPlanned) return false;
    this.#isTurnPlanned = false;
    this.listing.readNextSlice();
    return true;
  }

  runTurns(): void {
    while (this.runTurn());
  }

  /** Returns the result of a query, after running all turns that it needs. */
  page(query: Partial<JobQuery> = {}): NamedPage {
    const answers: NamedPage[] = [];
    this.listing.page({ ...everything, ...query }, (page) => answers.push(named(page)));
    this.runTurns();
    const [answer] = answers;
    if (answer === undefined || answers.length > 1) throw new Error(`the query got ${answers.length} responses`);
    return answer;
  }
}

export interface NamedPage {
  readonly total: number;
  readonly names: readonly string[];
}

export const named = ({ total, jobs }: JobPage): NamedPage => ({ total, names: [...jobs].map(({ name }) => name) });

/**
 * Computes the expected result of a query in the simplest way: filters all jobs, and sorts them by keys in the format
 * of Dkron's indexes.
 */
export function expectedPage(reader: StateReader, query: JobQuery): NamedPage {
  const matching: JobRecord[] = [];
  reader.eachJob((job) => {
    if (matches(job, query)) matching.push(job);
  });
  const keyOf = (job: JobRecord): Buffer => Buffer.concat([sortKeys[query.sort](job), Buffer.from(`\0${job.name}`)]);
  const sorted = matching.map((job) => ({ key: keyOf(job), name: job.name })).sort((a, b) => a.key.compare(b.key));
  if (query.descending) sorted.reverse();
  return { total: sorted.length, names: sorted.slice(query.start, query.end ?? undefined).map(({ name }) => name) };
}

/** Whether the job contains a word, which must be in lower case. */
function hasWord(job: JobRecord, word: string): boolean {
  const pairs = [job.tags, job.metadata].flatMap((map) => Object.entries(map ?? {}).map((pair) => pair.join('=')));
  const texts = [job.name, job.displayname, job.owner, job.executorConfig?.command ?? '', ...pairs];
  return texts.some((text) => text.toLowerCase().includes(word));
}

const matches = (
  job: JobRecord,
  { search, words = [], prefix, metadata, tags, owner, status, disabled }: JobQuery,
): boolean =>
  job.name.startsWith(prefix) &&
  (job.name.includes(search) || job.displayname.includes(search)) &&
  words.every((word) => hasWord(job, word)) &&
  metadata.every(([key, value]) => job.metadata?.[key] === value) &&
  tags.every(([key, value]) => job.tags?.[key]?.replace(/:.*/s, '') === value) &&
  (owner === null || job.owner === owner) &&
  (status === null || job.status === status) &&
  (disabled === null || job.disabled === disabled);

const textKey = (text: string): Buffer => Buffer.from(text.replace(/[A-Z]/g, (letter) => letter.toLowerCase()));

function countKey(count: number): Buffer {
  if (count === 0) return Buffer.of(0);
  const key = Buffer.alloc(9, 1);
  key.writeBigUInt64BE(BigInt(count) + (1n << 63n), 1);
  return key;
}

/** Returns the JSON of a Protobuf timestamp, which omits zeros. */
const timeJson = ([seconds, nanos]: Instant): string =>
  JSON.stringify({ ...(seconds === 0 ? {} : { seconds }), ...(nanos === 0 ? {} : { nanos }) });
const nullableTimeKey = (at: Instant | null): Buffer =>
  Buffer.from(at === null ? '{}' : `{"has_value":true,"time":${timeJson(at)}}`);

const sortKeys: Readonly<Record<JobSortField, (job: JobRecord) => Buffer>> = {
  name: () => Buffer.alloc(0),
  displayname: (job) => textKey(job.displayname),
  schedule: (job) => textKey(job.schedule),
  success_count: (job) => countKey(job.successCount),
  error_count: (job) => countKey(job.errorCount),
  last_success: (job) => nullableTimeKey(job.lastSuccess),
  last_error: (job) => nullableTimeKey(job.lastError),
  last_run: ({ lastSuccess, lastError }) => {
    const [[seconds, nanos] = EPOCH_INSTANT] = [lastSuccess ?? EPOCH_INSTANT, lastError ?? EPOCH_INSTANT]
      .sort(compareInstants)
      .reverse();
    const key = Buffer.alloc(12);
    key.writeBigUInt64BE(BigInt(seconds) + (1n << 63n));
    key.writeUInt32BE(nanos, 8);
    return key;
  },
  next: (job) => Buffer.from(timeJson(job.next)),
};
