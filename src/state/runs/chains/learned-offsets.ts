import type { JobName } from '../../../common/units.ts';
import { shortGoDuration } from '../../../encoding/go-text.ts';
import { countYearly } from '../../../schedule/yearly-count.ts';
import type { JobRecord, SubmittedJob } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import type { ParentCycle } from '../records.ts';
import { awaitsAll, lineOf, parentsOf } from './after.ts';
import { leaderAmong, rhythmsIn } from './leaders.ts';

/* Release 0.10 has learned the distances between the parents of a join from its first cycle. The upgrade must not change its pairs. */

type Jobs = { readonly job: (name: JobName) => JobRecord | undefined };

const YEAR_MS = 366 * 86_400_000;

/** Returns when a parent was due in the first cycle. Undefined if its schedule was changed since. */
function learnedDueMs(jobs: Jobs, learned: ParentCycle, parent: string): number | undefined {
  const learnedMs = Math.min(...learned.map(({ dueMs }) => dueMs));
  const isChanged = lineOf(jobs, parent).some(({ anchorMs }) => anchorMs > learnedMs);
  return isChanged ? undefined : learned.find(({ job }) => job === parent)?.dueMs;
}

/** Called when the cluster leaves the rules of a release before 0.11. Stores an offset wherever the closest due time isn't the learned one. */
export function storeLearnedOffsets(ledger: Ledger, save: (job: JobRecord) => void): void {
  const table = ledger.overlay.table('parentCycles');
  const all: (readonly [string, ParentCycle])[] = [];
  table.visit('', (name, learned) => all.push([name, learned]) > 0);
  for (const [name, learned] of all) {
    const job = ledger.job(name);
    const offsets = job !== undefined && awaitsAll(job) ? offsetsOf(ledger, job, learned) : [];
    if (job?.after == null || offsets.length === 0) table.delete(name);
    else save({ ...job, after: { ...job.after, offsets: Object.fromEntries(offsets.sort()) } });
  }
}

function offsetsOf(jobs: Jobs, job: JobRecord, learned: ParentCycle): [parent: string, offset: string][] {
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

/** Returns the offsets that the upgrade has stored for a job, unless the schedule of one of its parents has changed since. */
export function keptOffsets(reads: Jobs & Pick<TableReader, 'get'>, { name, after }: JobRecord) {
  const learned = after?.offsets == null ? undefined : reads.get('parentCycles', name);
  const isValid = learned?.every(({ job }) => learnedDueMs(reads, learned, job) !== undefined) === true;
  return isValid ? after?.offsets : undefined;
}

/** The file of such a job doesn't have the key, and applying it again must not pair other days. */
export function withLearnedOffsets(ledger: Ledger, job: SubmittedJob, stored: JobRecord | undefined): SubmittedJob {
  if (stored?.after?.offsets == null) return job;
  const given = job.after?.offsets ?? undefined;
  const kept = Object.entries(keptOffsets(ledger.reads, stored) ?? {}).filter(([parent]) =>
    job.after?.jobs.includes(parent),
  );
  const offsets = Object.fromEntries(kept);
  if (kept.length > 0 && job.after !== null && given === undefined) return { ...job, after: { ...job.after, offsets } };
  if (JSON.stringify(given) !== JSON.stringify(offsets)) ledger.overlay.table('parentCycles').delete(job.name);
  return job;
}
