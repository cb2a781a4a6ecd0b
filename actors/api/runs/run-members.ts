import { wallMsOf, wallNs } from '../../../src/common/units.ts';
import type { ExecutionRecord } from '../../../src/state/runs/records.ts';
import { describeTrigger, runId, starterOf } from '../../../src/state/runs/runs.ts';
import { LocalTimes, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import type { Services } from '../server/services.ts';

/** The data of an execution, or of a run that has none yet, that shows what started it. */
type Started = Pick<ExecutionRecord, 'job' | 'runStamp' | 'scheduledAtMs' | 'cause' | 'startedBy' | 'input'>;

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

/** The ID of the run of an execution, and what started it. */
export const runOf = (sources: TriggerSources, execution: ExecutionRecord) => ({
  run: runId(execution.runStamp),
  trigger: triggerOf(sources, execution),
  started_by: starterOf(execution),
});
