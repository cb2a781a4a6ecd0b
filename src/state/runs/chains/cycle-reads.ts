import type { JobName } from '../../../common/units.ts';
import { timeKey } from '../../machine/keys.ts';
import type { TableReader } from '../../machine/overlay.ts';
import type { Cycle } from './records.ts';

export const cycleKey = (job: JobName, ordinal: number): string => `${job}\0${timeKey(ordinal)}`;

/** Returns the incomplete cycles of a job, oldest first. */
export function readCycles(reads: Pick<TableReader, 'scan'>, job: JobName): readonly Cycle[] {
  const cycles: Cycle[] = [];
  reads.scan('cycles', `${job}\0`, (_, cycle) => cycles.push(cycle) > 0);
  return cycles;
}
