import { attemptIdOf, type JobName, type Stamp, type WallMs } from '../../../src/common/units.ts';
import { count, objectOf, oneOf, optional, text, time } from '../../../src/encoding/json-schema.ts';
import { describeRepetition, endOrStartOf, findRepetition } from '../../../src/state/runs/explanations/repetition.ts';
import { keyOfRun, keyOfRunsSince, type RunNote } from '../../../src/state/runs/records.ts';
import { runId, type StoredRun, starterOf } from '../../../src/state/runs/runs.ts';
import { LocalTimes, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { type TriggerSources, triggerOf } from '../runs/run-members.ts';
import { startedBy, startedStates } from '../runs/run-schemas.ts';
import { timeOf } from '../server/answers.ts';

export const repeatedBy = {
  ...objectOf({
    run: { ...text, description: 'Id of that run.' },
    trigger: { ...text, description: 'What started that run, such as `rerun of 02:00 by ben`.' },
    started_by: startedBy,
    state: oneOf(startedStates),
    execution: { ...text, description: 'Id of the last attempt of that run.' },
    at: { ...time, description: 'When it ended or, while it is running, when it started.' },
    text: {
      ...text,
      description: 'For example `rerun of 02:00 by ben succeeded at 07:12`, in the time zone of the job.',
    },
  }),
  description:
    'The latest run that has repeated this one, for example as part of a rerun or a backfill. Omitted if there is none.',
};

/** Describes a run that has repeated another one, in the format of the API. Undefined if there is none. */
export function shownRepetition(sources: TriggerSources, repetition: StoredRun | null) {
  const last = repetition?.allAttempts.at(-1);
  if (repetition === null || last === undefined) return undefined;
  const { job, scheduledAtMs: dueMs, result, runStamp } = repetition;
  const times = new LocalTimes(zoneOfJob(sources.rules, sources.state.job(job)), dueMs);
  return {
    run: runId(runStamp),
    trigger: triggerOf(sources, last),
    started_by: starterOf(last),
    state: result ?? ('running' as const),
    execution: attemptIdOf(last.stamp, last.node),
    at: timeOf(endOrStartOf(repetition)),
    text: describeRepetition(repetition, (atMs) => times.at(atMs)),
  };
}

/**
 * Returns a function that describes the latest run that has repeated the job's run for a due time. With `after`, it must
 * have started after that run.
 */
export function repetitionsOf(sources: TriggerSources, job: JobName) {
  const runsSince = laterRunsOf(sources, job);
  return (dueMs: WallMs, after: Stamp | null) => {
    const key = after === null ? keyOfRunsSince(job, dueMs) : keyOfRun(job, after);
    return shownRepetition(sources, findRepetition(runsSince(key), dueMs, after));
  };
}

const onlyWithJob = 'Only if the request contains `job`.';

/** Properties of an entry for one or more runs that did not start. */
export const noteRepetitions = {
  repeated_by: optional({
    ...repeatedBy,
    description: `The latest run that has repeated one of these runs. ${onlyWithJob}`,
  }),
  repeated_runs: optional({
    ...count,
    description: `Number of these runs whose latest repetition has succeeded. ${onlyWithJob}`,
  }),
};

/** Returns a function that describes how the runs of a note were repeated, in the format of `noteRepetitions`. */
export function noteRepetitionsOf(sources: TriggerSources, job: JobName) {
  const runsSince = laterRunsOf(sources, job);
  return ({ fromMs, toMs, count: runs }: RunNote) => {
    const latest = new Map<WallMs, StoredRun>();
    let last: StoredRun | null = null;
    for (const run of runsSince(keyOfRunsSince(job, fromMs))) {
      const dueMs = [run.scheduledAtMs, run.purpose?.forMs].find(
        (atMs) => atMs !== undefined && fromMs <= atMs && atMs <= toMs && findRepetition([run], atMs, null) !== null,
      );
      if (dueMs === undefined) continue;
      latest.set(dueMs, run);
      last = run;
    }
    if (last === null) return {};
    const succeeded = [...latest.values()].filter(({ result }) => result === 'succeeded').length;
    return { repeated_by: shownRepetition(sources, last), repeated_runs: Math.min(runs, succeeded) };
  };
}

/** Returns a function that returns at least the job's runs from a key on. It reads each run only once. */
function laterRunsOf(sources: TriggerSources, job: JobName) {
  // A repetition begins after its original, so a page of the latest runs doesn't need the earlier ones.
  let runs: readonly StoredRun[] = [];
  let firstKey: string | undefined;
  return (key: string): readonly StoredRun[] => {
    if (firstKey === undefined || key < firstKey) {
      runs = sources.state.runsFrom(job, key, firstKey).concat(runs);
      firstKey = key;
    }
    return runs;
  };
}
