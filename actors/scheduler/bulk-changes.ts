import { type Instant, type JobName, jobName, type MonoMs, monoMs, type WallMs } from '../../src/common/units.ts';
import type { ScheduleSpec } from '../../src/schedule/schedule.ts';
import { type BulkChange, needsBulkChange } from '../../src/state/jobs/bulk-changes.ts';
import type { BulkChangeItem } from '../../src/state/jobs/command-fields.ts';
import { bulkEditor, findSecretProblem, type PatchedJob } from '../../src/state/jobs/definition/job-patch.ts';
import { namesIn } from '../../src/state/jobs/definition/job-refusals.ts';
import type { JobRules } from '../../src/state/jobs/definition/job-rules.ts';
import type { DeletedJobRecord } from '../../src/state/jobs/history-records.ts';
import { lastDueMs } from '../../src/state/jobs/instances/instance-reads.ts';
import { definitionChecksum, readVersion } from '../../src/state/jobs/job-changes.ts';
import { hasNewerFeatures } from '../../src/state/jobs/newer-features.ts';
import type { JobDefinition, JobRecord } from '../../src/state/jobs/records.ts';
import { isUpgradingFrom013 } from '../../src/state/machine/command-levels.ts';
import type { MaintenanceCommand } from '../../src/state/machine/commands.ts';
import type { StateReader } from '../../src/state/machine/state-reader.ts';
import { anchorAfterEdit, anchorAfterUndo, anchorOfDeleted } from '../../src/state/schedules/anchors.ts';
import { effectsOfEdit } from '../../src/state/schedules/edit-effects.ts';
import { scheduleLimits } from '../../src/state/schedules/limits.ts';
import { planMove } from '../../src/state/schedules/moves.ts';
import { schedulerLimits } from './core/limits.ts';

/** Interval between two batches, so that they don't delay launches. */
const BATCH_INTERVAL_MS = 50;
/**
 * Maximum number of reads for one batch. If none of the jobs that were read has to be changed, the next jobs are read
 * immediately.
 */
const MAX_READS = 4;
/** New definitions are part of the command. If they have more characters than this, the others are in the next one. */
const MAX_DEFINITION_CHARACTERS = 256 << 10;
/**
 * Maximum number of jobs per batch whose new definition is computed. This takes up to 0.1 ms per job, in which no launches
 * begin.
 */
const MAX_DEFINITIONS = 100;

type Reads = Pick<StateReader, 'list' | 'refresh' | 'job' | 'jobsAfter' | 'jobChanges' | 'scan' | 'get' | 'single'>;

export type TimedJob = ScheduleSpec & Pick<JobRecord, 'name' | 'startsAt' | 'anchorMs'>;

/**
 * The next jobs to change. Once they are changed, all jobs up to the name `handledTo` are done. If `handledTo` is null,
 * the bulk change is complete.
 */
interface Batch<Job = TimedJob> {
  readonly jobs: readonly Job[];
  readonly handledTo: string | null;
}

/** Applies the bulk changes that clients have requested, one batch of jobs after the other. */
export class BulkChanges {
  readonly #reader: Reads;
  readonly #rules: JobRules;
  /**
   * The bulk changes in progress by their ID, each with the job after which the latest proposed batch begins, and when
   * that batch was proposed. Null if no batch was proposed yet.
   */
  readonly #open = new Map<string, { readonly after: string; readonly atMs: MonoMs } | null>();
  #notBeforeMs = monoMs(0);

  constructor(reader: Reads, rules: JobRules) {
    this.#reader = reader;
    this.#rules = rules;
  }

  /** Must be called when a bulk change has begun, and when state changes were missed. */
  read(): void {
    const open = this.#reader.list('bulkChanges').filter(({ isComplete }) => !isComplete);
    for (const { id } of open) if (!this.#open.has(id)) this.#open.set(id, null);
    for (const id of this.#open.keys()) if (!open.some((change) => change.id === id)) this.#open.delete(id);
  }

  /** Returns the commands to propose now. A command can get lost, so it is repeated until it was applied. */
  takeDue(nowMs: WallMs, atMs: MonoMs, findNext: (job: TimedJob) => Instant | null): readonly MaintenanceCommand[] {
    if (this.#open.size === 0 || atMs < this.#notBeforeMs) return [];
    this.#notBeforeMs = monoMs(atMs + BATCH_INTERVAL_MS);
    this.#reader.refresh();
    this.read();
    return this.#reader.list('bulkChanges').flatMap((change) => {
      if (!this.#open.has(change.id)) return [];
      const proposed = this.#open.get(change.id) ?? null;
      if (proposed?.after === change.handledTo && atMs - proposed.atMs < scheduleLimits.dueRetryMs) return [];
      this.#open.set(change.id, { after: change.handledTo, atMs });
      const { items, handledTo } = this.#nextItems(change, nowMs, findNext);
      return [{ type: 'continueBulkChange', id: change.id, after: change.handledTo, handledTo, nowMs, items } as const];
    });
  }

  #nextItems(
    change: BulkChange,
    nowMs: WallMs,
    findNext: (job: TimedJob) => Instant | null,
  ): { readonly items: readonly BulkChangeItem[]; readonly handledTo: string | null } {
    if (change.edit !== undefined) return this.#nextDefinitions(change, nowMs, findNext);
    const { jobs, handledTo } = change.action === 'restore' ? this.#nextDeleted(change, nowMs) : this.#nextJobs(change);
    return { items: jobs.map((job) => ({ job: job.name, next: findNext(job) })), handledTo };
  }

  #nextDefinitions(change: BulkChange, nowMs: WallMs, findNext: (job: TimedJob) => Instant | null) {
    const { jobs, handledTo } = this.#nextJobs(change);
    const edited =
      change.action === 'revert'
        ? (job: JobRecord) => this.#formerVersion(change, job)
        : bulkEditor(change, { rules: this.#rules, nowMs, nodes: null, ...namesIn(this.#reader) });
    const items: BulkChangeItem[] = [];
    let characters = 0;
    for (const [at, job] of jobs.entries()) {
      if (characters > MAX_DEFINITION_CHARACTERS || at === MAX_DEFINITIONS)
        return { items, handledTo: jobs[at - 1]?.name ?? change.handledTo };
      const result = this.#supported(edited(job));
      if (result === null) continue;
      if ('problem' in result) {
        items.push({ job: job.name, next: null, problem: result.problem });
        continue;
      }
      const { job: definition } = result;
      const anchorMs = anchorAfterEdit(this.#reader, job, definition, nowMs);
      const minutes = change.edit?.moves?.find((move) => move.job === job.name)?.minutes;
      const move =
        minutes === undefined || definition.schedule === job.schedule
          ? null
          : planMove(this.#rules, { ...job, highWaterMs: lastDueMs(this.#reader, job) }, minutes, nowMs);
      const timed = { ...definition, anchorMs };
      const next =
        move !== null && move.untilMs > nowMs ? this.#rules.next(timed, anchorMs, move.untilMs) : findNext(timed);
      items.push({
        job: job.name,
        next,
        definition,
        replaces: definitionChecksum(job),
        ...(move === null ? this.#effectsOf(job, timed, nowMs) : { move }),
      });
      characters += JSON.stringify(definition).length;
    }
    return { items, handledTo };
  }

  #effectsOf(
    job: JobRecord,
    edited: JobDefinition & { readonly anchorMs: WallMs },
    nowMs: WallMs,
  ): Pick<BulkChangeItem, 'effects'> {
    const effects = effectsOfEdit(
      this.#reader,
      this.#rules,
      job,
      { job: edited, anchorMs: edited.anchorMs, rules: this.#rules },
      nowMs,
    );
    return effects === null ? {} : { effects };
  }

  /** A command with such a job could not be proposed, so the bulk change would never get to the other jobs. */
  #supported(result: PatchedJob): PatchedJob {
    if (result === null || 'problem' in result || !hasNewerFeatures(result.job)) return result;
    return !isUpgradingFrom013(this.#reader)
      ? result
      : { problem: "some servers run a version that doesn't support its settings yet: upgrade all servers first" };
  }

  /** The settings that the job had before the bulk change that is undone. */
  #formerVersion({ edit }: BulkChange, { name }: JobRecord): PatchedJob {
    const former = this.#reader.jobChanges(name)[0]?.former ?? null;
    if (former === null) return null;
    const job = readVersion(former);
    const problem = findSecretProblem(job, edit?.secrets ?? []);
    return problem === null ? { job } : { problem };
  }

  /** When `takeDue` must be called next. Null if no bulk change is in progress. */
  nextDeadline(): MonoMs | null {
    return this.#open.size === 0 ? null : this.#notBeforeMs;
  }

  #nextJobs(change: BulkChange): Batch<JobRecord> {
    const latestBulkChange = (name: JobName): string => this.#reader.jobChanges(name)[0]?.bulkChange ?? '';
    const isWanted = (job: JobRecord): boolean => needsBulkChange(change, job, latestBulkChange);
    if (change.names.length > 0) {
      const from = change.names.indexOf(jobName(change.handledTo)) + 1;
      const names = change.names.slice(from, from + schedulerLimits.jobsPerSchedulerTurn);
      const jobs = names.map((name) => this.#reader.job(name)).filter((job) => job !== undefined);
      const isLast = from + names.length >= change.names.length;
      return { jobs: jobs.filter(isWanted), handledTo: isLast ? null : (names.at(-1) ?? null) };
    }
    let handledTo = change.handledTo;
    for (let reads = 0; reads < MAX_READS; reads += 1) {
      const read = this.#reader.jobsAfter(handledTo, schedulerLimits.jobsPerSchedulerTurn);
      const jobs = read.filter(isWanted);
      const last = read.at(-1);
      if (last === undefined || read.length < schedulerLimits.jobsPerSchedulerTurn) return { jobs, handledTo: null };
      handledTo = last.name;
      if (jobs.length > 0) return { jobs, handledTo };
    }
    return { jobs: [], handledTo };
  }

  /**
   * Jobs were deleted after their children. They are restored in the opposite order, because a child needs its parents.
   */
  #nextDeleted({ undoes, handledTo }: BulkChange, nowMs: WallMs): Batch {
    const deleted: (readonly [key: string, record: DeletedJobRecord])[] = [];
    this.#reader.scan('deletedJobs', '', (key, record) => {
      if (handledTo !== '' && key >= handledTo) return false;
      if (record.bulkChange === undoes) deleted.push([key, record]);
      return true;
    });
    const next = deleted.slice(-schedulerLimits.jobsPerSchedulerTurn).reverse();
    const jobs = next.map(([, { name, id, former }]) => {
      const job = readVersion(former);
      return { ...job, anchorMs: anchorAfterUndo(this.#reader, job, anchorOfDeleted(this.#reader, name, id), nowMs) };
    });
    return { jobs, handledTo: next.length < deleted.length ? (next.at(-1)?.[0] ?? null) : null };
  }
}
