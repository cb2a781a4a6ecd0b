import { memo } from 'react';
import { locale } from '../../../format/formats.ts';
import type { RunSummary } from './summary.ts';
import type { Result } from './view.ts';
import { ViewLink } from './view-link.tsx';

/** Shows for each team how many runs there were, and how many of its jobs have problems. */
export const Teams = memo(function Teams({ teams }: { readonly teams: RunSummary['teams'] }) {
  if (teams.length === 0) return null;
  return (
    <section className="card" aria-labelledby="teams">
      <div className="section-head">
        <h2 id="teams">By owner</h2>
      </div>
      <table className="by-team">
        <thead>
          <tr>
            <th>Owner</th>
            <th className="number">Started</th>
            <th className="number">Failing</th>
            <th className="number">Not run</th>
            <th className="number">Recovered</th>
          </tr>
        </thead>
        <tbody>
          {teams.map(({ owner, runs, failing, missed, recovered }) => (
            <tr key={owner}>
              <td>
                {owner === '' ? <span className="quiet">No owner</span> : <ViewLink team={owner}>{owner}</ViewLink>}
              </td>
              <td className="number">{runs.toLocaleString(locale)}</td>
              <Count team={owner} count={failing} result="failed" />
              <Count team={owner} count={missed} result="missed" />
              <td className={recovered === 0 ? 'number quiet' : 'number'}>{recovered.toLocaleString(locale)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
});

interface CountProps {
  readonly team: string;
  readonly count: number;
  readonly result: Result;
}

function Count({ team, count, result }: CountProps) {
  const text = count.toLocaleString(locale);
  return (
    <td className="number">
      {count === 0 || team === '' ? (
        // The list can't be limited to runs without a team, so their number has no link.
        <span className={count === 0 ? 'quiet' : result}>{text}</span>
      ) : (
        <ViewLink team={team} result={result} className={result}>
          {text}
        </ViewLink>
      )}
    </td>
  );
}
