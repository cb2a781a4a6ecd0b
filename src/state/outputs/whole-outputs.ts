import type { AttemptId, JobName } from '../../common/units.ts';
import { bytes, count, flag, later, struct, text } from '../../encoding/shapes.ts';

/** A part of an output that its node keeps in a file. */
export interface OutputPiece {
  readonly totalBytes: number;
  readonly bytes: Uint8Array;
  /** Set if the file only has the beginning of the output. */
  readonly isPartial?: boolean;
}
export const outputPiece = struct<OutputPiece>({ totalBytes: count(), bytes, isPartial: later(flag) });

/** An output that a node keeps in a file. `job` is the name that the job had when the attempt started. */
export interface KeptOutput {
  readonly id: AttemptId;
  readonly job: JobName;
}
export const keptOutput = struct<KeptOutput>({ id: text(), job: text() });
