import { joinTail } from '../../../src/common/tail-buffer.ts';
import { type Now, nodeOf, type WallMs, type WallNs, wallMs, wallMsOf } from '../../../src/common/units.ts';
import type { AttemptStart } from '../../../src/state/machine/changes.ts';
import type { Chooser } from '../../../src/state/nodes/targets.ts';
import { endingAfterProcessors } from '../../../src/state/outputs/explain-ending.ts';
import { outputLimits } from '../../../src/state/outputs/limits.ts';
import {
  closingLine,
  encodeText,
  getRetainedBytes,
  stopLine,
  storedOutput,
} from '../../../src/state/outputs/outputs.ts';
import { quotableOutput, relocatePasswords } from '../../../src/state/outputs/printed-passwords.ts';
import { detailsOf } from '../../../src/state/runs/attempts/attempt-result.ts';
import { deadKeeperKey, plainEnding } from '../../../src/state/runs/attempts/endings.ts';
import type { FinishedWork, WrittenOutput } from '../../../src/state/runs/attempts/node-messages.ts';
import type { FinishItem } from '../../../src/state/runs/command-fields.ts';
import { noRetry } from '../../../src/state/runs/launch/launch-rules.ts';
import type { AttemptRecord, StopReason } from '../../../src/state/runs/records.ts';
import { retryAt, retryPauseMs } from '../../../src/state/runs/retries/retry-pauses.ts';
import type { OpenAttempt } from './types.ts';

/** Creates the log item that records how an attempt ended. `output` is what the job's processors returned. */
export function createFinishItem(
  { start }: Pick<OpenAttempt, 'start'>,
  finished: FinishedWork,
  output: Uint8Array,
  now: Now,
  chooser: Chooser,
  storedBytes: number,
): FinishItem {
  const { startedAtNs, finishedAtNs, success, droppedBytes } = finished;
  const isKeptLonger = getRetainedBytes(start.processors, storedBytes) > storedBytes;
  // If a processor has replaced the output, the times at which the original lines were written are not stored.
  const isAsWritten = output === finished.output || Buffer.compare(output, finished.output) === 0;
  const stored = isKeptLonger
    ? storedOutput(finished, output, storedBytes)
    : { output, droppedBytes, droppedLines: finished.droppedLines };
  // Many processors replace the output with a short text, such as the path of a file. Then no bytes are recorded as
  // dropped. If a processor only edits the output, for example to remove passwords, the length hardly changes.
  const isNote = output.length < Math.min(finished.output.length, storedBytes) / 2;
  const outputTimes = isAsWritten ? finished.outputTimes : undefined;
  const droppedLines = isAsWritten ? stored.droppedLines : undefined;
  const printedPasswords = isAsWritten ? finished.printedPasswords : relocatePasswords(finished, output);
  return {
    job: start.job,
    stamp: start.stamp,
    node: nodeOf(start.id),
    startedAtNs,
    finishedAtNs,
    outcome: success ? 'success' : 'failed',
    output: stored.output,
    droppedBytes: isNote ? 0 : stored.droppedBytes,
    ...detailsOf(
      isAsWritten && droppedLines === finished.droppedLines
        ? finished
        : {
            ...finished,
            outputTimes,
            droppedLines,
            printedPasswords,
            ending: isAsWritten
              ? finished.ending
              : endingAfterProcessors(start.job, finished, quotableOutput(output, printedPasswords)),
          },
    ),
    retryAtMs: finished.isFinal === true ? noRetry : nextAttemptAt(start, finished, wallMsOf(now.wallNs), chooser),
  };
}

/** Marks an output that a plugin should have processed. The ending must not quote it either. */
export function withFailedProcessor(item: FinishItem, finished: FinishedWork, failedProcessor: string): FinishItem {
  const ending = endingAfterProcessors(item.job, finished, new Uint8Array(0));
  return { ...item, ...detailsOf({ ending, failedProcessor }) };
}

/**
 * Creates the log item that adds the real end to a lost attempt whose job was deleted, so that nothing stores its
 * output.
 */
export function annotationOf(
  { job, stamp, node }: AttemptRecord,
  { startedAtNs, finishedAtNs, success }: FinishedWork,
  now: Now,
): FinishItem {
  return {
    job,
    stamp,
    node,
    startedAtNs,
    finishedAtNs,
    outcome: success ? 'success' : 'failed',
    output: new Uint8Array(0),
    droppedBytes: 0,
    retryAtMs: wallMsOf(now.wallNs),
  };
}

function nextAttemptAt(
  { attempt, retry }: AttemptStart,
  { startedAtNs, finishedAtNs, success, retryDelayMs = 0 }: FinishedWork,
  nowMs: WallMs,
  chooser: Chooser,
): WallMs {
  const usualMs =
    success || retry === null
      ? retryAt(startedAtNs, finishedAtNs, nowMs, attempt + 1)
      : nowMs + retryPauseMs(retry, attempt, chooser);
  return wallMs(Math.max(usualMs, nowMs + retryDelayMs));
}

/** Creates the log item that records an attempt as lost, because nobody can find out how it ended. */
export function lossOf({ start }: OpenAttempt, startedAtNs: WallNs, why: string, now: Now): FinishItem {
  return {
    job: start.job,
    stamp: start.stamp,
    node: nodeOf(start.id),
    startedAtNs,
    finishedAtNs: now.wallNs,
    outcome: 'lost',
    output: lossText(why, start.stop),
    ending: plainEnding({ code: 'lost', value: `it ${why}` }, `attempt lost: it ${why}`),
    droppedBytes: 0,
    retryAtMs: wallMsOf(now.wallNs),
  };
}

/** Names the cause, so that the attempt isn't filed under the problem of a node that has failed. */
export function withDeadKeeper(loss: FinishItem, node: string): FinishItem {
  const cause = `The keeper process on ${node} died`;
  return loss.ending === undefined ? loss : { ...loss, ending: { ...loss.ending, cause, key: deadKeeperKey(node) } };
}

/** Adds what a lost attempt had written. A job's processors decide what is stored, but they get no lost attempts. */
export function withOutputSoFar(loss: FinishItem, { start }: OpenAttempt, written?: WrittenOutput): FinishItem {
  if (written === undefined || Object.keys(start.processors ?? {}).length > 0) return loss;
  const error = loss.ending?.error ?? '';
  const closing = closingLine(`${error}, so this output is incomplete`, written.output);
  const output = joinTail([written.output, closing], outputLimits.outputBytes);
  const droppedBytes = written.droppedBytes + written.output.length + closing.length - output.length;
  // As for a failure, the reason is the first line, unless the beginning of the output is missing.
  const reason = encodeText(`${error}\n`);
  const hasReason = droppedBytes === 0 && reason.length + output.length <= outputLimits.outputBytes;
  return { ...loss, output: hasReason ? joinTail([reason, output], outputLimits.outputBytes) : output, droppedBytes };
}

function lossText(why: string, stop: StopReason | null): Uint8Array {
  const text = encodeText(`attempt lost: it ${why}`);
  return stop === null ? text : joinTail([text, stopLine(stop, text)], outputLimits.outputBytes);
}
