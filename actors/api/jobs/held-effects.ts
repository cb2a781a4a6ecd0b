import { endOfHours } from '../../../src/state/jobs/job-fields.ts';
import { paramsOf } from '../../../src/state/jobs/params.ts';
import type { JobRecord, SubmittedJob } from '../../../src/state/jobs/records.ts';
import { checkWaitingInput } from '../../../src/state/runs/entrance/given-params.ts';
import { reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import { keyOfRun } from '../../../src/state/runs/records.ts';
import { hasExpired } from '../../../src/state/runs/timing/period.ts';
import { readWaitingRuns } from '../../../src/state/runs/turns/waiting-runs.ts';
import { LocalTimes, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import type { Services } from '../server/services.ts';

/* What a change of a job means for its runs that are already waiting or running. */

type Sources = Pick<Services, 'state' | 'rules' | 'nowMs'>;

const runsText = (count: number): string => (count === 1 ? '1 waiting run' : `${count} waiting runs`);

/** `warnings`: about runs that won't start. */
export function describeHeldWork(services: Sources, stored: JobRecord, job: SubmittedJob) {
  const { state, rules, nowMs } = services;
  const held = readWaitingRuns(state, stored);
  const invalid = held.flatMap(({ run }) => {
    const checked = checkWaitingInput(paramsOf(job), run);
    return checked.ok ? [] : reasonText(checked.reason);
  });
  const expired = held.filter(({ work }) => hasExpired(job, work.dueAtMs) && !hasExpired(stored, work.dueAtMs));
  const warnings = [
    job.disabled &&
      !stored.disabled &&
      held.length > 0 &&
      `${runsText(held.length)} won't start, because the job is disabled`,
    invalid.length > 0 && `${runsText(invalid.length)} won't start: ${invalid[0]}`,
    expired.length > 0 && `${runsText(expired.length)} won't start, because the job expires before that`,
  ];
  const times = new LocalTimes(zoneOfJob(rules, job), nowMs(), 'minute');
  const due =
    job.schedule === stored.schedule || job.disabled ? undefined : held.find(({ run }) => run.cause === 'schedule');
  const effects = [
    due !== undefined &&
      `the run that was due at ${times.at(due.run.scheduledAtMs)} is waiting, and still starts. To prevent that: carillon jobs skip ${stored.name}`,
    describeRunningAttempt(services, stored, job),
  ];
  return { warnings: warnings.filter((text) => text !== false), effects: effects.filter((text) => text !== false) };
}

/** Its node has got the time limit with its start. */
function describeRunningAttempt({ state }: Sources, stored: JobRecord, job: SubmittedJob): string | false {
  if (stored.runTimeout !== endOfHours || (job.hours === stored.hours && job.runTimeout === endOfHours)) return false;
  const [attempt] = state.openAttempts(stored.name);
  const closing = attempt && state.get('runs', keyOfRun(attempt.job, attempt.runStamp))?.closing;
  return closing !== undefined && `the attempt that is running is still stopped at ${closing.localTime}`;
}
