import type { WallMs } from '../../../common/units.ts';
import { amount, later, listOf, record, type Static, text } from '../../../encoding/shapes.ts';
import { runPurpose, type WorkRef } from '../records.ts';
import { parentResult, parentRun } from './records.ts';

/** With which results of its parents a job has started for a cycle. */
export const chainStep = record({
  purpose: runPurpose,
  startedAtMs: amount<WallMs>(),
  /** `passed`: a copy of what the job has got from this run, because retention may delete it. */
  inputs: listOf(record({ jobId: text(), result: parentResult, passed: later(parentRun) })),
});
export type ChainStep = Static<typeof chainStep>;

export const stepKey = (jobId: string, { forMs, id }: WorkRef): string =>
  `${jobId}\0${String(Math.trunc(forMs)).padStart(16, '0')}${id}`;
