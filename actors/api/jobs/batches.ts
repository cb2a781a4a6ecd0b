import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { listOf, objectOf, oneOf, optional, text, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { jobLimits } from '../../../src/state/jobs/limits.ts';
import { ERROR_HEADER } from '../server/answers.ts';
import type { Call } from '../server/call.ts';
import { answered } from '../server/documentation.ts';
import { describeError } from '../server/errors.ts';
import type { HttpAnswer } from '../server/http.ts';
import { reject } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';

const LINES_TYPE = 'application/x-ndjson';

const batchedRequest = objectOf({
  method: oneOf(['POST', 'DELETE']),
  path: { ...text, description: 'With the query, such as `/v1/jobs?applied`.' },
  body: optional(text),
});
type Group = readonly ValueOf<typeof batchedRequest>[];

const sendBatch = route('POST /v1/job-batches', {
  id: 'sendJobBatch',
  summary:
    'Save, delete and restore many jobs with one request. Each change is checked and made as if it was sent alone.',
  access: 'operator of their jobs',
  needsLatestState: () => false,
  body: {
    ...objectOf({
      groups: {
        ...listOf(listOf(batchedRequest)),
        description: `Each has at most ${jobLimits.requestsPerGroup} requests, and begins when all requests of the one before have succeeded.`,
      },
    }),
    example: '{"groups":[[{"method":"DELETE","path":"/v1/jobs/backup"}]]}',
  },
  invalid: describeError('job_batch_invalid', 400, 'The batch is invalid: see the message.'),
  responses: answered(
    200,
    'A line for each group that was begun. It is a JSON array with the `status` of each request. After a failure, `text` is the body, `error` the header `Carillon-Error`, and `may_repeat` whether there was a `Retry-After`.',
    { [LINES_TYPE]: { schema: text } },
  ),
  handle({ body: { groups }, call }, { after }: Pick<Services, 'after'>) {
    if (groups.some(({ length }) => length === 0 || length > jobLimits.requestsPerGroup))
      reject('groups', `each group must have 1 to ${jobLimits.requestsPerGroup} requests`);
    if (groups.flat().some(({ method, path }) => !call.canPerform(method, path)))
      reject('groups', 'a batch can only save a job, delete it, or undo one of its changes');
    return () => performGroups(call, groups, after);
  },
});

export const batchRoutes = [sendBatch];

/** A server that has more new requests in one turn refuses further ones, also those of other clients. */
const REQUESTS_PER_TURN = 16;

function performGroups(call: Call, groups: readonly Group[], after: Services['after']): void {
  const stream = call.stream({ status: 200, headers: [['Content-Type', LINES_TYPE]] });
  let hasClient = true;
  call.onAborted(() => {
    hasClient = false;
  });
  const continueSoon = (turn: () => void): void => void after(0, () => hasClient && turn());
  const performFrom = (at: number): void => {
    const group = groups[at];
    if (group === undefined) {
      stream.end();
      return;
    }
    const work = performGroup(call, group, (answers) => {
      stream.write(Buffer.from(`${JSON.stringify(answers.map(outcomeOf))}\n`));
      if (answers.some(({ status }) => status >= 300)) stream.end();
      else continueSoon(() => performFrom(at + 1));
    });
    runInSlices(
      work,
      (_, turn) => continueSoon(turn),
      () => undefined,
    );
  };
  performFrom(0);
}

function* performGroup(call: Call, group: Group, done: (answers: readonly HttpAnswer[]) => void): TimeSliced<void> {
  const answers: HttpAnswer[] = [];
  let open = group.length;
  for (const [at, { method, path, body = '' }] of group.entries()) {
    if (at > 0 && at % REQUESTS_PER_TURN === 0) yield;
    call.perform({ method, target: path, body: Buffer.from(body) }, (answer) => {
      answers[at] = answer;
      open -= 1;
      if (open === 0) done(answers);
    });
  }
}

function outcomeOf({ status, headers, body }: HttpAnswer): object {
  if (status < 300) return { status };
  const values = new Map(headers);
  const error = values.get(ERROR_HEADER) ?? '';
  return { status, text: Buffer.from(body).toString(), error, may_repeat: values.has('Retry-After') };
}
