import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { Link } from 'wouter';
import type { ListedJob, Operations } from '../../../../../dist/api-types.d.ts';
import { request } from '../../../api/client.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { useAllows } from '../../../api/offers.ts';
import { useWho } from '../../../api/session.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { Confirm } from '../../../components/confirm.tsx';
import { copyText } from '../../../components/copy-text.ts';
import { Problem } from '../../../components/dialog-parts.tsx';
import { DocLink } from '../../../components/doc-link.tsx';
import { Segments } from '../../../components/segments.tsx';
import { State } from '../../../components/state.tsx';
import { FromNow } from '../../../components/times.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { capital, locale } from '../../../format/formats.ts';
import { chainPath } from '../../../format/job-state.ts';
import { type PingPlace, pingLines, pingPlaces } from '../../../format/ping-lines.ts';
import type { StateName } from '../../../format/states.ts';
import { timeOfDay, whenWords } from '../../../format/time-of-day.ts';

type Arrivals = Operations['GET /v1/jobs/{job}/inbound']['answer'];

/** Requests that start no run cause no event. */
const pollMs = 3_000;

/** The URL of a heartbeat or of a job that webhooks start, and what has arrived there. */
export function Inbound({ job }: { readonly job: ListedJob }) {
  const { name } = job;
  const isHeartbeat = job.heartbeat !== undefined;
  const who = useWho();
  const maySeeUrl = useAllows(name, 'edit');
  const { answer, error } = useLiveQuery(
    'GET /v1/jobs/{job}/inbound',
    {},
    { path: { job: name }, concerns: (event) => event.job === name, restMs: 500, pollMs },
  );
  const title = isHeartbeat ? 'Pings' : 'Webhook';
  const arrivals = answer?.body;
  return (
    <section className="card inbound" aria-label={title}>
      <div className="section-head">
        <h2>{title}</h2>
        <span className="push" />
        <DocLink page={isHeartbeat ? 'guide/heartbeats' : 'guide/start-from-a-webhook'}>Help</DocLink>
      </div>
      <Problem error={error?.message ?? null} />
      {arrivals !== undefined && isHeartbeat && <Pings {...arrivals} />}
      {maySeeUrl === false && <p className="quiet">Only operators of this job can see its URL.</p>}
      {maySeeUrl && who !== null && arrivals !== undefined && <Url job={job} isNew={arrivals.last_ping === null} />}
      {arrivals?.requests.length === 0 && !isHeartbeat && <p className="quiet">No recent deliveries.</p>}
      {arrivals !== undefined && arrivals.requests.length > 0 && (
        <Requests title={isHeartbeat ? 'Refused pings' : 'Latest deliveries'} requests={arrivals.requests} />
      )}
    </section>
  );
}

function Pings({ last_ping: last, waiting, hint }: Arrivals) {
  return (
    <>
      <p>
        <span role="status">
          {last === null ? 'Waiting for the first ping.' : `Last ping: ${whenWords(Date.parse(last))}.`}
        </span>{' '}
        {waiting !== null && `The ping for ${timeOfDay(waiting.due_at)} is expected by ${timeOfDay(waiting.until)}.`}
      </p>
      {hint !== '' && <p className="late">{capital(hint)}. Check the schedule and the time zone.</p>}
    </>
  );
}

/** `isNew`: whether no ping has arrived yet. */
function Url({ job: { name, schedule, heartbeat }, isNew }: { readonly job: ListedJob; readonly isNew: boolean }) {
  const client = useQueryClient();
  const queryKey = ['job url', name, heartbeat !== undefined];
  const ask = async (replace: boolean) =>
    (await request('POST /v1/jobs/{job}/url', { path: { job: name }, body: { replace } })).body;
  const { data, error } = useQuery({ queryKey, queryFn: () => ask(false), gcTime: 0 });
  const replacing = useAttempt();
  const [isAsking, setAsking] = useState(false);
  const [place, setPlace] = useState<PingPlace>('Crontab');
  // The lines stay open when the first ping arrives.
  const [isOpen] = useState(isNew);
  if (data === undefined) return <Problem error={error && `Couldn't load the URL: ${error.message}`} />;
  const { url, hint } = data;
  return (
    <>
      <div className="copied-text">
        <code className="command">{url}</code>
        <Copy key={url} label="Copy URL" text={url} />
        <ActionButton
          job={name}
          action="edit"
          className="button"
          disabled={replacing.isBusy}
          onClick={() => setAsking(true)}
        >
          Replace URL…
        </ActionButton>
      </div>
      {hint !== undefined && <p className="quiet">{hint}</p>}
      <Problem error={replacing.error} />
      {heartbeat !== undefined && (
        <details open={isOpen}>
          <summary className="link">Lines to copy</summary>
          <Segments
            label="Where the job runs"
            options={pingPlaces.map((one) => [one, one])}
            value={place}
            onSelect={setPlace}
            isGrid
          />
          <div className="copied-text">
            <pre className="command">{pingLines(place, url, schedule)}</pre>
            <Copy key={url + place} label="Copy lines" text={pingLines(place, url, schedule)} />
          </div>
        </details>
      )}
      {isAsking && (
        <Confirm
          title={`Replace the URL of ${name}?`}
          label="Replace URL"
          onClose={() => setAsking(false)}
          onConfirm={() => replacing.attempt(async () => client.setQueryData(queryKey, await ask(true)))}
        >
          <p>The current URL stops working immediately. Enter the new one wherever it is used.</p>
        </Confirm>
      )}
    </>
  );
}

function Copy({ label, text }: { readonly label: string; readonly text: string }) {
  const [result, setResult] = useState<string | null>(null);
  const copy = () =>
    copyText(text)
      .then(
        () => 'Copied',
        () => 'Not copied',
      )
      .then(setResult);
  return (
    <button className="button" type="button" onClick={copy} onBlur={() => setResult(null)}>
      {result ?? label}
    </button>
  );
}

const outcomeStates: Readonly<Record<Arrivals['requests'][number]['outcome'], StateName>> = {
  started: 'succeeded',
  waiting: 'waiting',
  not_done: 'notDone',
  duplicate: 'skipped',
  ignored: 'skipped',
  skipped: 'skipped',
  refused: 'failed',
};

function Requests({ title, requests }: { readonly title: string } & Pick<Arrivals, 'requests'>) {
  const keyed = requests.map((one, place) => ({ ...one, key: `${one.at} ${place}` }));
  return (
    <ul className="requests" aria-label={title}>
      {keyed.map(({ key, at, outcome, event, reason, count, run }) => (
        <li key={key}>
          <State state={outcomeStates[outcome]} label={capital(outcome.replace('_', ' '))} />
          <FromNow at={at} />
          <span className="quiet">
            {[event, reason, count > 1 && `${count.toLocaleString(locale)} times`].filter(Boolean).join(' · ')}{' '}
            {run !== undefined && (
              <Link className="link" href={`${chainPath(run)}?log`}>
                Show run
              </Link>
            )}
          </span>
        </li>
      ))}
    </ul>
  );
}
