import { listOf, record, type Static } from '../../encoding/shapes.ts';
import { job, next, wallMs } from '../machine/command-fields.ts';

export const rewindItem = record({ job, next });
export type RewindItem = Static<typeof rewindItem>;
export const rewindFields = record({ nowMs: wallMs, items: listOf(rewindItem) });
export type RewindClock = Static<typeof rewindFields>;

export const correctNextRunsFields = record({ items: listOf(rewindItem) });
export type CorrectNextRuns = Static<typeof correctNextRunsFields>;
