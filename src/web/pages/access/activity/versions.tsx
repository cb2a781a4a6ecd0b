import { Dialog, DialogDescription, DialogDismiss } from '@ariakit/react';
import type { Job, JobChange, RecentExecution } from '../../../../../dist/api-types.d.ts';
import { codeOf, request } from '../../../api/client.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { usePlan } from '../../../api/plans.ts';
import { maxRetentionCount } from '../../../api/server-limits.ts';
import { DialogTitle, Problem } from '../../../components/dialog-parts.tsx';
import { Diff, type Setting } from '../../../components/diff.tsx';
import { RunStrip } from '../../../components/run-strip.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { countText } from '../../../format/formats.ts';
import { historyOf, isUnwell, nextRun } from '../../../format/job-state.ts';
import { runState } from '../../../format/shown-run.ts';
import { stateWords } from '../../../format/states.ts';
import { minuteWords } from '../../../format/time-of-day.ts';
import { isAttempt, lastAttemptsOf } from '../../jobs/job/runs.tsx';

/** A definition that a job has had. */
export interface Version {
  readonly change: JobChange;

  /** The runs between this change and the next one, each with its last attempt. Undefined until they have arrived. */
  readonly runs: readonly RecentExecution[] | undefined;
}

/** Loads the versions of a job, latest first. Empty if `job` is. */
export function useVersions(job: string): readonly Version[] {
  const { answer, isPrevious } = useLiveQuery(
    'GET /v1/jobs/{job}/changes',
    {},
    { path: { job }, concerns: (event) => event.topic === 'job' && event.job === job, restMs: 250, isOff: job === '' },
  );
  const changes = isPrevious ? [] : (answer?.body ?? []);
  const exists = changes.length > 0 && changes[0]?.type !== 'deleted';
  const attempts = useLiveQuery(
    'GET /v1/executions',
    { job, _end: maxRetentionCount },
    { concerns: (event) => event.job === job && event.topic === 'execution', restMs: 5_000, isOff: !exists },
  );
  const runs = attempts.answer && lastAttemptsOf(attempts.answer.body.filter(isAttempt));
  return changes.map((change, index) => {
    const fromMs = change.at === null ? 0 : Date.parse(change.at);
    const toMs = index === 0 ? Number.POSITIVE_INFINITY : Date.parse(changes[index - 1]?.at ?? '');
    return {
      change,

      runs: runs?.filter(({ started_at: at }) => Date.parse(at) >= fromMs && Date.parse(at) < toMs),
    };
  });
}

const drawnRuns = 36;

const isUnderWay = ({ state }: RecentExecution): boolean => state === 'running';

/** Shows whether a version has worked. */
export function Since({ runs }: { readonly runs: readonly RecentExecution[] }) {
  if (runs.length === 0) return <p className="quiet">No stored runs</p>;
  const failed = runs.filter((run) => isUnwell(runState(run))).length;
  const count = `${runs.length}${runs.length === maxRetentionCount ? ' or more' : ''} ${runs.length === 1 ? 'run' : 'runs'}`;
  const [only] = runs.length === 1 ? runs : [];
  const result = failed === 0 ? (runs.some(isUnderWay) ? 'none failed' : 'all succeeded') : `${failed} failed`;
  return (
    <>
      <RunStrip entries={historyOf(runs, [], drawnRuns)} places={Math.min(drawnRuns, runs.length)} nowMs={Date.now()} />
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
  readonly version: Version;
  readonly onClose: () => void;
}

export function Restore({ job, version: { change }, onClose }: RestoreProps) {
  const { attempt, error, isBusy } = useAttempt();
  const path = { job, change: change.id };
  const {
    plan,
    error: refusal,
    renew,
  } = usePlan(['restore', path], async () => {
    const { body } = await request('GET /v1/jobs/{job}/changes/{change}/restore', { path });
    const stored =
      body.version === undefined ? undefined : (await request('GET /v1/jobs/{job}', { path: { job } })).body;
    return { ...body, stored };
  });
  const { settings = [], version, stored } = plan ?? {};
  const isDeleted = change.type === 'deleted';
  const restore = async (): Promise<void> => {
    await request('POST /v1/jobs/{job}/changes/{change}/restore', {
      path,
      query: { ...(version && { version }) },
    }).catch(async (reason: unknown) => {
      if (codeOf(reason) !== 'job_changed') throw reason;
      await renew();
      throw new Error('The job has changed in the meantime. Check the settings, and restore them again.');
    });
    onClose();
  };
  const count = countText(settings.length, 'setting');
  return (
    <Dialog className="dialog wide" open onClose={onClose} backdrop={<div className="backdrop" />}>
      <DialogTitle>
        {isDeleted
          ? `Restore ${job}?`
          : `Restore the definition ${change.at === null ? 'from before the first stored change' : `of ${minuteWords(change.at).replace('Today', 'today')}`}?`}
      </DialogTitle>
      <DialogDescription render={<div />}>
        {isDeleted
          ? 'This restores its definition, with the runs that are still stored.'
          : plan && (settings.length === 0 ? 'The job already has these settings.' : `${count} will change:`)}
      </DialogDescription>
      {settings.length > 0 && <Diff settings={settings} />}
      <p className="quiet">
        {stored && effectOf(stored, settings)}
        You can undo this like any other change.
      </p>
      <Problem error={error ?? refusal?.message ?? null} />
      <div className="dialog-buttons">
        <DialogDismiss className="button plain">Cancel</DialogDismiss>
        <button
          type="button"
          className="button main"
          disabled={isBusy || plan === undefined || (!isDeleted && settings.length === 0)}
          onClick={() => attempt(restore)}
        >
          {isDeleted ? 'Restore job' : `Restore ${plan === undefined ? '' : count}`}
        </button>
      </div>
    </Dialog>
  );
}
