import { attemptIdOf, type WallMs, wallMs, wallMsOf, wallNs } from '../../../src/common/units.ts';
import { listOf, objectOf, oneOf, optional, text, time, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { selectsJob } from '../../../src/state/jobs/job-selector.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { problemsOfJob } from '../../../src/state/problems/problem-reads.ts';
import { planKeyOf } from '../../../src/state/runs/launch/purposes.ts';
import type { AttemptRecord, Run, RunResult } from '../../../src/state/runs/records.ts';
import { isRunResult } from '../../../src/state/runs/results/run-results.ts';
import { isTrialRun } from '../../../src/state/runs/runs.ts';
import { isEarlier } from '../../../src/state/runs/storage/attempt-reads.ts';
import { LocalTimes } from '../../../src/state/schedules/local-time.ts';
import { zoneOfTexts } from '../schedules/time-zone.ts';
import { timeOf } from '../server/answers.ts';
import { route } from '../server/route.ts';
import { findJobOrInstance, type Services } from '../server/services.ts';
import { changedKeys, changesOf } from './job-changes.ts';

const limits = {
  /** Maximum number of actions of users that are listed for a job, and of runs that are read to find them. */
  listedJobActions: 100,
} as const;

const actionSchema = objectOf({
  at: time,
  by: { ...text, description: 'Name of the user or token. Empty if it is unknown.' },
  type: oneOf(['run', 'stopped', 'changed', 'acknowledged', 'paused']),
  text: { ...text, description: 'For example `Rerun of 02:00, failed`.' },
  execution: optional({
    ...text,
    description: 'ID of the attempt that was started or stopped. On several nodes, the first one.',
  }),
});
type Action = Omit<ValueOf<typeof actionSchema>, 'at'> & { readonly atMs: WallMs };

type Reads = Pick<Services, 'state' | 'rules' | 'nowMs'>;

/** During an incident, this shows what colleagues have already tried. */
const listActions = route('GET /v1/jobs/:job/actions', {
  id: 'getJobActions',
  summary: 'List what users have done with a job: started, stopped, changed or paused it, or acknowledged its problem.',
  access: 'viewer of the job',
  query: {
    since: { ...time, description: 'Only actions after this time.' },
    timezone: {
      ...text,
      description: 'Time zone for the texts, such as `Europe/Berlin`. Default: the time zone of the job.',
    },
  },
  answers: { 200: ['The latest actions, latest first.', listOf(actionSchema)] },
  errors: ['query_invalid', 'job_not_found'],
  handle({ path, query: { since, timezone } }, services: Reads) {
    const job = findJobOrInstance(services, path.job);
    const sinceMs = since === undefined ? 0 : Date.parse(since);
    const times = new LocalTimes(zoneOfTexts(services.rules, timezone, job), services.nowMs(), 'minute');
    return actionsOnJob(services.state, job, times)
      .filter(({ atMs }) => atMs >= sinceMs)
      .sort((a, b) => b.atMs - a.atMs)
      .slice(0, limits.listedJobActions)
      .map(({ atMs, ...action }) => ({ at: timeOf(atMs), ...action }));
  },
});

export const jobActionRoutes = [listActions];

/** Returns what users have done with a job, in no particular order. */
export const actionsOnJob = (state: StateReads, job: JobRecord, times: LocalTimes): readonly Action[] => [
  ...runActions(state, job, times),
  ...changeActions(state, job),
  ...acknowledgementsOf(state, job, times),
  ...pausesOf(state, job, times),
];

const results: Readonly<Record<RunResult, string>> = {
  succeeded: 'succeeded',
  failed: 'failed',
  partially_failed: 'failed on some nodes',
  lost: 'lost',
  stopped: 'stopped',
  replaced: 'replaced by a newer run',
};

/** The runs that users have started, and those that they have stopped. */
const runActions = (state: StateReads, { name }: JobRecord, times: LocalTimes): readonly Action[] =>
  state.latestRuns(name, limits.listedJobActions).flatMap((run) => {
    const { first, firstStopped } = findNamedAttempts(state, run);
    const stops = [...firstStopped].map(([who, attempt]) => stopAction(run, who, attempt, times));
    const start = first === undefined ? null : startAction(run, first, times);
    return start === null ? stops : [start, ...stops];
  });

/** The attempts of a run to which its actions refer. */
interface NamedAttempts {
  readonly first: AttemptRecord | undefined;
  /** One attempt for each user. Otherwise, stopping a run on many nodes would push all other actions out of the list. */
  readonly firstStopped: ReadonlyMap<string, AttemptRecord>;
}

function findNamedAttempts(state: StateReads, run: Run): NamedAttempts {
  let first: AttemptRecord | undefined;
  const firstStopped = new Map<string, AttemptRecord>();
  state.visitAttempts(run, (attempt) => {
    if (first === undefined || isEarlier(attempt, first)) first = attempt;
    if (attempt.stop !== 'request' || attempt.state.result === 'running') return;
    const who = attempt.stoppedBy ?? '';
    const known = firstStopped.get(who);
    if (known === undefined || attempt.finishedAtNs < known.finishedAtNs) firstStopped.set(who, attempt);
  });
  return { first, firstStopped };
}

/** Null if no user has started the run. */
function startAction(run: Run, first: AttemptRecord, times: LocalTimes): Action | null {
  const { runStamp, startedBy, result } = run;
  const kind = kindOf(run, times);
  // An application plans runs all the time, and those that have succeeded would bury what people have tried.
  if (kind === null || (startedBy?.how === 'plan' && result === 'succeeded')) return null;
  // The success of such a run doesn't solve the problem.
  const other = isTrialRun(first) ? ' with a different command or environment' : '';
  const end = isRunResult(result) ? results[result] : 'running';
  return {
    atMs: wallMsOf(wallNs(runStamp)),
    by: nameOf(startedBy?.who ?? ''),
    type: 'run',
    text: startedBy?.how === 'done' ? kind : `${kind}${other}, ${end}`,
    execution: attemptIdOf(first.stamp, first.node),
  };
}

const stopAction = (run: Run, who: string, attempt: AttemptRecord, times: LocalTimes): Action => ({
  atMs: wallMsOf(attempt.finishedAtNs),
  by: nameOf(who),
  type: 'stopped',
  text: `Stopped the run of ${times.at(run.scheduledAtMs)}`,
  execution: attemptIdOf(attempt.stamp, attempt.node),
});

/** Null if no user has started the run. */
function kindOf(run: Run, times: LocalTimes): string | null {
  const { startedBy, scheduledAtMs: dueMs } = run;
  const key = planKeyOf(run);
  switch (startedBy?.how) {
    case 'request':
      return 'Started manually';
    case 'done':
      return `Marked ${times.at(dueMs)} as done`;
    case 'plan':
      return `Planned run ${key ?? ''}`.trim();
    case 'rerun':
      return `Rerun of ${key ?? times.at(dueMs)}`;
    case 'backfill':
      return `Backfill of ${times.at(dueMs)}`;
    case 'failed_nodes':
      return 'Rerun on failed nodes';
    default:
      return null;
  }
}

const namedSettings = 3;

const changeActions = (state: StateReads, { name, failure, lastDone }: JobRecord): readonly Action[] =>
  (changesOf(state, name) ?? []).flatMap((change) => {
    const { by, type, before, after } = change;
    if (by === null || type === 'not_kept') return [];
    return [{ atMs: by.atMs, by: nameOf(by.who), type: 'changed' as const, text: textOfChange() }];
    function textOfChange(): string {
      const hasEarlierResult = [failure?.sinceMs, lastDone?.atMs].some(
        (atMs) => atMs !== undefined && atMs < (by?.atMs ?? 0),
      );
      if (type === 'created') return hasEarlierResult ? 'Restored the job' : 'Created the job';
      if (before === null || after === null) return 'Changed the job';
      const keys = changedKeys(change);
      if (keys.join() === 'disabled') return after.disabled ? 'Disabled the job' : 'Enabled the job';
      const more = keys.length > namedSettings ? ` and ${keys.length - namedSettings} more settings` : '';
      return `Changed ${keys.slice(0, namedSettings).join(', ')}${more}`;
    }
  });

const acknowledgementsOf = (state: StateReads, { name }: JobRecord, times: LocalTimes): readonly Action[] =>
  problemsOfJob(state, name)
    .flatMap(({ problem }) => problem.events)
    .filter(({ type, prefix }) => type === 'acknowledged' && name.startsWith(prefix))
    .map(({ atMs, who, note, untilMs }) => {
      const until = untilMs === null ? '' : ` until ${times.at(untilMs)}`;
      return { atMs, by: nameOf(who), type: 'acknowledged', text: `Acknowledged the problem${until}${withNote(note)}` };
    });

const pausesOf = (state: StateReads, job: JobRecord, times: LocalTimes): readonly Action[] =>
  state
    .list('schedulePauses')
    .filter(({ selector }) => selectsJob(selector, job))
    .map(({ fromMs, untilMs, by, reason }) => ({
      atMs: wallMs(fromMs),
      by: nameOf(by),
      type: 'paused',
      text: `Paused the schedule until ${times.at(untilMs)}${withNote(reason)}`,
    }));

const withNote = (note: string): string => (note === '' ? '' : `: ${note}`);

/** Without tokens, the user is unknown. */
const nameOf = (who: string): string => (who === 'local' ? '' : who);
