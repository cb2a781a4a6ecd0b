import { Prng } from '../../../bench/support/prng.ts';
import { commandLevel } from '../../../src/state/machine/command-levels.ts';
import { randomLog } from './random-commands.ts';
import { Replica } from './replica.ts';
import { type JudgedCase, judgeRuns } from './run-judge.ts';
import { checkTimeline } from './timeline-invariant.ts';

const ENTRIES = 300;

/**
 * Judges the runs of a log with many races. Servers apply several entries at once, so the timeline is also checked after
 * batches of random sizes. Returns how often each case has occurred.
 */
export function stormOfResults(seed: number): ReadonlyMap<JudgedCase, number> {
  const entries = randomLog(seed, commandLevel, ENTRIES);
  const cases = judgeRuns(entries);
  const random = new Prng(seed);
  const replica = new Replica();
  for (const entry of entries) {
    replica.apply(entry, true);
    if (random.below(6) === 0) replica.commit();
    if (random.below(40) > 0) continue;
    replica.restart();
    checkTimeline(replica.reader);
  }
  replica.commit();
  checkTimeline(replica.reader);
  return cases;
}
