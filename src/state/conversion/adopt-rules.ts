import type { LogIndex } from '../../common/units.ts';
import { count, later, oneOf, record, type Static } from '../../encoding/shapes.ts';
import type { Change } from '../machine/changes.ts';
import { release014Level } from '../machine/command-levels.ts';
import type { Ledger } from '../machine/ledger.ts';
import { reviewCycles } from '../runs/chains/changed-joins.ts';
import { excuseWork } from '../runs/verdict/decisions.ts';
import { untaggedRules } from '../settings/records.ts';
import { recordFormerOperators } from './former-operators.ts';
import { forgetLearnedCycles } from './previous-offsets.ts';
import { upgradePause, upgradeStoredJobs } from './upgrade-jobs.ts';
import { moveToOwnZones, upgradeTimeRules } from './upgrade-times.ts';
import { zonesAtUpgrade } from './zones-at-upgrade.ts';

export const RELEASE_08_LEVEL = 10;
export const RELEASE_011_LEVEL = 13;
const RELEASE_012_LEVEL = 14;
const RELEASE_013_LEVEL = 15;

export const ruleAdoption = record({
  level: count(),
  atUpgrade: later(zonesAtUpgrade),
  /** Only set if the cluster was founded with `one`, which until then only its ID says. */
  untagged: later(oneOf(...untaggedRules)),
});

/** Switches to the rules with this level, and converts what all servers must convert at the same entry of the log. */
export function adoptRules(
  ledger: Ledger,
  { level, atUpgrade, untagged }: Static<typeof ruleAdoption>,
  out: Change[],
  index: LogIndex,
): void {
  const before = ledger.overlay.single('ruleLevel') ?? 0;
  const reaches = (release: number): boolean => before < release && level >= release;
  // Until then, runs have left out long-absent nodes without listing their parts.
  if (reaches(RELEASE_013_LEVEL)) for (const job of ledger.nodeRows.jobs()) excuseWork(ledger, job, ledger.nowMs);
  ledger.adoptRules(level);
  if (reaches(RELEASE_012_LEVEL)) reviewCycles(ledger);
  if (reaches(release014Level)) {
    if (untagged !== undefined) ledger.setInitialUntagged(untagged);
    upgradeTimeRules(ledger, index, out);
    upgradeStoredJobs(ledger, out);
    forgetLearnedCycles(ledger);
    recordFormerOperators(ledger);
    for (const pause of ledger.pauses.all) ledger.pauses.put(upgradePause(pause));
    if (atUpgrade !== undefined) moveToOwnZones(ledger, atUpgrade, index, out);
  }
}
