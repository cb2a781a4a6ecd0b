import { type JobName, jobName } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { isBelated } from '../launch/purposes.ts';
import { defaultWithin, getParentWaitMs, lineOf, parentsOf, startsChild, waitForPairMs } from './after.ts';
import {
  leaderAmong,
  offsetsFromLeader,
  type Rhythm,
  rhythmsIn,
  storedCalendarDays,
  usualDistanceMs,
} from './leaders.ts';
import { hasDueTime, pairsOf } from './pairs.ts';
import { type Cycle, isDecided, type ParentResult } from './records.ts';

/**
 * - `spare`: results that wait for the leader, or for a manual run, to begin a cycle.
 * - `waiting`: it has begun, and lacks results.
 * - `lapsed`: it was left out by somebody's choice, or because a poll found nothing. A late result can still complete it.
 * - `blocked`: it is listed as not done.
 * - `repeating`: the job has run for it, and waits for earlier steps that are being repeated.
 *
 * A cycle is deleted when the job starts for it.
 */
type CycleState = 'spare' | 'waiting' | 'lapsed' | 'blocked' | 'repeating';

/** What follows from the definitions of a job that waits for all of its parents. Each list has an entry for each parent. */
export class Join {
  readonly ledger: Ledger;
  readonly job: JobRecord;
  readonly names: readonly JobName[];
  /** The parent, followed by its ancestors. */
  readonly lines: readonly (readonly JobRecord[])[];
  readonly rhythms: readonly (Rhythm<JobRecord> | null)[];
  readonly offsetsMs: readonly (number | null)[];
  readonly pairs: ReturnType<typeof pairsOf>;
  readonly withinMs: number;
  readonly hasDefaultWithin: boolean;

  constructor(ledger: Ledger, job: JobRecord) {
    this.ledger = ledger;
    this.job = job;
    this.names = parentsOf(job).map(jobName);
    this.lines = this.names.map((parent) => lineOf(ledger, parent));
    this.rhythms = this.names.map(rhythmsIn(ledger, storedCalendarDays(ledger.runs.reads)));
    this.offsetsMs = offsetsFromLeader(job, this.rhythms);
    const ancestorIds = this.lines.map((line) => new Set(line.map(({ name }) => ledger.idOf(name))));
    this.pairs = pairsOf({ ancestorIds }, this.offsetsMs, leaderAmong(this.rhythms));
    this.withinMs = getParentWaitMs(job.after);
    this.hasDefaultWithin = job.after?.within === defaultWithin;
  }

  get leading(): Rhythm<JobRecord> | undefined {
    return this.rhythms[this.pairs.leader ?? -1] ?? undefined;
  }

  nameOf(parent: number): JobName {
    return this.names[parent] ?? jobName('');
  }

  stateOf({ blocked, repeats, results, isLapsed }: Cycle): CycleState {
    if (blocked !== undefined) return 'blocked';
    if (repeats !== undefined) return 'repeating';
    if (!results.some(this.pairs.beginsCycle)) return 'spare';
    return isLapsed ? 'lapsed' : 'waiting';
  }

  isDisabled(parent: number | undefined): boolean {
    return this.lines[parent ?? -1]?.some(({ disabled }) => disabled) === true;
  }

  isWanted(result: ParentResult | undefined): boolean {
    return result !== undefined && startsChild(this.job, result.outcome);
  }

  /** Whether each parent has a result, and none of them is being repeated. */
  isComplete({ results }: Cycle): boolean {
    return results.length === this.lines.length && results.every(({ isRepeated }) => isRepeated !== true);
  }

  /** Whether one of the parents in this cycle hasn't been due again since. */
  isCurrent({ results }: Pick<Cycle, 'results'>): boolean {
    const dated = results.filter(hasDueTime);
    const latestDueMs = (name = jobName('')) => this.ledger.job(this.ledger.currentName(name))?.highWaterMs ?? 0;
    return dated.length === 0 || dated.some(({ purpose }) => purpose.forMs >= latestDueMs(purpose.origin));
  }

  /** Returns when a parent should be due for a cycle. Undefined unless the leader has begun it. */
  idealDueMs({ results }: Cycle, parent: number): number | undefined {
    const leading = results.find(this.pairs.leads);
    const offsetMs = parent === this.pairs.leader ? 0 : (this.offsetsMs[parent] ?? 0);
    return leading && leading.purpose.forMs + offsetMs;
  }

  /** Whether a due time of a parent is as close to a cycle as it is without a weekend or a calendar between them. */
  isUsualPair(cycle: Cycle, parent: number, dueMs: number): boolean {
    const idealMs = this.idealDueMs(cycle, parent);
    const root = this.rhythms[parent]?.root;
    return idealMs !== undefined && root !== undefined && Math.abs(dueMs - idealMs) <= usualDistanceMs(root);
  }

  /** Returns how long the results of a cycle wait for each other. */
  withinMsOf(cycle: Cycle): number {
    if (!this.hasDefaultWithin) return this.withinMs;
    const usual = cycle.results.filter(
      (one) => this.pairs.isDated(one) && this.isUsualPair(cycle, one.parent, one.purpose.forMs),
    );
    return waitForPairMs(
      this.job.after,
      usual.map(({ purpose }) => purpose.forMs),
    );
  }

  /** Whether time matters for a cycle. */
  canExpire(cycle: Cycle): boolean {
    return !isDecided(cycle) && !cycle.isUsed && !cycle.isLapsed && !this.isComplete(cycle);
  }

  /** Returns when the time of a cycle is up. Infinity if it only has results of reruns, which have no time limit. */
  expiryMsOf(cycle: Cycle): number {
    if (!this.canExpire(cycle)) return Number.POSITIVE_INFINITY;
    const timely = cycle.results.filter(({ purpose }) => !isBelated(purpose));
    const wanted = timely.filter((one) => this.isWanted(one));
    // A due time belongs to a cycle even if its run has failed.
    const expiring = wanted.length === 0 ? timely.filter(this.pairs.isDated) : wanted;
    return Math.ceil(Math.min(...expiring.map(({ endedAtMs }) => endedAtMs)) + this.withinMsOf(cycle));
  }
}
