import { outputLimits } from '../../../src/state/outputs/limits.ts';
import { storedOutput } from '../../../src/state/outputs/outputs.ts';
import { detailsOf } from '../../../src/state/runs/attempts/attempt-result.ts';
import type { FinishedWork } from '../../../src/state/runs/attempts/node-messages.ts';
import type { OutsideProgress } from '../../../src/state/runs/attempts/outside-progress.ts';

export const limits = {
  /** Maximum length of the reason why an attempt outside of the nodes makes no progress. */
  waitingForCharacters: 4_096,
  /** Maximum size of the details of a result, such as its values and its error line. Nodes send far less. */
  resultDetailsBytes: 256 << 10,
} as const;

/** The approximate size of a decoded value when it is encoded again. */
function sizeOf(value: unknown): number {
  if (typeof value === 'string') return 1 + Buffer.byteLength(value);
  if (value instanceof Uint8Array) return value.length;
  if (typeof value !== 'object' || value === null) return 9;
  let bytes = 1;
  for (const [key, part] of Object.entries(value)) bytes += (Array.isArray(value) ? 0 : sizeOf(key)) + sizeOf(part);
  return bytes;
}

export const checkedProgress = (progress: OutsideProgress): OutsideProgress => ({
  ...progress,
  waitingFor: progress.waitingFor.slice(0, limits.waitingForCharacters),
});

/** The leader retains the latest piece of output of each running attempt, so its size must be limited. */
export const checkedChunk = (chunk: Uint8Array): Uint8Array =>
  chunk.length <= outputLimits.liveOutputBytes ? chunk : Uint8Array.from(chunk.subarray(-outputLimits.liveOutputBytes));

/**
 * Cuts a result to the size that a correct node can send. The log would refuse a larger one forever, together with the
 * results of other nodes in its entry.
 */
export function checkedResult(finished: FinishedWork): FinishedWork {
  const hasLongOutput = finished.output.length > outputLimits.outputLimitBytes;
  if (
    !hasLongOutput &&
    finished.compressedBytes === undefined &&
    sizeOf(detailsOf(finished)) <= limits.resultDetailsBytes
  )
    return finished;
  const { id, job, startedAtNs, finishedAtNs, success } = finished;
  const stored = storedOutput(finished, finished.output, outputLimits.outputLimitBytes);
  return { id, job, startedAtNs, finishedAtNs, success, ...stored };
}
