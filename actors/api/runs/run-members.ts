import { wallMsOf, wallNs } from '../../../src/common/units.ts';
import { planKeyOf } from '../../../src/state/runs/launch/purposes.ts';
import { findSleepingRun } from '../../../src/state/runs/planned/find-plan.ts';
import { type AttemptRecord, keyOfRun } from '../../../src/state/runs/records.ts';
import { describeTrigger, runId, starterOf } from '../../../src/state/runs/runs.ts';
import { LocalTimes, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import type { Services } from '../server/services.ts';

/** The data of an attempt, or of a run that has none yet, that shows what started it. */
type Started = Pick<AttemptRecord, 'job' | 'runStamp' | 'scheduledAtMs' | 'cause' | 'startedBy' | 'input'>;

/** What the API needs in order to describe what started a run. */
export type TriggerSources = Pick<Services, 'state' | 'rules'>;

/** Describes what started a run. Times are in the time zone of the job. Empty for scheduled runs. */
export function triggerOf({ state, rules }: TriggerSources, started: Started): string {
  const { job, runStamp, scheduledAtMs, cause, startedBy, input } = started;
  // Only reruns and backfills have a time in this text. So for other runs, the job isn't read.
  const timeOf = (atMs: number): string =>
    new LocalTimes(zoneOfJob(rules, state.job(job)), wallMsOf(wallNs(runStamp))).at(atMs);
  return describeTrigger({ cause, startedBy, scheduledAtMs, input }, timeOf);
}

/** Returns the key of the planned run whose work an attempt does. */
export function plannedKeyOf(
  { state }: Pick<Services, 'state'>,
  { job, runStamp, cause }: Pick<Started, 'job' | 'runStamp' | 'cause'>,
): string | undefined {
  // Most attempts are scheduled, and their runs needn't be read.
  if (cause === 'schedule' || cause === 'parent') return undefined;
  const run = state.get('runs', keyOfRun(job, runStamp)) ?? findSleepingRun(state, runStamp);
  return run && planKeyOf(run);
}

/** The ID of the run of an attempt, and what started it. */
export const runOf = (sources: TriggerSources, attempt: AttemptRecord) => ({
  run: runId(attempt.runStamp),
  trigger: triggerOf(sources, attempt),
  started_by: starterOf(attempt),
  key: plannedKeyOf(sources, attempt),
});
