import { useState } from 'react';
import { useLiveQuery } from '../../api/live.ts';
import { DocLink } from '../../components/doc-link.tsx';
import { FormLink } from '../../components/form-link.tsx';
import { Notice } from '../../components/notice.tsx';
import { useTitle } from '../../components/use-title.ts';
import { locale } from '../../format/formats.ts';
import { countLines, groupHosts, hostNames, hostStates, type Line, lineKinds, type Report } from './groups.ts';

const kinds = Object.keys(lineKinds) as readonly Line['state'][];

/** Shows the crontab lines of all hosts, and whether cron or Carillon runs them. */
export default function CrontabsPage() {
  useTitle('Crontabs');
  // Agents read all crontabs for this report, so it is only loaded again if the user wants it.
  const { answer, error, renew } = useLiveQuery('GET /v1/crontabs', {}, { concerns: () => false });
  return (
    <>
      <div className="head">
        <h1>Crontabs</h1>
        <span className="quiet">
          To move lines to Carillon, run <code>carillon fleet switch</code>
        </span>
        <span className="push" />
        <DocLink page="migrate/from-cron-on-hosts">How to migrate</DocLink>
        <button className="button" type="button" onClick={renew}>
          Refresh
        </button>
      </div>
      {error !== null && (
        <Notice isBad title="Couldn't load the crontabs." action={{ label: 'Try again', run: renew }}>
          {error.message}
        </Notice>
      )}
      <Notice title="Have a crontab as a file?">
        <FormLink className="link" href="/import">
          Import it
        </FormLink>
        . This page only lists the crontabs of nodes that allow it.
      </Notice>
      {answer !== undefined && <Hosts report={answer.body} />}
      {answer !== undefined &&
        kinds.map((kind) => (
          <Lines key={kind} kind={kind} lines={answer.body.lines.filter(({ state }) => state === kind)} />
        ))}
      {answer !== undefined && <Notes title="Differences from cron" notes={answer.body.notes} />}
      {answer !== undefined && <Notes title="Timers of systemd, which continue to run" notes={answer.body.timers} />}
      {answer !== undefined && (
        <Notes title="CronJobs of Kubernetes, which continue to run" notes={answer.body.cron_jobs} />
      )}
    </>
  );
}

function Hosts({ report: { hosts } }: { readonly report: Report }) {
  const columns = ['Hosts', 'State', 'Can move', 'Moved', 'Dead', 'Ignored'];
  return (
    <section className="card" aria-labelledby="hosts">
      <div className="section-head">
        <h2 id="hosts">Hosts</h2>
        <span className="quiet">{hosts.length.toLocaleString(locale)}</span>
      </div>
      <table className="cards">
        <thead>
          <tr>
            {columns.map((column) => (
              <th key={column}>{column}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {groupHosts(hosts).map(({ host: { state, problem, lines }, names }) => (
            <tr key={names[0]}>
              <td className="name" title={names.join(', ')}>
                {hostNames(names)}
              </td>
              <td data-label="State" title={problem}>
                {hostStates[state]}
              </td>
              {(['ready', 'switched', 'dead', 'ignored'] as const).map((kind, at) => (
                <td key={kind} data-label={columns[at + 2]}>
                  {lines[kind] ?? 0}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

/** Number of rows that are shown at first. */
const firstRows = 20;

function Lines({ kind, lines }: { readonly kind: Line['state']; readonly lines: readonly Line[] }) {
  const [isWhole, setWhole] = useState(false);
  if (lines.length === 0) return null;
  const [title, advice] = lineKinds[kind];
  const shown = isWhole ? lines : lines.slice(0, firstRows);
  return (
    <section className="card" aria-labelledby={kind}>
      <div className="section-head">
        <h2 id={kind}>
          {title}: {countLines(lines).toLocaleString(locale)}
        </h2>
        <span className="quiet">{advice}</span>
      </div>
      <table className="cards">
        <thead>
          <tr>
            {['Command', 'Hosts', 'Crontab', 'Schedule', 'User', 'Note'].map((column) => (
              <th key={column}>{column}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shown.map((line) => {
            const note = [line.reason, line.has_password ? 'Contains a password' : ''].filter((text) => text !== '');
            return (
              <tr key={JSON.stringify([line.path, line.schedule, line.user, line.command, line.hash, line.reason])}>
                <td className="name" title={line.command}>
                  {line.command}
                </td>
                <td data-label="Hosts" title={line.hosts.join(', ')}>
                  {hostNames(line.hosts, 1)}
                </td>
                <td data-label="Crontab">
                  {line.path}:{line.line}
                </td>
                <td data-label="Schedule">{line.schedule}</td>
                <td data-label="User">{line.user}</td>
                <td data-label="Note" title={note.join('. ')}>
                  {note.join('. ')}
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
      {shown.length < lines.length && (
        <button className="button" type="button" onClick={() => setWhole(true)}>
          Show all {lines.length.toLocaleString(locale)}
        </button>
      )}
    </section>
  );
}

function Notes({ title, notes }: { readonly title: string; readonly notes: Report['notes'] }) {
  if (notes.length === 0) return null;
  return (
    <section className="card">
      <div className="section-head">
        <h2>{title}</h2>
      </div>
      <ul>
        {notes.map(({ text, hosts }) => (
          <li key={text}>
            {text} <span className="quiet">{hostNames(hosts)}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}
