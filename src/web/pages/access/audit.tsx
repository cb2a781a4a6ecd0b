import { useState } from 'react';
import { Link } from 'wouter';
import type { Operations } from '../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../api/live.ts';
import { useRefusal } from '../../api/session.ts';
import { DocLink } from '../../components/doc-link.tsx';
import { Notice } from '../../components/notice.tsx';
import { SearchField } from '../../components/search-field.tsx';
import { useTitle } from '../../components/use-title.ts';
import { locale } from '../../format/formats.ts';
import { jobPath } from '../../format/job-state.ts';
import { whenWords } from '../../format/time-of-day.ts';

export type AuditEntry = Operations['GET /v1/audit']['answer'][number];

const pageSize = 100;

/** Words in the names of actions for which the web interface has other terms. */
const terms = { trouble: 'problem', taken_back: 'undrained' } as const;

function actionWords(action: string): string {
  const words = Object.entries(terms).reduce((text, [name, term]) => text.replace(name, term), action);
  return words.replace(/_set$/, '_saved').replaceAll('_', ' ');
}

/** Names the affected jobs instead of the ID of a problem, a pause or another action. */
const objectWords = (about: string, jobs = about.replace(/^[\da-f]{8}: /, '')): string => jobs;

/** The user searches for the words that the page shows. */
const searchOf = (words: string): string =>
  Object.entries({ ...terms, set: 'saved' }).reduce(
    (text, [name, term]) => text.replace(new RegExp(`\\b${term}\\b`, 'i'), `${term}|${name}`),
    words,
  );

/** Shows who has changed, run and stopped what. Users who aren't admins only see the changes of their jobs. */
export default function AuditPage() {
  useTitle('Audit log');
  const mayReadAll = useRefusal('admin') === null;
  return (
    <>
      <div className="head">
        <h1>Audit log</h1>
        <span className="quiet only-wide">
          {mayReadAll
            ? 'Who has changed, run and stopped what'
            : 'Latest changes of jobs. Only admins can see the whole log'}
        </span>
        <span className="push" />
        <DocLink page="operate/security#audit-log">About the audit log</DocLink>
      </div>
      {mayReadAll ? <WholeLog /> : <JobChanges />}
    </>
  );
}

function WholeLog() {
  const [search, setSearch] = useState('');
  const [count, setCount] = useState(pageSize);
  const { answer, error } = useLiveQuery(
    'GET /v1/audit',
    { _end: count, ...(search === '' ? {} : { search: searchOf(search) }) },
    // No event reports new entries, for example after a login.
    { concerns: () => true, restMs: 5_000, pollMs: 15_000 },
  );
  const entries = answer?.body ?? [];
  const total = answer?.total ?? 0;
  return (
    <>
      <div className="filters">
        <SearchField
          label="Search the audit log"
          placeholder="User, action or job"
          value={search}
          onChange={setSearch}
        />
        <span className="quiet only-wide">{total.toLocaleString(locale)}</span>
      </div>
      {error !== null && (
        <Notice isBad title="Couldn't load the audit log.">
          {error.message}
        </Notice>
      )}
      <div className="panel">
        <Entries entries={entries} hasAddresses />
        {answer !== undefined && entries.length === 0 && <p className="quiet">No entries match.</p>}
        {entries.length < total && entries.length === count && (
          <button className="button" type="button" onClick={() => setCount(count + pageSize)}>
            Show more
          </button>
        )}
      </div>
    </>
  );
}

function JobChanges() {
  const { answer, error } = useLiveQuery('GET /v1/job-changes', {}, { concerns: ({ topic }) => topic === 'job' });
  const entries = (answer?.body ?? []).map(({ at, who, type, job }) => ({
    at,
    who,
    action: `job_${type}`,
    about: job,
  }));
  return (
    <div className="panel">
      {error !== null && <p className="quiet">{error.message}</p>}
      <Entries entries={entries} />
      {answer !== undefined && entries.length === 0 && <p className="quiet">No changes are stored.</p>}
    </div>
  );
}

interface EntriesProps {
  readonly entries: readonly (Omit<AuditEntry, 'from'> & { readonly from?: string })[];
  /** Whether the entries contain IP addresses. */
  readonly hasAddresses?: boolean;
}

export function Entries({ entries, hasAddresses = false }: EntriesProps) {
  if (entries.length === 0) return null;
  // Entries have no ID, and several can be identical.
  const rows = entries.map((entry, place) => ({ ...entry, place }));
  return (
    <table className="cards audit">
      <thead>
        <tr>
          {['Time', 'User', 'Action', 'Object', ...(hasAddresses ? ['Address'] : [])].map((title) => (
            <th key={title}>{title}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map(({ place, at, who, from, action, about, jobs }) => (
          <tr key={place}>
            <td>
              <time dateTime={at}>{whenWords(Math.floor(Date.parse(at) / 1_000) * 1_000)}</time>
            </td>
            <td className="name">{who}</td>
            <td>{actionWords(action)}</td>
            <td title={about}>
              {/^(?:job|executions?)_/.test(action) ? (
                <Link className="link" href={`${jobPath(about)}/history`}>
                  {about}
                </Link>
              ) : (
                objectWords(about, jobs)
              )}
            </td>
            {hasAddresses && <td className="quiet">{from}</td>}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
