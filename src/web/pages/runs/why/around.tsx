import { Link } from 'wouter';
import { State } from '../../../components/state.tsx';
import { whyPath } from '../../../format/job-state.ts';
import { shownRun } from '../../../format/shown-run.ts';
import { briefTime } from './local-time.ts';
import { type Explanation, pathOf, stateOfAnswer, wordsOf } from './outcomes.ts';

/** Shows what happened before and after the time that the user asked about. This time is highlighted. */
export function Around({ explanation: { job, at, around } }: { readonly explanation: Explanation }) {
  return (
    <section className="card" aria-labelledby="around">
      <div className="section-head">
        <h2 id="around">Around this time</h2>
        <span className="push" />
        <Link className="link" href="/schedule">
          Schedule
        </Link>
      </div>
      <table className="around-times">
        <thead>
          <tr>
            <th>Scheduled</th>
            <th>Result</th>
            <th className="number">Duration</th>
          </tr>
        </thead>
        <tbody>
          {around.map((one) => (
            <tr
              key={one.at}
              className={one.at === at ? 'selected' : undefined}
              aria-current={one.at === at || undefined}
            >
              <td>
                <Link href={whyPath(job, one.at)} title="Show why">
                  {briefTime(one.at, at)}
                </Link>
              </td>
              <td>
                <Link href={pathOf(job, one)} title={one.run === undefined ? 'Show why' : 'Show run'}>
                  <State state={stateOfAnswer(one)} label={wordsOf(one)} />
                </Link>
              </td>
              <td className="number quiet">{shownRun({ ...one, state: stateOfAnswer(one) }).took || '–'}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
