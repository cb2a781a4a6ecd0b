import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { uploadNote } from '../../state/outputs/outputs.ts';
import type { Answer } from '../client/answer-types.ts';
import { type ApiClient, refusalOf } from '../client/api-client.ts';
import { executionPath, idOf } from '../runs/execution-requests.ts';

/** Says where to find more of an output that was too long. Only names the storage if that has confirmed it. */
export async function describeRest(
  client: ApiClient,
  job: string,
  execution: Answer<'GET /v1/jobs/{job}/executions/{execution}'>,
): Promise<string> {
  const longer = textOf(execution, 'longer_output');
  if (longer === '') return 'To keep more of such outputs, use the processor files, or set --output-limit on the nodes';
  if (longer !== uploadNote) return visible(longer);
  const about = 'S3 storage';
  const answer = await client.send({
    method: 'GET',
    path: executionPath(job, idOf(execution), '/stored-output'),
    about,
  });
  return answer.status === 200 ? 'The whole output is in S3 storage' : refusalOf(answer, about).message;
}
