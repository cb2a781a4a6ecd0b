import { oncePerKey } from '../../../common/caches.ts';
import type { JobName, NodeName, Stamp } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { isFirstAttempt } from '../launch/launch-rules.ts';
import { isEarlierWork, isSameWork, purposeOf, sourceOf } from '../launch/purposes.ts';
import { isOpenRun } from '../planned/planned-record.ts';
import type { Run, RunPurpose, Turn, UnplacedWork } from '../records.ts';
import { hasAnyAttempt } from '../timing/held-work.ts';
import { type Relative, relativesOf } from './chain-reach.ts';

/*
 * The one rule for taking turns. Cycles that Carillon brings together would have been apart, and their steps may share a file
 * or a table. So such a run only begins when the other such cycles of its chain have ended.
 *
 * Nothing waits forever: a run that waits for its turn only holds up later work, and all other runs get on by themselves.
 */

/** A run that wants to begin. */
export interface Candidate {
  readonly job: JobRecord;
  readonly purpose: RunPurpose | null;
  readonly turn: Turn;
  /** `new`: it has no record yet, so it comes after all runs that have one. */
  readonly standing: 'new' | 'open';
  /** Set for the part of one node, which only takes turns with the work on that node. */
  readonly node?: NodeName | undefined;
  /** The steps before it in its rerun that haven't begun: the first work of each job. */
  readonly stepsBefore?: ReadonlyMap<JobName, RunPurpose> | undefined;
}

type Dated = Candidate & { readonly purpose: RunPurpose };

/** Planned runs are independent of each other: one customer must not hold up the rest. */
const hasCycle = (purpose: RunPurpose | null | undefined): purpose is RunPurpose =>
  purpose != null && sourceOf(purpose) !== 'plan';

/** Answers for one moment. It reads the waiting work of each job only once, because thousands of parts may ask. */
export class Line {
  readonly #ledger: Ledger;
  readonly #workByRun = oncePerKey((job: JobName) => groupByRun(this.#ledger.workOf(job)));
  readonly #busyNodes = new Map<Stamp, ReadonlySet<NodeName>>();

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  isTurnOf(candidate: Candidate): boolean {
    const { job, purpose, turn } = candidate;
    if (!hasCycle(purpose)) return true;
    const cycles = new Set<string>();
    const hasRoomBeside = ({ forMs, id }: RunPurpose): boolean => {
      cycles.add(`${forMs} ${id}`);
      return cycles.size < turn.cycles;
    };
    for (const relative of relativesOf(this.#ledger, job))
      if (!this.#visitWorkAhead({ ...candidate, purpose }, relative, hasRoomBeside)) return false;
    return true;
  }

  /** Stops and returns false as soon as `visit` does. */
  #visitWorkAhead(candidate: Dated, relative: Relative, visit: (work: RunPurpose) => boolean): boolean {
    const { name, openRuns, oldestOpenRun } = relative.job;
    const isOtherCycle = (work: RunPurpose | null | undefined): work is RunPurpose =>
      hasCycle(work) && !isSameWork(work, candidate.purpose);
    const step = relative.relation === 'same' ? undefined : candidate.stepsBefore?.get(name);
    if (isOtherCycle(step) && isEarlierCycle(step, candidate, relative) && !visit(step)) return false;
    let left = openRuns;
    let goesOn = true;
    const visitRun = (run: Run): boolean => {
      if (!isOpenRun(run)) return true;
      left -= 1;
      const work = run.turn === undefined ? null : purposeOf(run);
      if (isOtherCycle(work) && this.#isAhead(run, work, candidate, relative)) goesOn = visit(work);
      return goesOn && left > 0;
    };
    if (left > 0) this.#ledger.runs.visit(name, visitRun, oldestOpenRun);
    return goesOn;
  }

  #isAhead(run: Run, cycle: RunPurpose, candidate: Dated, relative: Relative): boolean {
    const { node } = candidate;
    const { job, relation } = relative;
    const isEarlier = isEarlierCycle(cycle, candidate, relative);
    if (relation === 'beside' && !isEarlier && !isLaterCycle(cycle, candidate, relative)) return false;
    const waiting = this.#waitingWorkOf(run);
    if (node === undefined ? waiting.length < run.pending : this.#isRunningOn(run, node)) return true;
    // A later cycle is only ahead while it runs, because the join may then be about to read what this job has written for it.
    if (relation === 'beside' && !isEarlier) return false;
    const hasBegun = hasAnyAttempt(run);
    // With `latest_only: true`, the latest work goes first, and makes the rest unnecessary.
    const goesFirst = isEarlier && (relation !== 'same' || job.latestOnly !== true);
    const isInTheWay = (work: UnplacedWork): boolean => {
      if (node !== undefined && work.node !== null && work.node !== node) return false;
      if (work.awaits === 'turn') return goesFirst;
      if (work.awaits === 'node') return false;
      if (!isFirstAttempt(work.reason)) return true;
      const awaitsAbsentNode = node === undefined && hasBegun && work.isPart === true && work.waits === null;
      if (awaitsAbsentNode) return job.dependentJobs !== null;
      if (relation !== 'same' || (hasBegun && node === undefined)) return true;
      return goesFirst && work.awaits !== 'pause' && work.dueAtMs <= this.#ledger.nowMs;
    };
    return waiting.some(isInTheWay);
  }

  #waitingWorkOf({ job, runStamp, pending }: Run): readonly UnplacedWork[] {
    const only = pending === 1 ? this.#ledger.work(job, runStamp) : undefined;
    return only === undefined ? (this.#workByRun(job).get(runStamp) ?? []) : [only];
  }

  #isRunningOn(run: Run, node: NodeName): boolean {
    let nodes = this.#busyNodes.get(run.runStamp);
    if (nodes === undefined) {
      const running = this.#ledger.runs.attemptsOfRun(run).filter(({ state }) => state.result === 'running');
      nodes = new Set(running.map((attempt) => attempt.node));
      this.#busyNodes.set(run.runStamp, nodes);
    }
    return nodes.has(node);
  }
}

/** The parents of a join have their own due times. Those of one cycle are closest to each other, unless the join has offsets. */
function isEarlierCycle(work: RunPurpose, { purpose, standing }: Dated, { join }: Relative): boolean {
  if (join === undefined) return standing === 'new' || isEarlierWork(work, purpose);
  const sameCycleMs = join.after?.offsets == null ? (purpose.gapBeforeMs ?? purpose.gapMs) / 2 : 0;
  return work.forMs + sameCycleMs < purpose.forMs;
}

const isLaterCycle = (work: RunPurpose, { purpose }: Dated, { join }: Relative): boolean =>
  join?.after?.offsets == null && work.forMs - purpose.gapMs / 2 > purpose.forMs;

export function groupByRun(all: readonly UnplacedWork[]): ReadonlyMap<Stamp, readonly UnplacedWork[]> {
  const byRun = new Map<Stamp, UnplacedWork[]>();
  for (const work of all) {
    const ofRun = byRun.get(work.runStamp) ?? [];
    byRun.set(work.runStamp, ofRun);
    ofRun.push(work);
  }
  return byRun;
}

/** Returns how an open run with a turn asks for this work. */
export const candidateOf = (job: JobRecord, run: Run, turn: Turn, { isPart, node }: UnplacedWork): Candidate => ({
  job,
  purpose: purposeOf(run),
  turn,
  standing: 'open',
  node: isPart === true ? (node ?? undefined) : undefined,
});
