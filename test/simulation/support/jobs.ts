import { assert } from '../../../src/common/assert.ts';
import type { Instant, WallMs } from '../../../src/common/units.ts';
import { getNextRun } from '../../../src/schedule/schedule.ts';
import { jobLimits } from '../../../src/state/jobs/limits.ts';
import type { AfterRule, RetryPolicy, SubmittedJob } from '../../../src/state/jobs/records.ts';
import { submitted } from '../../support/state/state-harness.ts';
import { schedules } from './one-node.ts';

/** Stores the whole history of a job. */
const keepingAll = (one: SubmittedJob): SubmittedJob => ({
  ...one,
  retention: { count: jobLimits.maxRetentionCount, age: null },
});

/** The pauses before the retries of `patient`. Each pause may be up to a tenth shorter. */
export const patientPausesMs = [700, 2_100, 4_000] as const;

/** The simulation takes place in winter, when this time zone is one hour ahead of UTC. */
export const zoneAheadByAnHour = 'Europe/Madrid';

/** After an outage, this number of missed runs of `capped` is launched. */
export const capOfCapped = 2;
/** `hurried` is not launched any more if it is later than this. */
export const windowMsOfHurried = 5_000;

/** How long the job `slow` runs. */
export const slowRunMs = 24_000;

/** Jobs whose whole history is stored, because they run less often during a test than their retention allows. */
export const lasting: readonly SubmittedJob[] = [
  job('steady', { schedule: '@every 3s' }, { run_ms: '300', output: 'hi' }),
  job('failing', { schedule: '@every 9s', retries: 2 }, { run_ms: '50', fail: 'exit status 1' }),
  job(
    'patient',
    { schedule: '@every 11s', retries: 3, retry: { interval: '700ms', backoff: 3, maxInterval: '4s' } },
    { run_ms: '50', fail: 'exit status 1' },
  ),
  job('alone', { schedule: '*/3 * * * * *', concurrency: 'forbid' }, { run_ms: '5000' }),
  job('slow', { schedule: '@every 10s', concurrency: 'forbid' }, { run_ms: String(slowRunMs) }),
  job('newest', { schedule: '@every 7s', concurrency: 'replace', retries: 1 }, { run_ms: '9000', deaf: 'true' }),
  job('in-line', { schedule: '@every 5s', concurrency: 'queue', queueLimit: 2 }, { run_ms: '7000' }),
  job('few', { schedule: '@every 4s', maxExecutions: 2, retries: 1 }, { run_ms: '7500', polite: 'true' }),
  job('parent', { schedule: '@every 4s' }, { run_ms: '100' }),
  job('child', { schedule: '', parentJob: 'parent' }, { run_ms: '200' }),
  job('lone-child', { schedule: '', parentJob: 'parent', concurrency: 'forbid' }, { run_ms: '5000' }),
  job('recovering', { schedule: '@every 8s', retries: 1 }, { run_ms: '50', fail: 'exit status 1', recovers: 'true' }),
  job('relieved', { schedule: '', parentJob: 'recovering' }, { run_ms: '50' }),
  job('again', { schedule: '@every 17s', onLost: 'rerun' }, { run_ms: '3000' }),
  job('lazy', { schedule: '@every 3s', catchup: { policy: 'skip', window: 'default', cap: 10 } }, { run_ms: '0' }),
  job('loud', { schedule: '@every 5s', processors: { simulated: {} } }, { run_ms: '100', output: 'hi' }),
  job('once', { schedule: '@every 3s', catchup: { policy: 'once', window: '60s', cap: 10 } }, { run_ms: '0' }),
  job(
    'capped',
    { schedule: '@every 3s', catchup: { policy: 'all', window: '60s', cap: capOfCapped } },
    { run_ms: '0' },
  ),
  job(
    'hurried',
    { schedule: '@every 2s', catchup: { policy: 'all', window: `${windowMsOfHurried}ms`, cap: 10 } },
    { run_ms: '0' },
  ),
  job('seasonal', { schedule: '@every 2s', startsAt: afterStart(15), expiresAt: afterStart(45) }, { run_ms: '0' }),
  // One hour later than in UTC. If a node ignored the time zone, this job would not be due.
  job('elsewhere', { schedule: '*/4 * 1 * * *', timezone: zoneAheadByAnHour }, { run_ms: '0' }),
  job('homeless', { schedule: '@every 2s', tags: { role: 'none' } }, { run_ms: '0' }),
  // When `again` ends, `alone` is nearly always running. `lazy` and `once` end at the same moment.
  job('joined', after(['alone', 'again']), { run_ms: '100' }),
  job('both', after(['lazy', 'once']), { run_ms: '0' }),
  job('family', after(['parent', 'child']), { run_ms: '50' }),
  job('mourner', after(['failing', 'recovering'], { when: 'any', on: 'failure' }), { run_ms: '0' }),
].map(keepingAll);

export const exclusiveJobs = lasting.filter(({ concurrency }) => concurrency !== 'allow').map(({ name }) => name);

/**
 * Jobs that only store some of their latest attempts. Some runs overlap, so that more of them end than are stored.
 */
export const retained: readonly SubmittedJob[] = [
  job('brief', { schedule: '@every 1s', retention: { count: 3, age: null } }, { run_ms: '2500', output: 'hi' }),
  job(
    'aging',
    { schedule: '@every 2s', retries: 1, retention: { count: 50, age: '8s' } },
    { run_ms: '50', fail: 'exit status 1' },
  ),
];

/** The same jobs, and one with the default limit. */
export const forgetful: readonly SubmittedJob[] = [
  ...retained,
  job('busy', { schedule: '@every 1s' }, { run_ms: '0' }),
];

/** Jobs that are edited, enabled, disabled, deleted and created again while they run. */
export const changing: readonly SubmittedJob[] = [
  job('edited', { schedule: '@every 4s' }, { run_ms: '100' }),
  job('fickle', { schedule: '*/4 * * * * *' }, { run_ms: '1500' }),
].map(keepingAll);

export const allJobs = [...lasting, ...forgetful, ...changing];

/**
 * Some of these jobs are also run manually. They are never deleted, so that all their runs are still known at the end.
 */
export const runByHand = ['steady', 'alone', 'again', 'few', 'in-line'] as const;

/** Returns the time this many seconds after the start of the simulation. */
function afterStart(seconds: number): Instant {
  return [Date.UTC(2026, 0, 1) / 1000 + seconds, 0];
}

const textOfInstant = (instant: Instant | null): string | null =>
  instant === null ? null : new Date(instant[0] * 1000).toISOString();

function after(jobs: readonly string[], rule: Partial<AfterRule> = {}): Partial<SubmittedJob> {
  const [parentJob = ''] = jobs;
  return { schedule: '', parentJob, after: { jobs, when: 'all', on: 'success', within: '12h', ...rule } };
}

function job(name: string, fields: Partial<SubmittedJob>, executorConfig: Record<string, string>): SubmittedJob {
  return submitted(name, { executor: 'simulated', executorConfig, ...fields });
}

/** Returns the next run of a job, which a command must contain. */
export function plannedOf(wanted: SubmittedJob, nowMs: WallMs): Instant | null {
  if (wanted.schedule === '') return null;
  const compiled = schedules.compile(wanted, wanted.name);
  assert(compiled.ok, 'the schedules of the load are valid');
  return getNextRun(wanted, compiled.schedule, nowMs, nowMs);
}

/** Returns the body of an API request for this job. */
export function bodyOf(wanted: SubmittedJob): string {
  return JSON.stringify({
    name: wanted.name,
    displayname: wanted.displayname,
    schedule: wanted.schedule,
    timezone: wanted.timezone,
    tags: wanted.tags,
    starts_at: textOfInstant(wanted.startsAt),
    expires_at: textOfInstant(wanted.expiresAt),
    disabled: wanted.disabled,
    retries: wanted.retries,
    parent_job: wanted.parentJob,
    ...(wanted.after === null ? {} : { after: wanted.after }),
    concurrency: wanted.concurrency,
    processors: wanted.processors,
    executor: wanted.executor,
    executor_config: wanted.executorConfig,
    ...(wanted.catchup === null ? {} : { catchup: wanted.catchup }),
    ...(wanted.onLost === null ? {} : { on_lost: wanted.onLost }),
    ...(wanted.queueLimit === null ? {} : { queue_limit: wanted.queueLimit }),
    ...(wanted.maxExecutions === null ? {} : { max_executions: wanted.maxExecutions }),
    ...(wanted.retry === null ? {} : { retry: retryBody(wanted.retry) }),
    ...(wanted.retention === null ? {} : { retention: wanted.retention }),
  });
}

const retryBody = ({ interval, backoff, maxInterval }: RetryPolicy): object => ({
  interval,
  backoff,
  max_interval: maxInterval,
});
