import { Link } from 'wouter';
import { useLiveQuery } from '../../api/live.ts';
import { leaseMs } from '../../api/server-limits.ts';
import { Progress } from '../../components/progress.tsx';
import { State } from '../../components/state.tsx';
import { useNow } from '../../components/use-now.ts';
import { duration, roughly } from '../../format/duration.ts';
import { locale, percent } from '../../format/formats.ts';
import { runPath } from '../../format/job-state.ts';

const few = 6;

/** Shown while there is no leader: the attempts that have been running longest. */
export function RunningDuringOutage() {
  const { answer } = useLiveQuery(
    'GET /v1/executions',
    { state: 'running', _order: 'ASC', _end: few },
    { concerns: ({ topic }) => topic === 'execution' },
  );
  const nowMs = useNow(1_000);
  const total = answer?.total ?? 0;
  const running = (answer?.body ?? []).filter((row) => 'started_at' in row);
  if (total === 0) return null;
  return (
    <section className="card" aria-labelledby="running">
      <div className="section-head">
        <h2 id="running">Running</h2>
        <span className="quiet">{total.toLocaleString(locale)}</span>
      </div>
      <p className="quiet">
        Jobs with limited concurrency are stopped after {duration(leaseMs)} without a leader. The others continue.
      </p>
      <ul className="running-list">
        {running.map(
          ({ id, job_name: job, started_at: startedAt, usual_ms: usualMs = null, waiting_for: waitingFor }) => {
            const ranMs = Math.max(1_000, nowMs - Date.parse(startedAt));
            return (
              <li key={id} data-row>
                <State state="running" iconOnly />
                <Link className="one-line" href={runPath(job, id)}>
                  {job}
                </Link>
                <span className="number quiet">{roughly(Math.floor(ranMs / 1_000) * 1_000)}</span>
                {waitingFor !== undefined ? (
                  <span className="one-line quiet" title={waitingFor}>
                    {waitingFor}
                  </span>
                ) : usualMs === null ? (
                  <span />
                ) : (
                  <UsualTime share={ranMs / Math.max(usualMs, 1)} />
                )}
              </li>
            );
          },
        )}
      </ul>
      {total > running.length && (
        <Link className="link" href="/runs?result=running">
          {(total - running.length).toLocaleString(locale)} more
        </Link>
      )}
    </section>
  );
}

function UsualTime({ share }: { readonly share: number }) {
  const label = share > 1 ? 'Longer than usual' : `${percent(share)} of the usual duration`;
  return <Progress share={share} label={label} isFull={share > 1.5} />;
}
