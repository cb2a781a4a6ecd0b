import { type AttemptId, attemptIdOf } from '../../../src/common/units.ts';
import { count, objectOf, optional, text } from '../../../src/encoding/json-schema.ts';
import { isJobOrInstanceName } from '../../../src/state/jobs/definition/job-rules.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { outputLimits } from '../../../src/state/outputs/limits.ts';
import type { KeptOutput, OutputPiece } from '../../../src/state/outputs/whole-outputs.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import type { OutputsKept } from '../protocol.ts';
import { attemptInPath, findAttemptById } from '../runs/attempts.ts';
import type { AnswerStream } from '../server/http.ts';
import { type Done, failure } from '../server/outcomes.ts';
import { refuse } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';

export const limits = {
  /** Maximum number of whole outputs that a server sends concurrently. Each has one piece in memory. */
  outputDownloads: 16,
} as const;

/** Time limits for the node. Somebody waits for the size, but a piece may have to cross a slow line. */
const SIZE_TIMEOUT_MS = 5_000;
const PIECE_TIMEOUT_MS = 60_000;
/** Pieces grow while they arrive within this time, and shrink otherwise, so that they don't delay a lease on a slow line. */
const FAST_PIECE_MS = 500;
const MIN_PIECE_BYTES = 8 << 10;

/** What a node has of an output. */
export type OutputFile = Omit<OutputPiece, 'bytes'>;

/** Asks the node of an attempt for the size of its whole output. */
export function findWholeOutput(
  { requests }: Pick<Services, 'requests'>,
  { stamp, node }: AttemptRecord,
  done: Done<OutputFile>,
): void {
  requests.readOutput({ id: attemptIdOf(stamp, node), offset: 0, maxBytes: 0 }, SIZE_TIMEOUT_MS, (read) => {
    const away = `Only the node ${node} can have the whole output, but it is offline, was removed, or doesn't respond`;
    const gone = `The node ${node} doesn't have the whole output. It may have exceeded --whole-output-mib, --whole-output-days or the free disk space`;
    if (!read.ok) done(failure('output_node_away', away));
    else if (read.value === null) done(failure('whole_output_gone', gone));
    else done({ ok: true, value: read.value });
  });
}

/**
 * Passes a whole output from its node to a client, beginning at the byte `from`. The next piece is only requested when the client has received the
 * previous one. Returns a function that stops this.
 */
export function sendWholeOutput(
  { requests, running, nowMs }: Pick<Services, 'requests' | 'running' | 'nowMs'>,
  { id, from, totalBytes }: { readonly id: AttemptId; readonly from: number; readonly totalBytes: number },
  stream: AnswerStream,
): () => void {
  let isOver = false;
  const stop = (): void => {
    if (!isOver) running.downloads -= 1;
    isOver = true;
  };
  const sendFrom = (offset: number, maxBytes: number): void => {
    if (offset >= totalBytes) {
      stop();
      stream.end();
      return;
    }
    const askedAtMs = nowMs();
    requests.readOutput({ id, offset, maxBytes }, PIECE_TIMEOUT_MS, (read) => {
      if (isOver) return;
      const bytes = read.ok ? read.value?.bytes : undefined;
      if (bytes === undefined || bytes.length === 0 || bytes.length > maxBytes) {
        stop();
        stream.cut();
        return;
      }
      const nextBytes = nextPieceBytes(maxBytes, nowMs() - askedAtMs);
      const next = (): void => sendFrom(offset + bytes.length, nextBytes);
      stream.write(bytes);
      if (stream.isBehind) stream.whenReady(next);
      else next();
    });
  };
  running.downloads += 1;
  sendFrom(from, MIN_PIECE_BYTES);
  return stop;
}

const nextPieceBytes = (bytes: number, tookMs: number): number =>
  tookMs < FAST_PIECE_MS ? Math.min(bytes * 2, outputLimits.outputPieceBytes) : Math.max(bytes / 2, MIN_PIECE_BYTES);

/** Returns the files of a node that no request can reach any more. The state must be up to date. */
export function findUnneededOutputs(state: StateReads, { node, outputs }: OutputsKept): readonly AttemptId[] {
  const isNeeded = ({ id: execution, job }: KeptOutput): boolean => {
    const record = isJobOrInstanceName(job)
      ? attemptInPath(state, { job: currentName(state, job), execution })
      : undefined;
    if (record?.node !== node) return false;
    // The result may still be on its way. If a processor has replaced the output with a note, no bytes count as dropped.
    return record.state.result === 'running' || record.state.result === 'lost' || record.droppedBytes > 0;
  };
  return outputs.slice(0, outputLimits.checkedOutputs).flatMap((output) => (isNeeded(output) ? [] : [output.id]));
}

function describeFile({ node }: AttemptRecord, { totalBytes, isPartial }: OutputFile) {
  if (isPartial !== true) return { bytes: totalBytes };
  const problem = `The output exceeded its share of --whole-output-mib or of the free disk space, so the node ${node} only has the first ${totalBytes.toLocaleString('en')} bytes`;
  return { problem, partial_bytes: totalBytes };
}

export const wholeOutputRoute = route('GET /v1/jobs/:job/executions/:execution/whole-output', {
  id: 'getWholeOutput',
  tag: 'executions',
  summary: 'Check whether `output?full` can return the whole output.',
  access: 'viewer of the job',
  answers: {
    200: [
      'Either `bytes` or `problem`.',
      objectOf({
        bytes: optional({ ...count, description: 'Size of the whole output.' }),
        problem: optional({ ...text, description: 'Why the whole output is not available.' }),
        partial_bytes: optional({
          ...count,
          description: 'If the node only has the beginning: the size of what `output?full` returns.',
        }),
      }),
    ],
  },
  errors: ['job_not_found', 'execution_not_found', 'output_not_stored'],
  handle({ path }, services: Pick<Services, 'state' | 'requests'>) {
    const attempt = findAttemptById(services, path);
    if (attempt.state.result === 'running') refuse('output_not_stored');
    if (attempt.droppedBytes === 0) return { bytes: services.state.output(attempt).length };
    return ({ answer }) =>
      findWholeOutput(services, attempt, (found) =>
        answer(found.ok ? describeFile(attempt, found.value) : { problem: found.failure.message }),
      );
  },
});
