import { useRef, useState } from 'react';
import { Link, useSearchParams } from 'wouter';
import { useMay } from '../../../api/offers.ts';
import { Crumbs } from '../../../components/crumbs.tsx';
import { DocLink } from '../../../components/doc-link.tsx';
import { Notice } from '../../../components/notice.tsx';
import { SearchField } from '../../../components/search-field.tsx';
import { useTitle } from '../../../components/use-title.ts';
import { countText } from '../../../format/formats.ts';
import { jobPath } from '../../../format/job-state.ts';
import { useInUse } from '../../problems/steady-list.ts';
import { EntryRow, useActivity, withKeys } from './entries.tsx';
import { Restore, useVersions } from './versions.tsx';

const pageSize = 50;
/** The server returns no more entries than this. Older ones can be found with the search. */
const maxEntries = 5_000;

/** Shows who has changed, run and stopped what, with Undo and Stop. For a single job, also its earlier definitions. */
export default function ActivityPage() {
  const [parameters, setParameters] = useSearchParams();
  const [job, search] = [parameters.get('job') ?? '', parameters.get('q') ?? ''];
  useTitle(job === '' ? 'Activity' : `Activity of ${job}`);
  const seesAll = useMay('GET /v1/audit');
  const [limit, setLimit] = useState(pageSize);
  const { answer, error, renew } = useActivity(job, limit, search);
  const versions = useVersions(job);
  const [picked, setPicked] = useState<string | undefined>();
  // A link to this page may contain the ID of a change. The version before that change is then selected.
  const linked = versions.find((_, at) => at > 0 && versions[at - 1]?.change.id === parameters.get('before'));
  const chosen = versions.find(({ change }) => change.id === picked) ?? linked;
  const show = (q: string): void => setParameters({ ...(job && { job }), ...(q && { q }) }, { replace: true });
  const list = useRef<HTMLOListElement>(null);
  const [isInUse, listeners] = useInUse(list);
  const entries = withKeys(answer?.body.entries ?? []);
  // A new entry would move another button under the pointer, so that a second click would undo something else. The
  // versions of a job are not held back, because the current one must be visible.
  const top = useRef<string>(undefined);
  const held =
    isInUse && job === ''
      ? Math.max(
          0,
          entries.findIndex(([key]) => key === top.current),
        )
      : 0;
  top.current = entries[held]?.[0];
  const close = (): void => {
    setPicked(undefined);
    show(search);
    renew();
  };
  return (
    <>
      {job !== '' && (
        <Crumbs
          above={[
            ['Jobs', '/jobs'],
            [job, jobPath(job)],
          ]}
          here="Activity"
        />
      )}
      <div className="head">
        <h1 className="one-line">
          Activity
          {job !== '' && (
            <>
              {' '}
              of <Link href={jobPath(job)}>{job}</Link>
            </>
          )}
        </h1>
        {job === '' && seesAll === false && (
          <span className="quiet">Changes of jobs, and reruns. Only admins can see the whole audit log</span>
        )}
        <span className="push" />
        {job === '' ? (
          <DocLink page="operate/security#audit-log">About the audit log</DocLink>
        ) : (
          <Link className="button plain" href="/activity">
            All jobs
          </Link>
        )}
      </div>
      <div className="filters">
        <SearchField
          label="Search the activity"
          placeholder={job === '' ? 'User, action or job' : 'Setting, value or user'}
          value={search}
          onChange={show}
        />
        <span className="quiet" role="status">
          {held > 0 && countText(held, 'new entry', 'new entries')}
        </span>
      </div>
      {error !== null && (
        <Notice isBad title={error.status === 404 ? `Job ${job} not found.` : "Couldn't load the activity."}>
          {error.message}
        </Notice>
      )}
      <section className="card">
        <ol className="changes" ref={list} {...listeners}>
          {entries.slice(held).map(([key, entry]) => (
            <EntryRow
              key={key}
              entry={entry}
              version={versions.find(({ change }) => entry.job === job && change.id === entry.change?.id)}
              restore={() => setPicked(entry.change?.id)}
              renew={renew}
            />
          ))}
        </ol>
        {answer?.body.entries.length === 0 && <p className="quiet">No entries match.</p>}
        {answer?.body.has_more === true && limit < maxEntries && (
          <button className="button" type="button" onClick={() => setLimit(Math.min(maxEntries, limit * 2))}>
            Show more
          </button>
        )}
      </section>
      {chosen !== undefined && <Restore job={job} version={chosen} onClose={close} />}
    </>
  );
}
