import { type JobName, type WallMs, wallMs, wallMsOfInstant } from '../../../src/common/units.ts';
import type { ImportItem } from '../../../src/state/backups/command-fields.ts';
import type { RestoreGap } from '../../../src/state/backups/records.ts';
import type { PreviousPausedJob } from '../../../src/state/conversion/previous-records.ts';
import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import { selectsJob } from '../../../src/state/jobs/job-selector.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { SchedulePause } from '../../../src/state/pauses/records.ts';
import { forDueTime } from '../../../src/state/runs/launch/purposes.ts';
import { limits } from '../../../src/state/runs/not-done/not-done-ledger.ts';
import type { BackedUpWork } from '../../../src/state/runs/not-done/saved-records.ts';
import { because } from '../../../src/state/runs/reasons/reasons.ts';
import type { WorkRef } from '../../../src/state/runs/records.ts';
import { periodOf } from '../../../src/state/runs/timing/period.ts';

type Rules = Pick<JobRules, 'dueTimes'>;

/** Finds the work that may have run between a backup and its restore. Only jobs that the restore creates have any. */
export class RestoreGaps {
  /** Number of runs that are listed because they may have run, without those of blocked children. */
  runs = 0;
  readonly #gaps = new Map<JobName, { readonly open: WorkRef[]; readonly due: RestoreGap['due'] }>();
  readonly #kept = new Set<JobName>();
  readonly #afterPauses: BackedUpWork[] = [];

  /** `pauses`: those in the backup. */
  addJob(rules: Rules, job: JobRecord, pauses: readonly SchedulePause[], nowMs: WallMs): void {
    const own = pauses.filter(({ selector }) => selectsJob(selector, job));
    const due = dueTimesSince(rules, job, skippedUntil(job, own, nowMs), nowMs);
    this.#gaps.set(job.name, { open: [], due });
    // A pause that goes on records these times itself.
    if (own.every(({ untilMs }) => untilMs <= nowMs)) this.runs += due?.count ?? 0;
  }

  /** Called for a run that was waiting for a pause which has ended since the backup. */
  addRunAfterPause(job: JobName, paused: PreviousPausedJob, nowMs: WallMs): void {
    const { dueMs, input, purpose = forDueTime(dueMs) } = paused;
    const follows = paused.follows?.map(({ job, runStamp, status }) => ({ job, runStamp, status }));
    const work = { job, purpose, atMs: dueMs, recordedMs: nowMs, ...(input && { input }), ...(follows && { follows }) };
    const run = { ...work, state: 'lost', reason: because('open_in_backup') } as const;
    this.#afterPauses.push({ job, isFirst: false, runs: [run], cycles: [] });
  }

  /** Called for a job that this cluster already has. Its own list remains as it is. */
  keepJob(name: JobName): void {
    this.#kept.add(name);
  }

  isKept(name: JobName): boolean {
    return this.#kept.has(name);
  }

  /** Returns the item that restores work, or null if its job keeps its own list. */
  isNew(job: JobName): boolean {
    return this.#gaps.has(job) && !this.#kept.has(job);
  }

  addWork(work: BackedUpWork): ImportItem | null {
    const { job, runs, isFirst } = work;
    if (this.#kept.has(job)) return null;
    // A large backup arrives in several requests. If an earlier one had the job, it may not be new, so nothing is replaced.
    const isNew = this.#gaps.has(job);
    const gap = this.#gaps.get(job) ?? { open: [], due: null };
    const open = runs.filter(({ reason }) => reason?.code === 'open_in_backup');
    gap.open.push(...open.map(({ purpose: { forMs, id } }) => ({ forMs, id })));
    this.#gaps.set(job, gap);
    this.runs += open.length;
    return { type: 'work', ...work, isFirst: isFirst && isNew };
  }

  *items(): Generator<ImportItem> {
    yield* this.#afterPauses.flatMap((work) => this.addWork(work) ?? []);
    for (const [job, { open, due }] of this.#gaps)
      if (open.length > 0 || due !== null) yield { type: 'gap', job, open, due };
  }
}

/** Returns until when a user has chosen that the job doesn't run. Nobody owes these due times. */
function skippedUntil(job: JobRecord, pauses: readonly SchedulePause[], nowMs: WallMs): number {
  const haveSkipped = pauses.every(({ onResume, untilMs }) => onResume === 'skip' && untilMs <= nowMs);
  const endsMs = haveSkipped ? pauses.map(({ untilMs }) => untilMs - 1) : [];
  return Math.max(job.skipsNext ? wallMsOfInstant(job.next) : 0, ...endsMs);
}

function dueTimesSince(rules: Rules, job: JobRecord, skippedMs: number, nowMs: WallMs): RestoreGap['due'] {
  if (job.disabled || job.perNode === true || job.parentJob !== '' || job.schedule === '') return null;
  const period = periodOf(job);
  const afterMs = wallMs(
    Math.max(job.highWaterMs, job.effectiveFromMs, job.movedUntilMs, skippedMs, period.firstMs - 1),
  );
  const untilMs = Math.min(nowMs, period.lastMs);
  const first = readTimes(rules, job, afterMs, untilMs);
  const [fromMs] = first.times;
  const lastMs = first.times.at(-1);
  if (fromMs === undefined || lastMs === undefined) return null;
  const gapsMs = first.times.slice(1).map((atMs, at) => atMs - (first.times[at] ?? atMs));
  if (first.nextMs === 0 || first.nextMs > untilMs)
    return { fromMs, toMs: lastMs, count: first.times.length, gapsMs, nextMs: first.nextMs };
  // There are more than can be listed, so their number is estimated from the first ones.
  const stepMs = (lastMs - fromMs) / gapsMs.length;
  const last = readTimes(
    rules,
    job,
    wallMs(Math.max(lastMs, untilMs - (stepMs * limits.notDoneDueTimes) / 2)),
    untilMs,
  );
  const toMs = last.times.at(-1) ?? first.nextMs;
  return { fromMs, toMs: wallMs(toMs), count: Math.round((toMs - fromMs) / stepMs) + 1, nextMs: last.nextMs };
}

/** Returns as many due times as can be listed, and the one after them. That is 0 if there is none. */
function readTimes(rules: Rules, job: JobRecord, afterMs: WallMs, untilMs: number) {
  const times: WallMs[] = [];
  for (const atMs of rules.dueTimes(job, job.anchorMs, afterMs)) {
    if (atMs > untilMs || times.length === limits.notDoneDueTimes) return { times, nextMs: atMs };
    times.push(atMs);
  }
  return { times, nextMs: 0 };
}
