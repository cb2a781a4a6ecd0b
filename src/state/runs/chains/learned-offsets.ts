import type { JobName } from '../../../common/units.ts';
import { wallMsOfInstant } from '../../../common/units.ts';
import type { JobRecord, SubmittedJob } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import type { ParentCycle } from '../records.ts';
import { childrenOf, lineOf, offsetOf, parentsOf } from './after.ts';
import { leaderAmong, rhythmsIn } from './leaders.ts';

/* Upgrading from 0.13: that release maintains the offsets that an upgrade has stored. The new rules empty `parentCycles`. */

type Jobs = { readonly job: (name: JobName) => JobRecord | undefined };

export const YEAR_MS = 366 * 86_400_000;

/** Returns when a parent was due in the first cycle. Undefined if its schedule was changed since. */
export function learnedDueMs(jobs: Jobs, learned: ParentCycle, parent: string): number | undefined {
  const learnedMs = Math.min(...learned.map(({ dueMs }) => dueMs));
  const isChanged = lineOf(jobs, parent).some(({ anchorMs }) => anchorMs > learnedMs);
  return isChanged ? undefined : learned.find(({ job }) => job === parent)?.dueMs;
}

/** An offset stays while the distance of its pair differs from it by at most this time. */
const TOLERANCE_MS = 3 * 3_600_000;
const DAY_MS = 86_400_000;

/** Returns the parents whose offsets no longer describe their schedules. */
function outdatedOffsets(jobs: Jobs, join: JobRecord): readonly string[] {
  const parents = parentsOf(join);
  const rhythms = parents.map(rhythmsIn(jobs, null));
  const withoutOffset = rhythms.map((rhythm, at) => (offsetOf(join, parents[at] ?? '') === 0 ? rhythm : null));
  const base = rhythms[leaderAmong(withoutOffset) ?? -1];
  return parents.filter((parent, at) => {
    const offsetMs = offsetOf(join, parent);
    const rhythm = rhythms[at];
    if (offsetMs === 0) return false;
    if (!base || !rhythm) return true;
    const errorMs = nextMsOf(rhythm.root) - nextMsOf(base.root) - offsetMs;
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
    const outdated = outdatedOffsets(ledger, job);
    const { offsets, ...after } = job.after;
    const kept = Object.entries(offsets).filter(([parent]) => !outdated.includes(parent));
    if (kept.length === 0) table.delete(job.name);
    if (outdated.length > 0)
      save({ ...job, after: kept.length === 0 ? after : { ...after, offsets: Object.fromEntries(kept) } });
  }
}

/** Returns the offsets that the upgrade has stored for a job, while they fit. */
function keptOffsets(reads: Jobs & Pick<TableReader, 'get'>, join: JobRecord) {
  const learned = join.after?.offsets == null ? undefined : reads.get('parentCycles', join.name);
  if (learned === undefined) return undefined;
  const isUnchanged = learned.every(({ job }) => learnedDueMs(reads, learned, job) !== undefined);
  const fit = isUnchanged || outdatedOffsets(reads, join).length === 0;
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
