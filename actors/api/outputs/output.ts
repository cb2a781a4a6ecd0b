import { type AttemptId, attemptIdOf, type JobName } from '../../../src/common/units.ts';
import { count, flag } from '../../../src/encoding/json-schema.ts';
import { damagedOutput } from '../../../src/state/outputs/compressed-outputs.ts';
import { attemptInPath, findAttemptById } from '../runs/attempts.ts';
import { bytesAnswer, outputHead } from '../server/answers.ts';
import { answered, textContent } from '../server/documentation.ts';
import type { AnswerHead, Header } from '../server/http.ts';
import { refuse } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { OutputFollower, storedOutput } from './followers.ts';
import { outputFor } from './output-reader.ts';
import { findWholeOutput, limits, type OutputFile, sendWholeOutput, wholeOutputRoute } from './whole-outputs.ts';

const partialHead: AnswerHead = { ...outputHead, headers: [...outputHead.headers, ['Carillon-Incomplete', 'true']] };

const getOutput = route('GET /v1/jobs/:job/executions/:execution/output', {
  id: 'getExecutionOutput',
  tag: 'executions',
  summary: 'Get the output of an attempt. With `follow`, new output is streamed while it runs.',
  access: 'viewer of the job',
  // A follower applies scheduled runs with a delay, but the client may already know the attempt from the leader.
  needsLatestState: (_, query, { state, parameters: [job = '', execution = ''] }) =>
    query.isOn('follow') && attemptInPath(state, { job, execution }) === undefined,
  query: {
    follow: { ...flag, description: 'Stream the existing output and then new output, until the attempt ends.' },
    from: {
      ...count,
      default: 0,
      description: 'With `follow`, `times` or `full`: number of bytes to skip at the beginning.',
    },
    full: {
      ...flag,
      description:
        'If only the end is stored, fetch the whole output from its node. If the node only has the beginning, the response has the header `Carillon-Incomplete`. Not with `follow` or `times`.',
    },
    times: {
      ...flag,
      description:
        'Start each line with the time at which it was written: 24 characters and a space, or `-` and spaces if the time is unknown. Times are accurate to the second, and less accurate in long outputs.',
    },
  },
  responses: answered(200, 'The bytes of the output, in their original encoding.', textContent),
  errors: [
    'job_not_found',
    'execution_not_found',
    'output_not_stored',
    'output_damaged',
    'whole_output_gone',
    'output_node_away',
    'query_invalid',
    'overloaded',
  ],
  handle(
    { path, query, caller, call },
    services: Pick<Services, 'state' | 'outputs' | 'whenConsistent' | 'after' | 'requests' | 'running' | 'nowMs'>,
  ) {
    const { state, outputs } = services;
    const { follow: isFollowed = false, times: isTimed = false, full: isFull = false, from } = query;
    if (isFull && (isFollowed || isTimed)) refuse('query_invalid', '`full` cannot be used with `follow` or `times`');
    const attempt = findAttemptById(services, path);
    const { job, stamp, node, droppedBytes } = attempt;
    const isElsewhere = attempt.state.type === 'awaited';
    if (!isFollowed && attempt.state.result === 'running' && (isTimed || isFull || !isElsewhere))
      refuse('output_not_stored');
    const id = attemptIdOf(stamp, node);
    // The servers may know nothing of what a lost attempt has written, although its node has a file.
    if (isFull && (droppedBytes > 0 || attempt.state.result === 'lost')) {
      return ({ whenDone }) => {
        let isAborted = false;
        call.onAborted(() => {
          isAborted = true;
        });
        const send = whenDone(({ totalBytes, isPartial }: OutputFile) => {
          if (services.running.downloads >= limits.outputDownloads)
            refuse('overloaded', 'Too many clients are downloading whole outputs: try again later.');
          const head = isPartial === true ? partialHead : outputHead;
          return () => {
            if (!isAborted) call.onAborted(sendWholeOutput(services, { id, from, totalBytes }, call.stream(head)));
          };
        });
        const sendStored = whenDone((stored: Uint8Array) => {
          if (stored === damagedOutput) refuse('output_damaged');
          return () => call.answer(bytesAnswer(stored.subarray(from)));
        });
        findWholeOutput(services, attempt, (found) =>
          found.ok || droppedBytes > 0 ? send(found) : sendStored({ ok: true, value: state.output(attempt) }),
        );
      };
    }
    const stored = outputFor(state, caller, attempt);
    if (stored === damagedOutput) refuse('output_damaged');
    if (!isFollowed && !isTimed) {
      const { headers, ...answer } = bytesAnswer(isFull ? stored.subarray(from) : stored);
      const dropped: readonly Header[] = droppedBytes === 0 ? [] : [['Carillon-Dropped-Bytes', String(droppedBytes)]];
      return () => call.answer({ ...answer, headers: [...headers, ...dropped] });
    }
    const options = { from, isTimed };
    if (attempt.state.result !== 'running')
      return () =>
        new OutputFollower(call.stream(outputHead), options).ended(() => storedOutput(state, job, id, caller));
    if (outputs.isFull) refuse('overloaded', 'Too many clients are following the output of jobs: try again later.');
    // The attempt may have ended already. This makes a follower apply its result now.
    services.whenConsistent(() => undefined);
    const isInState = isElsewhere || Boolean(state.job(job)?.executorConfig?.result_within);
    return () => {
      call.onAborted(outputs.begin(job, id, { ...options, isInState }, call.stream(outputHead)));
      if (isInState) call.onAborted(followState(services, job, id));
    };
  },
});

const STATE_POLL_MS = 1_000;

/** Passes on the output that pings add to an attempt, until it has ended. Returns a function that stops this. */
function followState(services: Pick<Services, 'state' | 'outputs' | 'after'>, job: JobName, id: AttemptId): () => void {
  const { state, outputs, after } = services;
  let cancel = (): void => undefined;
  const poll = (): void => {
    const attempt = state.attempt(job, id);
    if (attempt?.state.result !== 'running') return;
    outputs.stored(id, attempt.droppedBytes, state.output(attempt));
    cancel = after(STATE_POLL_MS, poll);
  };
  poll();
  return () => cancel();
}

export const outputRoutes = [getOutput, wholeOutputRoute];
