import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { useLiveQuery } from '../../api/live.ts';
import { State, StateIcon } from '../../components/state.tsx';
import { useNow } from '../../components/use-now.ts';
import { duration } from '../../format/duration.ts';
import { countText, dateFormat, locale } from '../../format/formats.ts';
import { jobPath } from '../../format/job-state.ts';
import { isLive, isServer } from '../../format/member.ts';
import { outageAdvice } from '../../format/outage.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { fateOf } from '../../format/waiting.ts';
import { RunningDuringOutage } from './active-runs.tsx';

const command = <code>systemctl restart carillon</code>;

interface Props {
  /** When the cluster lost its leader. */
  readonly since: string;
  /** The list of problems, which is displayed below. It shows the state at the time when the leader was lost. */
  readonly children: ReactNode;
}

/** Shown while there is no leader: which servers to restart, and what happens to runs in the meantime. */
export function OutagePage({ since, children }: Props) {
  const own = useLiveQuery('GET /v1', {}, { concerns: () => false }).answer?.body.agent.name;
  return (
    <>
      <div className="head">
        <h1>Problems</h1>
        <span className="quiet">
          As of {exactClock(since)}
          {own !== undefined && `, from ${own}`}
        </span>
      </div>
      <Outage since={since} own={own} />
      <div className="columns">
        <div className="stack">
          <DueMeanwhile since={since} />
          {children}
        </div>
        <div className="stack">
          <RunningDuringOutage />
        </div>
      </div>
    </>
  );
}

const exactFormat = { hour: '2-digit', minute: '2-digit', second: '2-digit' } as const;

/** Formats a time with its seconds: "14:29:40" or, for a different day, "Thu 14:29:40". */
function exactClock(at: string): string {
  const date = new Date(at);
  const time = dateFormat(exactFormat).format(date);
  const isToday = date.toDateString() === new Date().toDateString();
  return isToday ? time : `${dateFormat({ weekday: 'short' }).format(date)} ${time}`;
}

function Outage({ since, own }: { readonly since: string; readonly own: string | undefined }) {
  const nowMs = useNow(1_000);
  const members = useLiveQuery('GET /v1/members', {}, { concerns: ({ topic }) => topic === 'member' });
  const load = useLiveQuery('GET /v1/load', {}, { concerns: ({ topic }) => topic === 'member' });
  const sinceByNode = new Map((load.answer?.body ?? []).map((one) => [one.node, one.status_since]));
  const servers = (members.answer?.body ?? [])
    .filter((member) => isServer(member) && member.statusText !== 'left')
    .sort((a, b) => a.Name.localeCompare(b.Name));
  const namesOf = (live: boolean) => servers.filter((server) => isLive(server) === live).map(({ Name }) => Name);
  const [up, down] = [namesOf(true), namesOf(false)];
  const leaderlessMs = Math.max(1_000, nowMs - Date.parse(since));
  return (
    <section className="outage" aria-labelledby="outage">
      <StateIcon state="failed" />
      <div>
        <h2 id="outage">No leader for {duration(leaderlessMs)}: no runs start</h2>
        {servers.length > 0 && (
          <p>
            {outageAdvice(up, down, leaderlessMs)}
            {down.length > 0 && <span className="only-narrow"> {command}</span>}
          </p>
        )}
      </div>
      <table className="outage-servers">
        <colgroup>
          <col style={{ width: 96 }} />
          <col style={{ width: 208 }} />
          <col className="only-wide" />
        </colgroup>
        <thead className="only-reader">
          <tr>
            <th>Server</th>
            <th>State</th>
            <th className="only-wide">What to do</th>
          </tr>
        </thead>
        <tbody>
          {servers.map((server) => (
            <tr key={server.Name}>
              <td className="name">{server.Name}</td>
              <td>
                {isLive(server) ? (
                  <State state="succeeded" label="Up" />
                ) : (
                  <State state="failed" label={downSince(sinceByNode.get(server.Name) ?? null)} />
                )}
              </td>
              <td className="only-wide">
                {isLive(server) ? server.Name === own && <span className="quiet">Serves this page</span> : command}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

const downSince = (since: string | null): string => (since === null ? 'Down' : `Down since ${exactClock(since)}`);

const fewDue = 5;

/** Shows which jobs have been due since the outage began, and what will happen to them. */
function DueMeanwhile({ since }: { readonly since: string }) {
  const { answer } = useLiveQuery('GET /v1/executions', { state: 'waiting', _end: fewDue }, { concerns: () => true });
  const rows = (answer?.body ?? []).filter((row) => row.state === 'waiting');
  const total = answer?.total ?? 0;
  if (total === 0) return null;
  return (
    <section className="card" aria-labelledby="meanwhile">
      <div className="section-head">
        <h2 id="meanwhile">Due since {timeOfDay(since)}</h2>
        <span className="quiet">{countText(total, 'job')}</span>
        <span className="push" />
        <span className="quiet only-wide">When a leader is elected</span>
      </div>
      <table>
        <colgroup>
          <col />
          <col style={{ width: 72 }} />
          <col style={{ width: 176 }} />
        </colgroup>
        <thead className="only-reader">
          <tr>
            <th>Job</th>
            <th>Due</th>
            <th>When a leader is elected</th>
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => {
            const [state, words] = fateOf(row);
            return (
              <tr key={`${row.job_name} ${row.scheduled_at} ${row.attempt} ${row.node_name ?? ''}`} data-row>
                <td>
                  <Link href={jobPath(row.job_name)}>{row.job_name}</Link>
                </td>
                <td className="quiet">{timeOfDay(row.scheduled_at)}</td>
                <td className="number">
                  <State state={state} label={words} />
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
      {total > rows.length && (
        <Link className="link" href="/schedule">
          {(total - rows.length).toLocaleString(locale)} more
        </Link>
      )}
    </section>
  );
}
