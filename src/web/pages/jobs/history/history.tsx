import { Dialog, DialogDescription, DialogDismiss, DialogHeading } from '@ariakit/react';
import { useState } from 'react';
import { Link, useParams, useSearchParams } from 'wouter';
import type { Job, JobChange, RecentExecution } from '../../../../../dist/api-types.d.ts';
import { request } from '../../../api/client.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { maxRetentionCount } from '../../../api/server-limits.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { Problem } from '../../../components/dialog-parts.tsx';
import { combined, Diff, reversed, type Setting, settingsTitle } from '../../../components/diff.tsx';
import { FormLink } from '../../../components/form-link.tsx';
import { Notice } from '../../../components/notice.tsx';
import { RunStrip } from '../../../components/run-strip.tsx';
import { SearchField } from '../../../components/search-field.tsx';
import { State } from '../../../components/state.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { useTitle } from '../../../components/use-title.ts';
import { countText } from '../../../format/formats.ts';
import { isUnwell, jobPath, nextRun, runState } from '../../../format/job-state.ts';
import { stateWords } from '../../../format/states.ts';
import { minuteWords } from '../../../format/time-of-day.ts';
import { isExecution } from '../job/runs.tsx';

const drawnRuns = 36;

/** Shows who changed the job, when and how, and whether it has run successfully since. */
export default function HistoryPage() {
  const { name = '' } = useParams();
  useTitle(`History of ${name}`);
  const { answer, error, renew } = useLiveQuery(
    'GET /v1/jobs/{job}/changes',
    {},
    { path: { job: name }, concerns: ({ job, topic }) => topic === 'job' && job === name, restMs: 250 },
  );
  const executions = useLiveQuery(
    'GET /v1/executions',
    { job: name, _end: maxRetentionCount },
    {
      concerns: ({ job, topic }) => job === name && topic === 'execution',
      restMs: 5_000,
      isOff: answer === undefined || answer.body[0]?.type === 'deleted',
    },
  );
  const [search, setSearch] = useState('');
  const changes = answer?.body ?? [];
  // A link to this page may contain the id of a change. The version before that change is then selected.
  const [parameters, setParameters] = useSearchParams();
  const before = changes.findIndex(({ id }) => id === parameters.get('before')) + 1;
  /**
   * The ID of the change that the user has selected. The ID is stored instead of the change, because the list consists
   * of new objects each time it is loaded.
   */
  const [picked, setPicked] = useState<string | null>(null);
  const linked = before === 0 ? undefined : changes[before];
  const chosen = picked === null ? linked : changes.find(({ id }) => id === picked);
  const runs = (executions.answer?.body ?? []).filter(isExecution);
  const isDeleted = changes[0]?.type === 'deleted';
  const [last] = isDeleted ? [] : runs;
  const since = (index: number): readonly Setting[] =>
    reversed(combined(changes.slice(0, index).map(({ settings }) => settings)));
  return (
    <>
      <div className="job-head">
        <div>
          <h1>
            <Link className="one-line" href={jobPath(name)}>
              {name}
            </Link>
            {last !== undefined && <State state={runState(last)} />}
          </h1>
          <p className="quiet">Change history. {keptWords(changes)}</p>
        </div>
        <span className="push only-wide" />
        {!isDeleted && (
          <FormLink job={name} className="button" href={`${jobPath(name)}/edit`}>
            Edit
          </FormLink>
        )}
      </div>
      {error !== null && answer === undefined && (
        <Notice isBad title={error.status === 404 ? `Job ${name} not found.` : "Couldn't load the history."}>
          {error.message}
        </Notice>
      )}
      <div className="filters">
        <SearchField label="Search changes" placeholder="Setting, value or user" value={search} onChange={setSearch} />
      </div>
      <section className="panel">
        <ol className="changes">
          {changes.map((change, index) =>
            matches(change, search) ? (
              <Entry
                key={change.id}
                change={change}
                isInForce={index === 0 && !isDeleted}
                runs={runsOf(runs, change, changes[index - 1])}
                restore={() => setPicked(change.id)}
                job={name}
              />
            ) : null,
          )}
        </ol>
      </section>
      {chosen !== undefined && (
        <Restore
          job={name}
          change={chosen}
          settings={since(changes.indexOf(chosen))}
          onClose={() => {
            setPicked(null);
            setParameters({}, { replace: true });
          }}
          onDone={renew}
        />
      )}
    </>
  );
}

function keptWords(changes: readonly JobChange[]): string {
  const first = changes.at(-1);
  return first?.type === 'created' && first.at !== null
    ? `All changes since the job was created, ${minuteWords(first.at).replace('Today', 'today')}`
    : 'Only the latest changes are stored';
}

function matches({ who, settings }: JobChange, search: string): boolean {
  const text = [who, ...settings.flatMap(({ key, before, after }) => [key, before, after])].join('\n').toLowerCase();
  return search
    .toLowerCase()
    .split(/\s+/)
    .every((word) => text.includes(word));
}

/** Returns the runs that used the settings of this change, which are those between this change and the next one. */
function runsOf(
  runs: readonly RecentExecution[],
  change: JobChange,
  next: JobChange | undefined,
): readonly RecentExecution[] {
  const from = change.at === null ? 0 : Date.parse(change.at);
  const to = next?.at == null ? Number.POSITIVE_INFINITY : Date.parse(next.at);
  return runs.filter(({ started_at: at }) => Date.parse(at) >= from && Date.parse(at) < to);
}

interface EntryProps {
  readonly job: string;
  readonly change: JobChange;
  readonly isInForce: boolean;
  readonly runs: readonly RecentExecution[];
  readonly restore: () => void;
}

function Entry({ job, change, isInForce, runs, restore }: EntryProps) {
  const { at, who, from, type, restorable } = change;
  const when = at === null ? 'Earlier' : minuteWords(at);
  return (
    <li>
      <div>
        <h2>{when}</h2>
        <p>{who ?? 'Unknown'}</p>
        {from !== null && from !== '' && <p className="quiet small">from {from}</p>}
      </div>
      <What change={change} />
      <div className="since">{type !== 'deleted' && <Since runs={runs} />}</div>
      {isInForce ? (
        <State state="succeeded" label="Current" />
      ) : restorable ? (
        <ActionButton job={job} className="button low" onClick={restore}>
          Restore<span className="only-reader"> the definition of {when}</span>
        </ActionButton>
      ) : (
        <span />
      )}
    </li>
  );
}

const fewSettings = 4;

function What({ change: { type, settings } }: { readonly change: JobChange }) {
  const shown = type === 'created' ? [] : settings.slice(0, fewSettings);
  const rest = settings.slice(shown.length);
  return (
    <div>
      <p className="name">{titleOf(type, settings)}</p>
      {type === 'not_kept' && <p className="quiet">Older history isn't stored.</p>}
      {type === 'deleted' && <p className="quiet">The definition of the job is still stored, but its runs are not.</p>}
      {type === 'changed' && settings.length === 0 && <p className="quiet">The change was too long to be stored.</p>}
      {shown.length > 0 && <Diff settings={shown} />}
      {rest.length > 0 && (
        <details className="rest">
          <summary className="link">
            {type === 'created' ? `Show ${rest.length} settings` : `Show ${rest.length} more`}
          </summary>
          <Diff settings={rest} />
        </details>
      )}
    </div>
  );
}

function titleOf(type: JobChange['type'], settings: readonly Setting[]): string {
  if (type === 'created') return 'Created';
  if (type === 'deleted') return 'Deleted';
  return type === 'changed' ? settingsTitle(settings) : 'Definition before the first stored change';
}

const isUnderWay = ({ state }: RecentExecution): boolean => state === 'running';

function Since({ runs }: { readonly runs: readonly RecentExecution[] }) {
  if (runs.length === 0) return <p className="quiet">No stored runs</p>;
  const failed = runs.filter((run) => isUnwell(runState(run))).length;
  const bars = runs.map((run) =>
    run.state === 'running' ? run : { ...run, duration_ms: Date.parse(run.finished_at) - Date.parse(run.started_at) },
  );
  const count = `${runs.length}${runs.length === maxRetentionCount ? ' or more' : ''} ${runs.length === 1 ? 'run' : 'runs'}`;
  const [only] = runs.length === 1 ? runs : [];
  const result = failed === 0 ? (runs.some(isUnderWay) ? 'none failed' : 'all succeeded') : `${failed} failed`;
  return (
    <>
      <RunStrip runs={bars} places={Math.min(drawnRuns, runs.length)} nowMs={Date.now()} />
      <p className={failed === runs.length ? 'failed' : 'quiet'}>
        {only === undefined ? `${count}, ${result}` : `1 run: ${stateWords[runState(only)].toLowerCase()}`}
      </p>
    </>
  );
}

/** Settings that determine when the job runs. */
const timingKeys = /^(?:schedule|timezone|parent_job|after|starts_at|expires_at|clock_change|calendars)\b/;

/** Describes when a restored version takes effect. The next run is only mentioned if the job will be due again. */
function effectOf(job: Job, settings: readonly Setting[]): string {
  const disabled = settings.find(({ key }) => key === 'disabled');
  if (disabled === undefined ? job.disabled : disabled.after !== null)
    return disabled === undefined ? 'The job stays disabled. ' : 'The job will be disabled. ';
  if (disabled !== undefined) return 'The job will be enabled. ';
  if (settings.some(({ key }) => timingKeys.test(key))) return 'The schedule changes immediately. ';
  const next = nextRun(job);
  return next.type === 'due' ? `Applies from the next run, ${minuteWords(next.at).replace('Today', 'today')}. ` : '';
}

interface RestoreProps {
  readonly job: string;
  readonly change: JobChange;
  /** The differences from the current version. */
  readonly settings: readonly Setting[];
  readonly onClose: () => void;
  readonly onDone: () => void;
}

function Restore({ job, change, settings, onClose, onDone }: RestoreProps) {
  const { attempt, error, isBusy } = useAttempt();
  const { answer } = useLiveQuery('GET /v1/jobs/{job}', {}, { path: { job }, concerns: (event) => event.job === job });
  const isDeleted = change.type === 'deleted';
  const restore = async (): Promise<void> => {
    await request('POST /v1/jobs/{job}/changes/{change}/restore', { path: { job, change: change.id } });
    onDone();
    onClose();
  };
  const count = countText(settings.length, 'setting');
  return (
    <Dialog className="dialog wide" open onClose={onClose} backdrop={<div className="backdrop" />}>
      <DialogHeading>
        {isDeleted
          ? `Restore ${job}?`
          : `Restore the definition ${change.at === null ? 'from before the first stored change' : `of ${minuteWords(change.at).replace('Today', 'today')}`}?`}
      </DialogHeading>
      <DialogDescription render={<div />}>
        {isDeleted ? 'This restores its definition and counters, but not its runs.' : `${count} will change:`}
      </DialogDescription>
      {settings.length > 0 && <Diff settings={settings} />}
      <p className="quiet">
        {answer !== undefined && effectOf(answer.body, settings)}
        You can undo this like any other change.
      </p>
      <Problem error={error} />
      <div className="dialog-buttons">
        <DialogDismiss className="button">Cancel</DialogDismiss>
        <ActionButton job={job} className="button main" disabled={isBusy} onClick={() => attempt(restore)}>
          {isDeleted ? 'Restore job' : `Restore ${count}`}
        </ActionButton>
      </div>
    </Dialog>
  );
}
