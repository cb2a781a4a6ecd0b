import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { type JobName, type Stamp, wallMs, wallNsOf } from '../../../src/common/units.ts';
import type { ValueOf } from '../../../src/encoding/json-schema.ts';
import { count, flag, listOf, objectOf, optional, text, time } from '../../../src/encoding/json-schema.ts';
import { hasRoleFor, prefixesFor } from '../../../src/state/access/sessions.ts';
import { withInstances } from '../../../src/state/jobs/instances/instance-reads.ts';
import { everyJob, givenSelector, selectsJob } from '../../../src/state/jobs/job-selector.ts';
import { isUpgradingFrom013 } from '../../../src/state/machine/command-levels.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import type { SchedulePause } from '../../../src/state/pauses/records.ts';
import { usualHold } from '../../../src/state/pauses/records.ts';
import { findRunAfterPause, workAfterPause } from '../../../src/state/pauses/run-after-pause.ts';
import { nextDueMs } from '../../../src/state/pauses/skipped-run.ts';
import { findHeldDueTime } from '../../../src/state/runs/timing/held-work.ts';
import { readLocalTime, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { mayAccessJob } from '../access/authentication.ts';
import { canSelect, limitSelector, maySelect, withVisibleNames } from '../jobs/job-selection.ts';
import { firstDueInstance } from '../jobs/nodes/instance-views.ts';
import { proposeInOrder } from '../reruns/reruns.ts';
import { forecastLimits } from '../schedules/limits.ts';
import { timeOf } from '../server/answers.ts';
import { writeCodes } from '../server/documentation.ts';
import { describeError } from '../server/errors.ts';
import { refuse, reject } from '../server/refusals.ts';
import { propose, replyInSlices, route } from '../server/route.ts';
import { findJobOrInstance, type Services } from '../server/services.ts';
import { holdPlanned, pauseJson, pauseReason, pauseSchema, resumeRule } from './pause-json.ts';
import { countHeldDeliveries, countHeldRuns, countPlannedRuns, findOverlappingPauses } from './paused-jobs.ts';
import { countSelectedJobs } from './selected-jobs.ts';
import { findLastSpreadStart, type OwedJob } from './spread-after-pause.ts';

const pauseInvalid = describeError('pause_invalid', 400, 'The pause is invalid: see the message.');

const noNextRun = describeError('no_next_run', 409, 'The job has no next scheduled run.');

const listSchedulePauses = route('GET /v1/schedule-pauses', {
  id: 'getSchedulePauses',
  summary: 'List schedule pauses.',
  access: 'viewer of their jobs',
  query: { deliveries: { ...flag, description: 'Include `waiting_deliveries`.' } },
  answers: { 200: ['The pauses, oldest first.', listOf(pauseSchema)] },
  handle({ query, caller }, { state, rules, after }: Pick<Services, 'state' | 'rules' | 'after'>) {
    const prefixes = prefixesFor(caller, 'viewer');
    const isVisible = (job: string): boolean => hasRoleFor(caller, 'viewer', job);
    const pauses = state
      .list('schedulePauses')
      .filter(({ selector }) => prefixes.some((prefix) => canSelect(selector, prefix)))
      .toSorted((a, b) => a.fromMs - b.fromMs);
    function* read() {
      const shown = [];
      for (const pause of pauses) {
        const selector = withVisibleNames(pause.selector, isVisible);
        const deliveries = query.deliveries ? yield* countHeldDeliveries(state, pause, isVisible) : undefined;
        const actions = maySelect(caller, 'operator', pause.selector) ? (['resume'] as const) : [];
        shown.push({ ...pauseJson({ ...pause, selector }, rules), waiting_deliveries: deliveries, actions });
      }
      return shown;
    }
    return ({ answer }) => runInSlices(read(), after, answer);
  },
});

const listPausedJobs = route('GET /v1/schedule-pauses/:pause/jobs', {
  id: 'getPausedJobs',
  summary: 'List the jobs that run once when a pause ends, because they were due during the pause.',
  access: 'viewer of their jobs',
  answers: { 200: [`Names of up to ${forecastLimits.listedDueJobs} jobs.`, listOf(text)] },
  errors: ['pause_not_found'],
  handle({ path, caller }, services: Pick<Services, 'state' | 'nowMs' | 'after'>) {
    const pause =
      services.state.list('schedulePauses').find(({ id }) => id === path.pause) ?? refuse('pause_not_found');
    return ({ answer }) =>
      runInSlices(readOwedJobs(services, pause), services.after, (owed) => {
        const theirs = owed.map(({ name }) => name).filter((name) => mayAccessJob(caller, name));
        answer(theirs.slice(0, forecastLimits.listedDueJobs), { total: theirs.length });
      });
  },
});

const getSpread = route('GET /v1/schedule-pauses/:pause/spread', {
  id: 'getPauseSpread',
  summary: 'Show when the last instance with `H` starts if a pause ends now.',
  access: 'viewer of their jobs',
  answers: {
    200: [
      'The time, in the time zone of the cluster.',
      objectOf({ last_start_at: optional({ ...time, description: 'Omitted if no instances are spread.' }) }),
    ],
  },
  errors: ['pause_not_found'],
  handle({ path, caller }, services: Pick<Services, 'state' | 'nowMs' | 'after' | 'rules'>) {
    const pause =
      services.state.list('schedulePauses').find(({ id }) => id === path.pause) ?? refuse('pause_not_found');
    return ({ answer }) =>
      runInSlices(readOwedJobs(services, pause), services.after, (owed) => {
        const theirs = owed.filter(({ name }) => mayAccessJob(caller, name));
        answer({ last_start_at: findLastSpreadStart(services, theirs) });
      });
  },
});

/** Reading this many jobs takes a few milliseconds. */
const JOBS_PER_SLICE = 200;

/** Returns the jobs that will start when the pause ends. Jobs to which another pause applies continue to wait. */
function* readOwedJobs(
  { state, nowMs }: Pick<Services, 'state' | 'nowMs'>,
  pause: SchedulePause,
): TimeSliced<readonly OwedJob[]> {
  const others = state.list('schedulePauses').filter(({ id, isEnded }) => id !== pause.id && !isEnded);
  const owed: OwedJob[] = [];
  for (let after = ''; ; ) {
    const paused = state.pausedJobs(pause.id, after, JOBS_PER_SLICE);
    for (const { job: name, isOwed, dueMs } of paused) {
      const job = isOwed ? state.job(name) : undefined;
      const isFree = job !== undefined && !job.disabled;
      if (isFree && !others.some(({ untilMs, selector }) => untilMs > nowMs() && selectsJob(selector, job)))
        owed.push({ name, dueMs });
    }
    after = paused.at(-1)?.job ?? '';
    if (paused.length < JOBS_PER_SLICE) return owed;
    yield;
  }
}

/**
 * A pause doesn't stop the attempts that nodes have, including the calls that wait there for a connection. Nor does it stop
 * the rest of their runs, such as the further nodes of a rollout.
 */
function countUnstoppable(state: StateReads, { selector }: SchedulePause) {
  let handedOver = 0;
  const begunRuns = new Map<JobName, Set<Stamp>>();
  state.eachOpenAttempt(({ job: name, runStamp }) => {
    const job = state.job(name);
    if (job === undefined || !selectsJob(selector, job)) return true;
    handedOver += 1;
    begunRuns.set(name, (begunRuns.get(name) ?? new Set<Stamp>()).add(runStamp));
    return true;
  });
  const waiting = [...begunRuns].flatMap(([name, runs]) =>
    state.openWork(name).filter(({ runStamp, isHeld }) => runs.has(runStamp) && isHeld !== true),
  );
  return { handed_over: handedOver || undefined, waiting_attempts: waiting.length || undefined };
}

const pauseSchedules = route('POST /v1/schedule-pauses', {
  id: 'pauseSchedules',
  summary: 'Pause the schedules of some or all jobs. Runs that are due after the response do not start.',
  access: 'operator of their jobs',
  body: objectOf({
    selector: optional(givenSelector),
    until: {
      ...text,
      example: '"06:00"',
      description:
        'A time in RFC 3339, a time of day such as `06:00` in the time zone of the cluster, or a duration such as `2h`.',
    },
    reason: optional(pauseReason),
    on_resume: { ...resumeRule, default: 'run-once' },
    hold_planned: optional(holdPlanned),
  }),
  invalid: pauseInvalid,
  answers: { 201: ['The pause.', pauseSchema] },
  errors: ['limit_reached', 'servers_too_old', ...writeCodes],
  handle(
    { body: { selector = everyJob, until, reason = '', on_resume: onResume, hold_planned: holdsPlanned }, caller },
    {
      state,
      nowMs,
      rules,
      uuid,
      writes,
      after,
    }: Pick<Services, 'after' | 'state' | 'nowMs' | 'rules' | 'uuid' | 'writes'>,
  ) {
    const fromMs = nowMs();
    const untilMs =
      readLocalTime(until, zoneOfJob(rules), fromMs, 'next') ??
      reject(
        'until',
        'until must be a time such as "2026-12-24T06:00:00Z", a time of day such as "06:00", or a duration such as "2h"',
      );
    if (untilMs <= fromMs) reject('until', 'until must be in the future');
    const id = uuid().slice(0, 8);
    const limited = limitSelector(selector, caller, 'operator');
    const by = caller?.name ?? '';
    const pause: SchedulePause = {
      id,
      selector: limited,
      reason,
      onResume,
      by,
      fromMs,
      untilMs,
      isEnded: false,
      ...(holdsPlanned && { holdsPlanned }),
      ...(holdsPlanned === undefined && !isUpgradingFrom013(state) && usualHold),
    };
    const begin = propose<ValueOf<typeof pauseSchema>>(
      writes,
      { type: 'pauseSchedules', pause },
      () =>
        ({ answer }) => {
          const shown = { ...pauseJson(pause, rules), ...countUnstoppable(state, pause) };
          const others = state.list('schedulePauses').filter((other) => other.id !== id);
          runInSlices(countPlannedRuns(state, pause, others), after, (planned) =>
            runInSlices(countHeldRuns(state, pause, 'requested'), after, (held) =>
              answer({ ...shown, planned_runs: planned || undefined, waiting_runs: held || undefined }),
            ),
          );
        },
    );
    function* check() {
      yield* countSelectedJobs(state, limited, 1);
      return begin;
    }
    return replyInSlices({ after }, check());
  },
});

const COUNTED_JOBS = 10_000;

const planPause = route('POST /v1/schedule-pauses/plan', {
  id: 'planPause',
  summary: 'Count the jobs that a pause would select.',
  access: 'operator of their jobs',
  body: objectOf({ selector: optional(givenSelector) }),
  invalid: pauseInvalid,
  answers: { 200: ['The number.', objectOf({ jobs: count, has_more: flag })] },
  handle({ body: { selector = everyJob }, caller }, services: Pick<Services, 'state' | 'after'>) {
    function* read() {
      const jobs = yield* countSelectedJobs(
        services.state,
        limitSelector(selector, caller, 'operator'),
        COUNTED_JOBS + 1,
      );
      return { jobs: Math.min(jobs, COUNTED_JOBS), has_more: jobs > COUNTED_JOBS };
    }
    return replyInSlices(services, read());
  },
});

const resumeSchedules = route('DELETE /v1/schedule-pauses/:pause', {
  id: 'resumeSchedules',
  summary: 'End a pause early.',
  access: 'operator of their jobs',
  answers: { 200: ['The pause.', pauseSchema] },
  errors: ['pause_not_found', 'not_allowed', 'servers_too_old', ...writeCodes],
  handle(
    { path, caller },
    { nowMs, rules, state, writes, after }: Pick<Services, 'after' | 'nowMs' | 'rules' | 'state' | 'writes'>,
  ) {
    const pause = state.list('schedulePauses').find(({ id }) => id === path.pause) ?? refuse('pause_not_found');
    if (!maySelect(caller, 'operator', pause.selector)) {
      const prefixes = prefixesFor(caller, 'operator').join(' or ');
      const message = `the pause also applies to other jobs, and ${caller?.name} has the role operator only for jobs whose names start with ${prefixes}`;
      refuse('not_allowed', message);
    }
    const untilMs = wallMs(Math.min(pause.untilMs, nowMs()));
    return propose(
      writes,
      { type: 'resumeSchedules', id: pause.id, nowNs: wallNsOf(untilMs), jobs: 0 },
      () =>
        ({ answer }) =>
          runInSlices(findOverlappingPauses(state, pause), after, (ids) =>
            answer({
              ...pauseJson({ ...pause, untilMs, isEnded: true }, rules),
              still_paused_by: ids.length > 0 ? ids : undefined,
            }),
          ),
    );
  },
});

const resumeJob = route('POST /v1/jobs/:job/resume', {
  id: 'resumeJob',
  summary: 'Continue the schedule of a job that was paused because of `pause_after_failures`.',
  access: 'operator of the job',
  answers: { 200: ['The schedule continues.', objectOf({ name: text })] },
  errors: ['job_not_found', 'servers_too_old', ...writeCodes],
  handle({ path }, services: Pick<Services, 'state' | 'writes'>) {
    const { name } = findJobOrInstance(services, path.job);
    return propose(services.writes, { type: 'resumeJob', name }, () => ({ name }));
  },
});

const skipNextRun = route('POST /v1/jobs/:job/skip', {
  id: 'skipNextRun',
  summary: 'Skip the next scheduled run of a job, even if its schedule changes before then.',
  access: 'operator of the job',
  answers: {
    200: [
      'The run that is skipped, according to the current schedule.',
      objectOf({
        name: text,
        at: time,
        was_waiting: optional({
          ...flag,
          description: "Set if the run was already waiting for the job's hours. Skipping it can't be undone.",
        }),
      }),
    ],
  },
  errors: ['job_not_found', noNextRun, 'servers_too_old', ...writeCodes],
  handle({ path }, services: Pick<Services, 'state' | 'writes' | 'rules' | 'nowMs'>) {
    const job = findJobOrInstance(services, path.job);
    const { name } = job;
    const first = firstDueInstance(services, job);
    const held = isUpgradingFrom013(services.state) ? undefined : findHeldDueTime(services.state.openWork(first.name));
    const dueMs = held?.scheduledAtMs ?? nextDueMs(services.rules, first, services.nowMs());
    if (dueMs === null) return refuse(noNextRun);
    const at = timeOf(dueMs);
    return propose(services.writes, { type: 'skipNextRun', name, isSkipped: true }, () => ({
      name,
      at,
      was_waiting: held && true,
    }));
  },
});

const unskipNextRun = route('DELETE /v1/jobs/:job/skip', {
  id: 'unskipNextRun',
  summary: 'Let a skipped run take place after all.',
  access: 'operator of the job',
  answers: { 200: ['The next run is not skipped.', objectOf({ name: text })] },
  errors: ['job_not_found', 'servers_too_old', ...writeCodes],
  handle({ path }, services: Pick<Services, 'state' | 'writes'>) {
    const { name } = findJobOrInstance(services, path.job);
    return propose(services.writes, { type: 'skipNextRun', name, isSkipped: false }, () => ({ name }));
  },
});

const skipRunAfterPause = route('DELETE /v1/jobs/:job/run-after-pause', {
  id: 'skipRunAfterPause',
  summary: 'Skip the run that waits for the end of a pause.',
  access: 'operator of the job',
  answers: {
    200: [
      'When the run was due, and the jobs that it would have started.',
      objectOf({
        name: text,
        at: time,
        cycle_at: { ...time, description: 'When the first job of its chain was due.' },
        dependent_jobs: listOf(text),
      }),
    ],
  },
  errors: ['job_not_found', 'no_run_after_pause', 'servers_too_old', ...writeCodes],
  handle({ path }, services: Pick<Services, 'state' | 'writes' | 'nowMs'>) {
    const { state, writes, nowMs } = services;
    const { name, dependentJobs } = findJobOrInstance(services, path.job);
    const pauses = state.list('schedulePauses');
    const waiting = withInstances(state, name).flatMap((job) => {
      const run = findRunAfterPause(state, pauses, job);
      return run === undefined ? [] : { job, run };
    });
    const commands = waiting.map(({ job, run }) => {
      const { forMs, id } = workAfterPause(run);
      return { type: 'skipRunAfterPause', name: job, forMs, id, nowMs: nowMs() } as const;
    });
    const paused = waiting[0]?.run ?? refuse('no_run_after_pause');
    const { forMs } = workAfterPause(paused);
    const skipped = { name, at: timeOf(paused.dueMs), cycle_at: timeOf(forMs), dependent_jobs: dependentJobs ?? [] };
    return proposeInOrder(writes, commands, () => skipped);
  },
});

export const schedulePauseRoutes = [
  resumeJob,
  skipNextRun,
  unskipNextRun,
  skipRunAfterPause,
  listSchedulePauses,
  listPausedJobs,
  getSpread,
  pauseSchedules,
  planPause,
  resumeSchedules,
];
