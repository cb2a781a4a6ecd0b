import { shortGoDuration } from '../../encoding/go-text.ts';
import { countYearly } from '../../schedule/yearly-count.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import { awaitsAll, parentsOf } from '../runs/chains/after.ts';
import { leaderAmong, rhythmsIn } from '../runs/chains/leaders.ts';
import { learnedDueMs, YEAR_MS } from '../runs/chains/learned-offsets.ts';
import type { ParentCycle } from '../runs/records.ts';

/* Releases before 0.11 learn the distances between the parents of a join from its first cycle. The upgrade must not change its pairs. */

/** Stores an offset wherever the closest due time isn't the learned one. */
export function storeLearnedOffsets(ledger: Ledger): void {
  const table = ledger.overlay.table('parentCycles');
  const all: (readonly [string, ParentCycle])[] = [];
  table.visit('', (name, learned) => {
    all.push([name, learned]);
    return true;
  });
  for (const [name, learned] of all) {
    const job = ledger.job(name);
    const offsets = job !== undefined && awaitsAll(job) ? offsetsOf(ledger, job, learned) : [];
    if (job?.after == null || offsets.length === 0) table.delete(name);
    else ledger.putJob({ ...job, after: { ...job.after, offsets: Object.fromEntries(offsets.sort()) } });
  }
}

function offsetsOf(jobs: Ledger, job: JobRecord, learned: ParentCycle): [parent: string, offset: string][] {
  const parents = parentsOf(job);
  const rhythms = parents.map(rhythmsIn(jobs, null));
  const leader = leaderAmong(rhythms) ?? -1;
  const leaderMs = learnedDueMs(jobs, learned, parents[leader] ?? '');
  const counts = rhythms.map((rhythm) => countYearly(rhythm?.root.schedule ?? ''));
  return parents.flatMap((parent, at) => {
    const [dueMs, count = 0] = [learnedDueMs(jobs, learned, parent), counts[at]];
    // A parent that is due at least twice as often has always contributed its closest due time.
    if (dueMs === undefined || leaderMs === undefined || count === 0 || count >= 2 * (counts[leader] ?? 0)) return [];
    const [apartMs, halfGapMs] = [dueMs - leaderMs, YEAR_MS / count / 2];
    // When the clocks change, a distance of 11 or 13 hours can become one of 12.
    const marginMs = halfGapMs >= 12 * 3_600_000 ? 3_600_000 : 0;
    const isClosest = -halfGapMs + marginMs <= apartMs && apartMs < halfGapMs - marginMs;
    return isClosest ? [] : [[parent, shortGoDuration(apartMs)]];
  });
}

/** From now on, the offsets are ordinary keys. */
export function forgetLearnedCycles({ overlay }: Ledger): void {
  const table = overlay.table('parentCycles');
  table.visit('', (name) => {
    table.delete(name);
    return true;
  });
}
