import {
  earliestOf,
  type JobName,
  type MonoMs,
  monoMs,
  msUntil,
  type Now,
  type Stamp,
  wallMs,
  wallMsOf,
} from '../../../src/common/units.ts';
import type { Chooser } from '../../../src/state/nodes/targets.ts';
import type { FinishedWork } from '../../../src/state/runs/attempts/node-messages.ts';
import { type HostHold, RefusalCounter } from '../../../src/state/runs/calls/refusing-hosts.ts';
import { planKeyOf } from '../../../src/state/runs/launch/purposes.ts';
import { keyOfRun } from '../../../src/state/runs/records.ts';
import { lateLaunches } from '../../../src/state/schedules/catchup.ts';
import type { PendingProposals } from './batching.ts';
import type { Effect, OpenAttempt, StoredRuns, WaitingWorkInput } from './types.ts';

export const limits = {
  /** Longest time for which the calls for a host wait at once. */
  holdMs: 300_000,
  /** During a hold, one call in this time tries whether the host only refuses some jobs. */
  probeIntervalMs: 10_000,
} as const;

/**
 * If a probe has just shown that the host accepts some jobs, the next hold is probed after this time. A customer with many
 * jobs would otherwise delay the others again and again. An earlier probe could still be handed back by its node.
 */
const EARLY_PROBE_MS = 1_500;

interface Hold {
  readonly untilMs: MonoMs;
  probeAtMs: MonoMs;
  /** The jobs whose planned runs were refused. Null if the host refuses everybody. */
  onlyJobs: Set<JobName> | null;
  readonly refusedJobs: Set<JobName>;
  readonly probes: Set<Stamp>;
}

/** A host whose waiting work must be looked at now, because a probe is due, or the hold is over. */
export interface DueHost {
  readonly host: string;
  readonly isOver: boolean;
}

/** If a host refuses everybody, its calls stay in the queues for its connections until the time that it has named. */
export class HostHolds {
  readonly #proposals: PendingProposals;
  readonly #chooser: Chooser;
  readonly #stored: StoredRuns;
  readonly #refusals = new RefusalCounter();
  readonly #holds = new Map<string, Hold>();
  /** For holds that a probe has ended: when they would have ended otherwise. */
  readonly #disprovedUntilMs = new Map<string, MonoMs>();

  constructor(proposals: PendingProposals, chooser: Chooser, stored: StoredRuns) {
    this.#proposals = proposals;
    this.#chooser = chooser;
    this.#stored = stored;
  }

  /** Continues the holds of the previous leader. Their records name no jobs, so they apply to all until a probe succeeds. */
  begin(now: Now, recorded: readonly HostHold[]): void {
    this.#holds.clear();
    for (const { host, untilMs } of recorded) {
      const restMs = msUntil(untilMs, now.wallNs);
      if (restMs > 0) this.#hold(now.monoMs, host, restMs, null);
    }
  }

  has(host: string): boolean {
    return this.#holds.has(host);
  }

  callEnded(
    now: Now,
    host: string,
    { job, stamp, runStamp }: OpenAttempt['start'],
    end: FinishedWork,
    out: Effect[],
  ): void {
    const { retryDelayMs, isReturned = false, success } = end;
    const hold = this.#holds.get(host);
    if (retryDelayMs === undefined) {
      this.#refusals.answered(host, job);
      // Other successes belong to calls that the host had accepted before the hold.
      if (success && hold?.probes.has(stamp) === true) this.#disprove(now, host, hold, out);
      return;
    }
    const run = this.#stored.get('runs', keyOfRun(job, runStamp));
    const key = run && planKeyOf(run);
    // A node only returns calls after it has counted enough refusals itself.
    const scopeOfReturn = key === undefined ? 'host' : 'job';
    const scope = isReturned ? scopeOfReturn : this.#refusals.refused(host, { job, key });
    if (hold === undefined && scope !== null) {
      const holdMs = this.#hold(now.monoMs, host, retryDelayMs, new Set());
      this.#record(now, host, holdMs, out);
    }
    const current = this.#holds.get(host);
    if (current === undefined) return;
    if (scope === 'host') current.onlyJobs = null;
    if (scope === 'job') current.onlyJobs?.add(job);
    // Another key of the same job may still be accepted.
    if (!isReturned && key === undefined) current.refusedJobs.add(job);
  }

  /** Yields the hosts that only refuse some jobs, with these jobs. The calls of all others pass the hold. */
  *partialHolds(): Generator<readonly [host: string, heldJobs: ReadonlySet<JobName>]> {
    for (const [host, { onlyJobs }] of this.#holds) if (onlyJobs !== null) yield [host, onlyJobs];
  }

  takeDue(nowMs: MonoMs): readonly DueHost[] {
    const due: DueHost[] = [];
    for (const [host, hold] of this.#holds) {
      const isOver = hold.untilMs <= nowMs;
      if (!isOver && hold.probeAtMs > nowMs) continue;
      due.push({ host, isOver });
      hold.probeAtMs = monoMs(nowMs + limits.probeIntervalMs);
      if (isOver) this.#holds.delete(host);
    }
    return due;
  }

  /** Chooses at random, because the next jobs or keys in the queue often belong to the customer who was just refused. */
  chooseProbe(host: string, byJob: readonly (readonly WaitingWorkInput[])[]): WaitingWorkInput | undefined {
    const hold = this.#holds.get(host);
    const onlyJobs = hold?.onlyJobs ?? null;
    const waiting = byJob.flatMap((ofJob) =>
      onlyJobs === null ? ofJob.slice(0, 1) : ofJob.filter(({ work }) => onlyJobs.has(work.job)),
    );
    const untried = waiting.filter(({ work }) => work.reason !== 'retry' && hold?.refusedJobs.has(work.job) === false);
    const probe = untried.length === 0 ? undefined : untried[this.#chooser.below(untried.length)];
    if (probe !== undefined) hold?.probes.add(probe.work.stamp);
    return probe;
  }

  nextDeadline(): MonoMs | null {
    return earliestOf([...this.#holds.values()].flatMap(({ untilMs, probeAtMs }) => [untilMs, probeAtMs]));
  }

  /** Returns the length of the hold. */
  #hold(nowMs: MonoMs, host: string, wantedMs: number, onlyJobs: Hold['onlyJobs']): number {
    const holdMs = Math.min(wantedMs, limits.holdMs);
    const isDoubted = nowMs < (this.#disprovedUntilMs.get(host) ?? 0);
    const probeAtMs = monoMs(nowMs + (isDoubted ? EARLY_PROBE_MS : limits.probeIntervalMs));
    this.#holds.set(host, {
      untilMs: monoMs(nowMs + holdMs),
      probeAtMs,
      onlyJobs,
      refusedJobs: new Set(),
      probes: new Set(),
    });
    return holdMs;
  }

  #disprove(now: Now, host: string, hold: Hold, out: Effect[]): void {
    for (const [other, untilMs] of this.#disprovedUntilMs)
      if (untilMs < now.monoMs) this.#disprovedUntilMs.delete(other);
    this.#disprovedUntilMs.set(host, hold.untilMs);
    this.#holds.set(host, { ...hold, untilMs: now.monoMs });
    this.#record(now, host, 0, out);
  }

  /** A lost proposal isn't repeated: a new leader that lacks the record begins the hold again after a few refusals. */
  #record(now: Now, host: string, holdMs: number, out: Effect[]): void {
    const nowMs = wallMsOf(now.wallNs);
    this.#proposals.propose({ type: 'holdHost', nowMs, hold: { host, untilMs: wallMs(nowMs + holdMs) } }, out);
  }
}

/**
 * Returns the due times of one job that a hold has made too late. `waiting` is in the order of the due times. The first one
 * is exempt from `catchup`, so that the job runs after the hold, and nothing piles up behind it.
 */
export function missedInHold(now: Now, waiting: readonly WaitingWorkInput[]): readonly WaitingWorkInput[] {
  const following = waiting.filter(({ work }) => work.cause === 'schedule' && work.reason === 'start').slice(1);
  return following.filter(({ work, late = lateLaunches(null) }, at) => {
    const isTooLate = -msUntil(work.scheduledAtMs, now.wallNs) > late.windowMs;
    return isTooLate || at < following.length - late.cap;
  });
}
