import { useQueryClient } from '@tanstack/react-query';
import { useEffect, useRef, useState } from 'react';
import { Link } from 'wouter';
import type { CrontabPlan } from '../../../../../dist/api-types.d.ts';
import { codeOf, messageOf, request } from '../../../api/client.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { State } from '../../../components/state.tsx';
import { toggled } from '../../../components/toggled.ts';
import { useAttempt } from '../../../components/use-attempt.ts';
import { capital, countText } from '../../../format/formats.ts';
import { jobPath } from '../../../format/job-state.ts';
import { specWords } from '../../../format/schedule.ts';
import { minuteWords } from '../../../format/time-of-day.ts';
import type { Upload } from './source.tsx';

type Line = CrontabPlan['lines'][number];
type PlannedJob = NonNullable<Line['job']>;

/** For each line that was tried: why its job wasn't created, or null if it was. */
type Results = ReadonlyMap<number, string | null>;

async function createJob({ json }: PlannedJob, isDisabled: boolean): Promise<void> {
  try {
    await request('POST /v1/jobs', { query: { version: 'none' }, body: { ...JSON.parse(json), disabled: isDisabled } });
  } catch (error) {
    if (codeOf(error) !== 'job_changed') throw error;
    throw new Error('a job with this name was created after the preview. Click Preview again');
  }
}

/** Shows what becomes of each line, and creates the jobs that the user has selected. */
export function Plan({ upload, plan }: { readonly upload: Upload; readonly plan: CrontabPlan }) {
  const { lines, notes, system } = plan;
  const client = useQueryClient();
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => heading.current?.focus(), []);
  // A job with the same name may already do the work of the line.
  const [picked, setPicked] = useState<ReadonlySet<number>>(
    () => new Set(lines.filter(({ state }) => state === 'new').map(({ line }) => line)),
  );
  const [isDisabled, setDisabled] = useState(true);
  const [hasDisabledJobs, setHasDisabledJobs] = useState(false);
  const [results, setResults] = useState<Results>(new Map());
  const { attempt, isBusy } = useAttempt();
  const open = lines.flatMap(({ line, job }) => (job === undefined || results.get(line) === null ? [] : { line, job }));
  const chosen = open.filter(({ line }) => picked.has(line));
  const create = (): void =>
    attempt(async () => {
      for (const { line, job } of chosen) {
        const result = await createJob(job, isDisabled).then(() => null, messageOf);
        setResults((before) => new Map(before).set(line, result));
        if (result === null && isDisabled) setHasDisabledJobs(true);
      }
      await client.invalidateQueries();
    });
  return (
    <section className="card import" aria-label="Plan">
      <h2 ref={heading} tabIndex={-1}>
        {summaryOf(lines)}
      </h2>
      {open.length > 0 && (
        <p className="quiet">
          The jobs run on {upload.node}, as {system ? 'the user in the sixth column' : upload.user}. Existing jobs are
          not changed.
        </p>
      )}
      <ul className="import-lines">
        {lines.map((line) => (
          <li key={line.line}>
            {line.job !== undefined && results.get(line.line) !== null && (
              <input
                className="pick"
                type="checkbox"
                aria-label={`Create ${line.job.name}`}
                checked={picked.has(line.line)}
                disabled={isBusy}
                onChange={() => setPicked(toggled(picked, line.line))}
              />
            )}
            <LineDetails line={line} result={results.get(line.line)} />
          </li>
        ))}
      </ul>
      {open.length > 0 && (
        <>
          <h3>Notes</h3>
          <ul className="import-notes">
            {notes.map((note) => (
              <li key={note}>{note}</li>
            ))}
            <li>
              The jobs don't get the host's /etc/environment, limits and umask. To include them, run{' '}
              <code>carillon jobs import</code> on the host.
            </li>
          </ul>
          <p className="import-row">
            <ActionButton
              route="POST /v1/jobs"
              className="button main"
              disabled={isBusy || chosen.length === 0}
              onClick={create}
            >
              Create {countText(chosen.length, 'job')}
            </ActionButton>
            <label className="flag">
              <input
                className="pick"
                type="checkbox"
                checked={isDisabled}
                disabled={isBusy}
                onChange={({ target }) => setDisabled(target.checked)}
              />
              Create them disabled
            </label>
            <span className="quiet">An enabled job runs twice until you remove its line from the crontab.</span>
          </p>
        </>
      )}
      <p role="status">
        {!isBusy && results.size > 0 && <Outcome results={results} hasDisabledJobs={hasDisabledJobs} />}
      </p>
    </section>
  );
}

function summaryOf(lines: readonly Line[]): string {
  if (lines.length === 0) return 'The crontab has no lines with commands';
  const count = (...states: readonly Line['state'][]): number =>
    lines.filter(({ state }) => states.includes(state)).length;
  const [imported, refused] = [count('imported'), count('refused')];
  return [
    countText(count('new', 'name_taken'), 'new job'),
    ...(imported === 0 ? [] : [`${countText(imported, 'line')} already imported`]),
    ...(refused === 0 ? [] : [`${countText(refused, 'line')} can't be imported`]),
  ].join(', ');
}

function Outcome({ results, hasDisabledJobs }: { readonly results: Results; readonly hasDisabledJobs: boolean }) {
  const created = [...results.values()].filter((result) => result === null).length;
  const failed = results.size - created;
  return (
    <>
      <b>
        Created {countText(created, 'job')}.{failed > 0 && ` ${countText(failed, 'job')} could not be created.`}
      </b>{' '}
      {hasDisabledJobs && "Disabled jobs don't run. Enable each one when you remove its line from the crontab. "}
      {created > 0 && !hasDisabledJobs && 'Remove their lines from the crontab now. '}
      <Link className="link" href="/jobs">
        View jobs
      </Link>
    </>
  );
}

const JobLink = ({ name }: { readonly name: string }) => (
  <Link className="link" href={jobPath(name)}>
    {name}
  </Link>
);

function LineDetails({ line, result }: { readonly line: Line; readonly result: string | null | undefined }) {
  const { text, state, job, existing_job: existing, explanation } = line;
  return (
    <div>
      {job !== undefined && (
        <p className="import-row">
          <b>{result === null ? <JobLink name={job.name} /> : job.name}</b>
          <span>{specWords(job.schedule) ?? job.schedule}</span>
          {result !== null && (
            <span className="quiet">
              {job.next === undefined ? 'Never due' : `Next: ${minuteWords(job.next)} your time`}
            </span>
          )}
          {result === null && <State state="succeeded" label="Created" />}
        </p>
      )}
      {typeof result === 'string' && <p className="refused">Not created: {result}</p>}
      {state === 'refused' && <p className="refused">Can't be imported. {capital(explanation ?? '')}</p>}
      {state === 'name_taken' && existing !== undefined && (
        <p>
          The job <JobLink name={existing} /> already exists. Only select this line if it does other work.
        </p>
      )}
      {state === 'imported' && (
        <p>
          Already imported{existing !== undefined && ' as '}
          {existing !== undefined && <JobLink name={existing} />}
          {explanation !== undefined && `, but ${explanation}. To change it, edit the job.`}
        </p>
      )}
      <p className="code quiet">
        Line {line.line}: {text}
      </p>
      {job !== undefined && (
        <details>
          <summary>Definition</summary>
          <pre>{job.yaml}</pre>
        </details>
      )}
    </div>
  );
}
