import type { JournalEntry, JournalWrite } from '../../actors/executor/core/types.ts';
import { attemptIdOf, epoch, jobName, nodeName, stamp, wallNs } from '../../src/common/units.ts';

export const idOf = (number: number) => attemptIdOf(stamp(1_700_000_000_000_000_000n + BigInt(number)), nodeName('n0'));

export const epochWrite = (number: number, bootId = 'boot'): JournalWrite => ({
  type: 'epoch',
  epoch: epoch(number),
  bootId,
  since: epoch(1),
});

export const entryOf = (number: number): JournalEntry => ({
  id: idOf(number),
  job: jobName('job1'),
  executor: 'shell',
  startedAtNs: wallNs(5n),
  process: null,
  end: null,
});

export const begun = (number: number): JournalWrite => ({ type: 'entry', entry: entryOf(number) });
export const forgotten = (number: number): JournalWrite => ({ type: 'forget', id: idOf(number) });
