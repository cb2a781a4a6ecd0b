import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import {
  count,
  listOf,
  objectOf,
  optional,
  type Schema,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import type { AuditReads } from '../../../src/state/access/access.ts';
import type { AuditRecord } from '../../../src/state/access/records.ts';
import { runListLimits } from '../runs/limits.ts';
import { timeOf } from '../server/answers.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { bulkChangeIn, type Matcher, matcherOf } from './search-words.ts';

const limits = {
  /** Maximum number of audit records in one response. */
  auditRecordsPerPage: 1_000,
} as const;

const auditEntry = objectOf({
  at: time,
  who: { ...text, description: 'Name of a token, or `local` if none was required.' },
  from: { ...text, description: 'IP address of the client.' },
  action: text,
  about: {
    ...text,
    description:
      'Name of the job, pool, token or node that was changed. Empty if the action affects the whole cluster.',
  },
  jobs: optional({
    ...text,
    description: 'The affected jobs, such as `load and 3 more`. Only if `about` is an ID, for example of a problem.',
  }),
  run: optional({ ...text, description: 'ID of the run that was started, or of the rerun if it consists of several.' }),
  params: optional({ ...listOf(text), description: 'The parameters that the request has set, as `name=value`.' }),
});

const auditJson = ({ atMs, ...entry }: AuditRecord): ValueOf<typeof auditEntry> => ({
  at: timeOf(atMs),
  ...entry,
});

/** As in other lists, an invalid index is ignored. */
const index: Schema<number | undefined> = {
  ...count,
  read: (given) => (/^\d{1,9}$/.test(String(given)) ? Number(given) : undefined),
};

const listAudit = route('GET /v1/audit', {
  id: 'getAudit',
  tag: 'access',
  summary: 'Get the audit log: who changed, ran and stopped what.',
  access: 'admin',
  query: {
    _start: { ...index, description: 'Index of the first entry of the page, starting at 0.' },
    _end: {
      ...index,
      description: `Index after the last entry of the page. A page has up to ${limits.auditRecordsPerPage.toLocaleString('en')} entries; default: ${runListLimits.attemptsPerPage}.`,
    },
    search: {
      ...text,
      description:
        'Only entries that contain all these words in `who`, `from`, `action`, `about`, `jobs`, `run` or `params`, ignoring case. A word with `|`, such as `restored|backup_created`, matches each of its parts. The name of a job also matches its bulk changes.',
    },
  },
  answers: { 200: ['The entries, latest first.', listOf(auditEntry)] },
  handle(
    { query: { _start: start = 0, _end: end, search = '' } },
    { state, after }: Pick<Services, 'state' | 'after'>,
  ) {
    const stop = Math.min(end ?? start + runListLimits.attemptsPerPage, start + limits.auditRecordsPerPage);
    const { audit } = state.access;
    if (search.trim() !== '')
      return ({ answer }) =>
        runInSlices(
          searched(
            audit,
            matcherOf(state, search, () => true),
            start,
            stop,
          ),
          after,
          ({ records, total }) => answer(records, { total }),
        );
    const { first, end: next } = audit.range();
    const records: ValueOf<typeof auditEntry>[] = [];
    for (let number = next - 1 - start; number >= Math.max(first, next - stop); number -= 1) {
      const record = audit.record(number);
      if (record !== undefined) records.push(auditJson(record));
    }
    return ({ answer }) => answer(records, { total: next - first });
  },
});

export const auditRoutes = [listAudit];

interface AuditPage {
  readonly records: readonly ValueOf<typeof auditEntry>[];
  readonly total: number;
}

/** Reading this many records takes a few milliseconds. */
const RECORDS_PER_SLICE = 500;

function* searched(audit: AuditReads, matches: Matcher, start: number, stop: number): TimeSliced<AuditPage> {
  const { first, end } = audit.range();
  const records: ValueOf<typeof auditEntry>[] = [];
  let total = 0;
  for (let number = end - 1; number >= first; number -= 1) {
    if ((end - number) % RECORDS_PER_SLICE === 0) yield;
    const record = audit.record(number);
    if (record === undefined) continue;
    const { who, from, action, about, jobs = '', run = '', params = [] } = record;
    if (!matches(`${who} ${from} ${action} ${about} ${jobs} ${run} ${params.join(' ')}`, bulkChangeIn(record)))
      continue;
    if (total >= start && total < stop) records.push(auditJson(record));
    total += 1;
  }
  return { records, total };
}
