import { useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { Diff } from '../../../components/diff.tsx';
import { DueTimes, dueWords, ZoneWords } from '../../../components/due-times.tsx';
import { Icon } from '../../../components/icon.tsx';
import { State } from '../../../components/state.tsx';
import { useDebounced } from '../../../components/use-debounced.ts';
import { afterWords } from '../../../format/after.ts';
import { roughly } from '../../../format/duration.ts';
import { locale } from '../../../format/formats.ts';
import { jobChainPath } from '../../../format/job-state.ts';
import { specWords, unscheduledWords } from '../../../format/schedule.ts';
import { scheduleGap } from '../../../format/schedule-text.ts';
import { timeOfDay } from '../../../format/time-of-day.ts';
import { type GraphJob, linked } from '../../runs/chain/links.ts';
import { loadGraph } from '../../runs/chain/load-graph.ts';
import { type Change, type Draft, textAt } from './draft.ts';
import { followerIn, parentsIn } from './parents.ts';
import { usePreview } from './use-form.ts';

const previewed = 5;
const shownChildren = 5;

/** Shows when the job will run if the current input is saved. */
export function NextRuns({ draft }: { readonly draft: Draft }) {
  const preview = usePreview(draft, previewed);
  const zone = textAt(draft, 'timezone');
  return (
    <section className="card next-runs">
      <div className="section-head">
        <h2>Next runs</h2>
        <span className="push" />
        <span className="quiet">
          <ZoneWords times={preview?.times ?? []} zone={zone} />
        </span>
      </div>
      {preview !== null && preview.error === null && (
        <>
          <p className="says">{specWords(textAt(draft, 'schedule')) ?? 'Custom schedule'}</p>
          <DueTimes times={preview.times} zone={zone} leftOut={preview.leftOut} waiting={preview.waiting} />
        </>
      )}
      {preview?.error === null && preview.times.length === 0 && (
        <p className="quiet">
          {textAt(draft, 'schedule') === '@manually' ? unscheduledWords(draft) : 'No future runs'}
        </p>
      )}
      {preview?.error && (
        <p className="failed state wraps">
          <Icon name="failed" />
          {preview.error}
        </p>
      )}
      {preview === null && <p className="quiet">{withoutTimes(draft)}</p>}
      {parentsIn(draft).length > 0 && <Around draft={draft} />}
    </section>
  );
}

/** Shows the parents of the job, and the jobs that run after it, with their current states. */
function Around({ draft }: { readonly draft: Draft }) {
  const name = textAt(draft, 'name');
  const parents = useDebounced(parentsIn(draft));
  const [first = ''] = parents;
  // It is enough to load the graph of one parent, because it contains all connected jobs.
  const { data } = useQuery({
    queryKey: ['graph', first],
    queryFn: ({ signal }) => loadGraph(first, signal),
    placeholderData: (before) => before,
    gcTime: 0,
  });
  if (data === undefined) return null;
  const jobs = new Map([...data.jobs].map(([one, { job }]) => [one, job]));
  const saved = jobs.get(name);
  if (saved !== undefined) {
    const { after: _, ...others } = saved;
    const { parent_job, after } = followerIn(draft);
    jobs.set(name, { ...others, parent_job, ...(after === undefined ? {} : { after }) });
  }
  const graph = linked(jobs);
  const own = graph.get(name);
  return (
    <>
      <div className="tree around">
        {parents.map((parent) => (
          <Neighbour key={parent} name={parent} job={graph.get(parent)} />
        ))}
        <ul>
          <li>
            <div className="node here">
              <State state={own?.state ?? 'fresh'} iconOnly />
              <b className="one-line">{name || 'This job'}</b>
              <span className="push" />
              <span className="quiet">{own !== undefined && ownWords(own)}</span>
            </div>
            {own !== undefined && own.children.length > 0 && (
              <ul>
                {own.children.slice(0, shownChildren).map((child) => (
                  <li key={child}>
                    <Neighbour name={child} job={graph.get(child)} />
                  </li>
                ))}
              </ul>
            )}
          </li>
        </ul>
      </div>
      {own !== undefined && (
        <Link className="link" href={jobChainPath(name)}>
          View all {jobs.size.toLocaleString(locale)} jobs
        </Link>
      )}
    </>
  );
}

/** On phones, a button below the form that shows the next run. Clicking on it scrolls to the preview. */
export function NextLine({ draft }: { readonly draft: Draft }) {
  const preview = usePreview(draft, previewed);
  const [due] = preview?.times ?? [];
  if (due === undefined) return null;
  const next = preview?.waiting?.find(({ time }) => time === due)?.starts_at ?? due;
  return (
    <button
      className="next-line only-narrow"
      type="button"
      onClick={() => document.querySelector('.next-runs')?.scrollIntoView({ block: 'start' })}
    >
      <b>Next</b>
      <span className="one-line">{dueWords(next)}</span>
      <span className="push" />
      <Icon name="down" />
    </button>
  );
}

const ownWords = ({ expected, job: { usual_ms: usualMs = null } }: GraphJob): string =>
  [
    expected === null ? '' : `around ${timeOfDay(expected.beginsMs)}`,
    usualMs === null ? '' : `takes ${roughly(usualMs)}`,
  ]
    .filter(Boolean)
    .join(', ');

function Neighbour({ name, job }: { readonly name: string; readonly job: GraphJob | undefined }) {
  const ends = job?.expected?.endsMs;
  return (
    <div className="node">
      {job !== undefined && <State state={job.state} iconOnly />}
      <span className="one-line">{name}</span>
      <span className="push" />
      <span className="quiet">
        {job?.job.after?.on === 'failure' ? 'on failure' : ends !== undefined && `ends around ${timeOfDay(ends)}`}
      </span>
    </div>
  );
}

function withoutTimes(draft: Draft): string {
  const parents = parentsIn(draft);
  const schedule = textAt(draft, 'schedule');
  // The preview hasn't arrived yet.
  if (parents.length === 0 && schedule !== '' && scheduleGap(schedule) === null) return '';
  if (parents.length === 0) return draft.trigger ? unscheduledWords(draft) : 'Enter a schedule to see the next runs.';
  return parents.length === 1 && !('after' in draft)
    ? `Runs each time ${parents[0]} succeeds.`
    : `Triggered by other jobs. ${afterWords(followerIn(draft))}.`;
}

interface ChangesProps {
  readonly list: readonly Change[];
}

export function Changes({ list }: ChangesProps) {
  return (
    <section className="card">
      <div className="section-head">
        <h2>Changes</h2>
        <span className="quiet">{list.length}</span>
      </div>
      <Diff settings={list.map(({ path, before = null, after = null }) => ({ key: path, before, after }))} />
    </section>
  );
}
