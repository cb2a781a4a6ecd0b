import type { StringMap } from '../../../src/common/string-map.ts';
import type { JobName } from '../../../src/common/units.ts';
import { count, listOf, objectOf, optional, stringMap, text } from '../../../src/encoding/json-schema.ts';
import { describeParameterProblem, paramsOf, resolveParams } from '../../../src/state/jobs/params.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { followersOfNewRuns } from '../../../src/state/reruns/followers.ts';
import { paramsForStep } from '../../../src/state/runs/entrance/given-params.ts';
import { isTrialRun } from '../../../src/state/runs/runs.ts';
import { mayAccessJob } from '../access/authentication.ts';
import { route } from '../server/route.ts';
import { findJobOrInstance, type Services } from '../server/services.ts';
import { runInput } from './run-input.ts';

function stepJson(job: JobRecord, given: StringMap) {
  const resolved = resolveParams(paramsOf(job), paramsForStep(job, given));
  if (resolved.ok) return { job: job.name, params: resolved.values };
  return { job: job.name, blocked: describeParameterProblem(...resolved.problem) };
}

const planLaterSteps = route('POST /v1/jobs/:job/later-steps', {
  id: 'planLaterSteps',
  summary: 'List the jobs that would follow a successful run with this input. Nothing starts.',
  access: 'viewer of the job',
  body: runInput,
  invalid: 'run_invalid',
  answers: {
    200: [
      'The steps.',
      objectOf({
        steps: listOf(
          objectOf({
            job: text,
            params: optional({ ...stringMap, description: 'What it gets, including its own defaults.' }),
            blocked: optional({ ...text, description: 'Why it would not start. The steps after it are left out.' }),
          }),
        ),
        hidden_steps: { ...count, description: 'Number of further steps, of jobs that you may not see.' },
      }),
    ],
  },
  errors: ['job_not_found'],
  handle({ path, body: { params = {}, command, env }, caller }, services: Pick<Services, 'state'>) {
    const first = findJobOrInstance(services, path.job).name;
    if (isTrialRun({ input: { params, ...(command !== undefined && { command }), ...(env !== undefined && { env }) } }))
      return { steps: [], hidden_steps: 0 };
    // A blocked step is a follower, but has none of its own.
    const readJob = (name: JobName): JobRecord | undefined => {
      const job = services.state.job(name);
      const isBlocked = job !== undefined && name !== first && 'blocked' in stepJson(job, params);
      return isBlocked ? { ...job, dependentJobs: null } : job;
    };
    const followers = [...followersOfNewRuns({ job: readJob }, [first])].flatMap((name) => readJob(name) ?? []);
    const visible = followers.filter(({ name }) => mayAccessJob(caller, name));
    return { steps: visible.map((job) => stepJson(job, params)), hidden_steps: followers.length - visible.length };
  },
});

export const laterStepRoutes = [planLaterSteps];
