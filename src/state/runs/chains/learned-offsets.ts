import type { JobName } from '../../../common/units.ts';
import { wallMsOfInstant } from '../../../common/units.ts';
import { shortGoDuration } from '../../../encoding/go-text.ts';
import { countYearly } from '../../../schedule/yearly-count.ts';
import type { JobDefinition, JobRecord, SubmittedJob } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import type { ParentCycle } from '../records.ts';
import { awaitsAll, childrenOf, lineOf, offsetOf, parentsOf } from './after.ts';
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

/** An offset stays while the distance of its pair differs from it by at most this time. */
const TOLERANCE_MS = 3 * 3_600_000;
const DAY_MS = 86_400_000;

/** Returns the parents whose offsets no longer describe their schedules. `dueMsOf` returns any current due time of a job. */
export function outdatedOffsets<Job extends JobDefinition>(
  jobs: { readonly job: (name: JobName) => Job | undefined },
  join: Job,
  dueMsOf: (root: Job) => number,
): readonly string[] {
  const parents = parentsOf(join);
  const rhythms = parents.map(rhythmsIn(jobs, null));
  const withoutOffset = rhythms.map((rhythm, at) => (offsetOf(join, parents[at] ?? '') === 0 ? rhythm : null));
  const base = rhythms[leaderAmong(withoutOffset) ?? -1];
  return parents.filter((parent, at) => {
    const offsetMs = offsetOf(join, parent);
    const rhythm = rhythms[at];
    if (offsetMs === 0) return false;
    if (!base || !rhythm) return true;
    const errorMs = dueMsOf(rhythm.root) - dueMsOf(base.root) - offsetMs;
    const errorIn = (periodMs: number): number => Math.abs(errorMs - Math.round(errorMs / periodMs) * periodMs);
    const gapMs = YEAR_MS / rhythm.frequency;
    // The two due times may belong to different cycles, and the lengths of months differ by a tenth.
    const hasOtherDay = gapMs > 6 * DAY_MS && errorIn(gapMs) > gapMs / 10;
    return hasOtherDay || errorIn(Math.min(gapMs, DAY_MS)) > TOLERANCE_MS;
  });
}

const nextMsOf = ({ next }: JobRecord): number => wallMsOfInstant(next);

/** Called when a job has got other due times. Removes the offsets of the upgrade that don't fit them. */
export function reviewLearnedOffsets(ledger: Ledger, moved: JobRecord, save: (job: JobRecord) => void): void {
  const table = ledger.overlay.table('parentCycles');
  // The map grows while it is iterated.
  const later = new Map([[moved.name, moved]]);
  for (const job of later.values()) {
    for (const child of childrenOf(ledger, job)) later.set(child.name, child);
    if (job.after?.offsets == null || table.get(job.name) === undefined) continue;
    const outdated = outdatedOffsets(ledger, job, nextMsOf);
    const { offsets, ...after } = job.after;
    const kept = Object.entries(offsets).filter(([parent]) => !outdated.includes(parent));
    if (kept.length === 0) table.delete(job.name);
    if (outdated.length > 0)
      save({ ...job, after: kept.length === 0 ? after : { ...after, offsets: Object.fromEntries(kept) } });
  }
}

/** Returns the offsets that the upgrade has stored for a job, while they fit. */
export function keptOffsets(reads: Jobs & Pick<TableReader, 'get'>, join: JobRecord) {
  const learned = join.after?.offsets == null ? undefined : reads.get('parentCycles', join.name);
  if (learned === undefined) return undefined;
  const isUnchanged = learned.every(({ job }) => learnedDueMs(reads, learned, job) !== undefined);
  const fit = isUnchanged || outdatedOffsets(reads, join, nextMsOf).length === 0;
  return fit ? join.after?.offsets : undefined;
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
