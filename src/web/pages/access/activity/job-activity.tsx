import { Link } from 'wouter';
import { settingsTitle } from '../../../components/diff.tsx';
import { activityPath } from '../../../format/job-state.ts';
import { timeOfDay } from '../../../format/time-of-day.ts';
import { Title, useActivity, withKeys } from './entries.tsx';

const latestEntries = 4;

/** The latest entries about a job, for its page. */
export function JobActivity({ name }: { readonly name: string }) {
  const entries = useActivity(name, latestEntries).answer?.body.entries.filter(({ at }) => at !== null) ?? [];
  return (
    <section aria-labelledby="activity">
      <div className="section-head">
        <h2 id="activity">Activity</h2>
        <span className="push" />
        <Link className="button low plain" href={activityPath(name)}>
          View activity
        </Link>
      </div>
      <ul className="planned-runs">
        {withKeys(entries).map(([key, entry]) => (
          <li key={key}>
            <Title
              entry={entry}
              title={entry.change?.type === 'changed' ? `Changed: ${settingsTitle(entry.change.settings)}` : entry.text}
            />
            <span className="quiet number">{[entry.who, timeOfDay(entry.at ?? 0)].filter(Boolean).join(', ')}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}
