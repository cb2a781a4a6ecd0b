import { jobName } from '../../../src/common/units.ts';
import { objectOf, text } from '../../../src/encoding/json-schema.ts';
import { attemptInPath } from '../runs/attempts.ts';
import { describeError } from '../server/errors.ts';
import { refuse } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';

const notStored = describeError(
  'stored_output_not_found',
  404,
  'The whole output is not in S3-compatible storage: see the message.',
);

export const storedOutputRoutes = [
  route('GET /v1/jobs/:job/executions/:execution/stored-output', {
    id: 'getStoredOutput',
    tag: 'executions',
    summary: 'Get a link to the whole output in S3-compatible storage, if the job has the processor `s3`.',
    access: 'viewer of the job',
    answers: {
      200: [
        'The link. It requires no password, and is valid for 15 minutes.',
        objectOf({ url: { ...text, description: 'URL of the output, which is a text file.' } }),
      ],
    },
    errors: ['job_not_found', notStored],
    handle({ path }, { state, findStoredOutput }: Pick<Services, 'state' | 'findStoredOutput'>) {
      const job = state.job(jobName(path.job)) ?? refuse('job_not_found');
      const settings = job.processors?.s3 ?? refuse(notStored, 'The job does not have the processor s3');
      // The storage may have the outputs of attempts that Carillon no longer has. If the job was renamed, its earlier
      // outputs are still stored under the former name.
      const { startedAs = job.name } = attemptInPath(state, path) ?? {};
      return ({ reply }) =>
        findStoredOutput({ settings, job: startedAs, execution: path.execution }, (found) =>
          reply(() => ('problem' in found ? refuse(notStored, found.problem) : found)),
        );
    },
  }),
];
