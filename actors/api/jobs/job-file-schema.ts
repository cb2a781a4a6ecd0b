import { jobFileSchemaText } from '../../../src/state/jobs/definition/file-schema.ts';
import { route } from '../server/route.ts';

const getJobFileSchema = route('GET /v1/job-file-schema', {
  id: 'getJobFileSchema',
  summary: 'Get the JSON Schema with which editors complete and check job files.',
  access: 'viewer of their jobs',
  needsCurrentState: false,
  answers: { 200: ['JSON Schema, draft 7.', { type: 'object', additionalProperties: true }] },
  handle:
    ({ call }) =>
    () =>
      call.json(200, jobFileSchemaText()),
});

export const jobFileSchemaRoutes = [getJobFileSchema];
