import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { uploadNote } from '../../state/outputs/outputs.ts';
import type { Answer } from '../client/answer-types.ts';
import { type ApiClient, objectIn, refusalOf } from '../client/api-client.ts';
import { attemptPath, idOf } from '../runs/attempt-requests.ts';

/** Says where to find more of an output that was too long. Only names a node or storage that has confirmed it. */
export async function describeRest(
  client: ApiClient,
  job: string,
  attempt: Answer<'GET /v1/jobs/{job}/executions/{execution}'>,
): Promise<string> {
  const id = idOf(attempt);
  const checked = await client.send({ method: 'GET', path: attemptPath(job, id, '/whole-output'), about: 'output' });
  // This is only a hint, so it doesn't fail, for example if the job was deleted.
  const found =
    checked.status === 200 ? objectIn(checked) : { problem: 'To store more, set --output-limit on the nodes' };
  const command = `carillon logs --full ${visible(job)} ${visible(id)}`;
  if (textOf(found, 'problem') === '') return `To get all of it: ${command}`;
  const problem = textOf(found, 'problem') + (found.partial_bytes === undefined ? '' : `. To get them: ${command}`);
  const longer = textOf(attempt, 'longer_output');
  if (longer === '') return visible(problem);
  if (longer !== uploadNote) return visible(longer);
  const about = 'S3 storage';
  const answer = await client.send({
    method: 'GET',
    path: attemptPath(job, id, '/stored-output'),
    about,
  });
  return answer.status === 200 ? 'The whole output is in S3 storage' : refusalOf(answer, about).message;
}
