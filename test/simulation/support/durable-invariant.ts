import { expect } from 'vitest';
import { decodeHardState, logKeys } from '../../../actors/log/records.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import type { SimulatedDisk } from '../host/store.ts';
import { onlooker } from './one-node.ts';
import type { Tally } from './tally.ts';

/**
 * P5: everything that is visible is also on disk. The flushed part of the log must contain all entries that the state
 * has applied.
 */
export function checkDurable(disk: SimulatedDisk, reader: StateReader, tally: Tally): void {
  const hardState = disk.portFor(onlooker).open('log', 'read').get(logKeys.hardState);
  const flushed = hardState === undefined ? 0 : decodeHardState(hardState).last;
  const shown = reader.appliedIndex();
  if (shown > flushed) expect.fail(`P5: the state shows entry ${shown}, the log on the disk ends at ${flushed}`);
  tally.count('P5: change on disk before it was visible');
}
