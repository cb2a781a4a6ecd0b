import { wallMs } from '../../../src/common/units.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { backupBytes, restoreBytes } from '../../support/state/backups.ts';
import { StateHarness } from '../../support/state/state-harness.ts';
import type { Contradiction } from './history.ts';

/** An attempt that was running during the backup is restored as lost. */
const describe = ({ stamp, node, state }: AttemptRecord): string =>
  `${stamp} on ${node}: ${state.result === 'running' ? 'lost' : firstResultOf({ state })}`;

const isSubset = (some: readonly string[], all: readonly string[]): boolean => some.every((one) => all.includes(one));

/** Whatever has happened, a new cluster accepts the backup, and gets the attempts and the status of each job. */
export function checkBackup(original: StateReader, atMs: number): readonly Contradiction[] {
  const copy = new StateHarness();
  copy.nowMs = wallMs(atMs);
  restoreBytes(copy, backupBytes({ reader: original, nowMs: copy.nowMs }), (command) => copy.apply(command));
  const found: Contradiction[] = [];
  original.eachJob(({ name, status, openRuns, retention }) => {
    const demand = (isMet: boolean, rule: string, details: string): void => {
      if (!isMet) found.push({ rule, details: `${name}: ${details}` });
    };
    const [before, after] = [original.attemptsOfJob(name), copy.reader.attemptsOfJob(name)];
    const [had, has] = [before.map(describe), after.map(describe)];
    const lists = `${had.join(', ')} became ${has.join(', ')}`;
    const latestRun = before.toSorted((a, b) => Number(a.runStamp - b.runStamp)).at(-1)?.runStamp;
    const ofLatestRun = before.filter(({ runStamp }) => runStamp === latestRun).map(describe);
    // A restore deletes the attempts that the retention of the job doesn't keep.
    const kept = Math.min(had.length, retention?.count ?? runLimits.attemptsPerJob);
    demand(isSubset(has, had) && has.length >= kept, 'a restore keeps executions', lists);
    demand(isSubset(ofLatestRun, has), 'a restore keeps the latest run', lists);
    const restored = copy.job(name).status;
    demand(openRuns > 0 || restored === status, 'a restore keeps the status', `${status} became ${restored}`);
  });
  return found;
}
