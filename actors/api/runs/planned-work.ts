import { attemptIdOf } from '../../../src/common/units.ts';
import { flag, listOf, named, objectOf, oneOf, optional, text } from '../../../src/encoding/json-schema.ts';
import { isRunKey } from '../../../src/state/runs/launch/run-keys.ts';
import { findNotDone } from '../../../src/state/runs/not-done/not-done-reads.ts';
import { findPlan, waitingAttemptsOfRun } from '../../../src/state/runs/planned/find-plan.ts';
import { holdsPlansOf } from '../../../src/state/runs/planned/plan-holds.ts';
import { hasBegun, workOfPlan } from '../../../src/state/runs/planned/planned-record.ts';
import { openRepetitionOf, phaseOf, withLatestTry } from '../../../src/state/runs/planned/shown-plans.ts';
import { runId } from '../../../src/state/runs/runs.ts';
import { isCancellable, offered, planActions } from '../access/actions.ts';
import { notDoneJson, notDoneSchema } from '../reruns/not-done.ts';
import { refuse } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import { findJobOrInstance, type Services } from '../server/services.ts';
import { heldPlanReason, waitReasonOf } from './wait-reasons.ts';

const plannedWork = named(
  'PlannedRunWork',
  objectOf({
    run: optional({ ...text, description: 'Id of its latest run, which may be a rerun. Omitted if it is not stored.' }),
    execution: optional({ ...text, description: 'Id of the last stored attempt of `run`.' }),
    repeating: { ...flag, description: 'Whether `run` is a rerun that has not ended.' },
    waits: optional({ ...text, description: 'Why the run, or its next attempt, has not started, if that is known.' }),
    not_repeated: optional({
      ...notDoneSchema,
      description: 'Set if its work is not done. It selects exactly this run for a rerun or a dismissal.',
    }),
    actions: { ...listOf(oneOf(planActions)), description: 'What the caller can do with this key.' },
  }),
);

const getPlannedWork = route('GET /v1/jobs/:job/planned-runs/:run/work', {
  id: 'getPlannedRunWork',
  summary: 'Find the latest run and attempt of a planned run, and its entry among the runs that are not done.',
  access: 'viewer of the job',
  answers: { 200: ['What is stored about the work of this key.', plannedWork] },
  errors: ['job_not_found', 'planned_run_not_found'],
  handle({ path, caller }, services: Pick<Services, 'state' | 'rules' | 'nowMs'>) {
    const { state, nowMs } = services;
    const job = findJobOrInstance(services, path.job);
    const planned =
      (isRunKey(path.run) ? findPlan(state, job.name, path.run) : undefined) ?? refuse('planned_run_not_found');
    const listed = findNotDone(state, job, workOfPlan(planned));
    const notDone = listed && notDoneJson(services, caller, listed);
    const ref = { job: job.name, runStamp: withLatestTry(state, planned).runStamp };
    const stored = state.run(ref);
    const last = stored?.allAttempts.at(-1);
    const attempts = stored?.result === null ? waitingAttemptsOfRun(state, ref) : [];
    // `next_attempt_at` already explains a retry that only waits for its time.
    const waiting = attempts.find(({ isHeld, dueAtMs }) => isHeld || dueAtMs <= nowMs());
    const isPlanned = planned.result === null && !hasBegun(planned);
    const isHeld = isPlanned && state.list('schedulePauses').some((pause) => holdsPlansOf(pause, job));
    const repeating = openRepetitionOf(state, planned) !== undefined;
    const phase = phaseOf(state, planned);
    const waits = phase === 'queued' || phase === 'retrying';
    return {
      run: stored && runId(ref.runStamp),
      execution: last && attemptIdOf(last.stamp, last.node),
      repeating,
      waits: isHeld ? heldPlanReason : waiting && waitReasonOf(state, waiting, nowMs()),
      not_repeated: notDone,
      actions: offered(caller, job.name, {
        retry: phase === 'retrying',
        rerun: !repeating && notDone?.actions.includes('rerun') === true,
        dismiss: listed !== undefined && !repeating,
        cancel: isCancellable(phase),
        stop: stored !== undefined && waits,
      }),
    };
  },
});

export const plannedWorkRoutes = [getPlannedWork];
