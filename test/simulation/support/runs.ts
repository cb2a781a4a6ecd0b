import type { HttpAnswer } from '../../../actors/api/server/http.ts';
import type { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import { jobName } from '../../../src/common/units.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import type { AttemptRecord, RunNote } from '../../../src/state/runs/records.ts';
import type { Simulation } from '../host/simulation.ts';
import { runByHand } from './jobs.ts';
import { historyOf, workOf } from './launch-invariants.ts';
import type { JobHistory } from './mirror.ts';
import type { OneNode } from './one-node.ts';
import type { HttpEnd } from './simulated-http.ts';
import type { Tally } from './tally.ts';
import { errorOf } from './writes.ts';

/**
 * Maximum number of manual runs in a chaos test, because the history of the jobs must stay below the retention limit.
 */
const MOST_RUNS = 12;
const LONGEST_PATIENCE_MS = 4_000;
const CALM_PAUSE_MS = 300;

/**
 * Planned runs start at least this long after the request. The scheduler checks for new ones every second, so it would
 * start earlier ones late.
 */
const soonestPlanMs = 1_100;
const latestPlanMs = 4_000;

interface Count {
  acknowledged: number;
  /** Number of requests without a response, including those that are still in progress. */
  unanswered: number;
}

const countsByJob = (): ReadonlyMap<string, Count> =>
  new Map(runByHand.map((name) => [name, { acknowledged: 0, unanswered: 0 }]));

/**
 * A client that runs jobs through the API. An acknowledged run must exist, and a run without a response must have
 * happened at most once.
 */
export class Runs {
  readonly #random: Prng;
  readonly #under: OneNode;
  readonly #tally: Tally;
  readonly #after: (delayMs: number, action: () => void) => void;
  readonly #counts = countsByJob();
  /** Runs that are planned for a later time. */
  readonly #planned = countsByJob();
  /**
   * A separate generator, because planned runs were added later: this way, a seed still leads to the same other
   * choices.
   */
  readonly #planRandom: Prng;
  #left = MOST_RUNS;

  constructor(random: Prng, under: OneNode, tally: Tally, after: (delayMs: number, action: () => void) => void) {
    this.#random = random;
    this.#planRandom = random.fork('planned');
    this.#under = under;
    this.#tally = tally;
    this.#after = after;
  }

  /**
   * Requests `count` manual runs, regardless of the limit for the chaos test. Only call this while there are no faults.
   */
  runInCalm(simulation: Simulation, count: number): void {
    this.#left = count;
    while (this.#left > 0) {
      this.run();
      simulation.runFor(CALM_PAUSE_MS);
    }
  }

  run(): void {
    if (this.#left === 0) return;
    this.#left -= 1;
    const waits = this.#random.below(2) === 0;
    // If the client waits, it often chooses the first job, which is short. Long attempts rarely end before the next
    // fault.
    const choice = waits && this.#random.below(2) === 0 ? 0 : this.#random.below(runByHand.length);
    const name = runByHand[choice];
    const count = this.#counts.get(name ?? '');
    assert(name !== undefined && count !== undefined, 'there must be jobs to run');
    if (this.#planRandom.below(3) === 0) this.#plan(name);
    count.unanswered += 1;
    let isOver = false;
    const giveUp = this.#under.http.request('POST', `/v1/jobs/${name}/run${waits ? '?wait' : ''}`, '', (end) => {
      isOver = true;
      this.#ended(count, end, waits);
    });
    if (!waits || this.#random.below(2) === 0) return;
    this.#after(this.#random.below(LONGEST_PATIENCE_MS), () => {
      if (isOver) return;
      this.#tally.count('client disconnected');
      giveUp();
    });
  }

  #plan(name: string): void {
    const count = this.#planned.get(name);
    assert(count !== undefined, 'there must be jobs to run');
    count.unanswered += 1;
    const atMs = this.#under.node.wallNow() + soonestPlanMs + this.#planRandom.below(latestPlanMs - soonestPlanMs);
    const body = JSON.stringify({ at: new Date(atMs).toISOString() });
    this.#under.http.request('POST', `/v1/jobs/${name}/planned-runs`, body, (end) => {
      const isPlanned = end.type === 'answered' && end.answer.status === 201;
      const isRefused = end.type === 'answered' && !isPlanned && errorOf(end.answer).type === 'refused';
      if (isPlanned || isRefused || end.type === 'unreachable') count.unanswered -= 1;
      if (!isPlanned) return;
      count.acknowledged += 1;
      this.#tally.count('run planned for a later time');
    });
  }

  check(reader: StateReader): void {
    const planned = reader.list('runs', '\0plan\0').filter(({ runStamp }) => runStamp === 0n);
    for (const name of this.#counts.keys()) {
      const job = reader.job(jobName(name));
      if (job !== undefined) this.checkJob(historyOf(reader, job), planned.filter((run) => run.job === name).length);
    }
  }

  /**
   * P5: can be called at any time. `planned`: number of runs that are still planned, or could not start. Null if that
   * isn't known.
   */
  checkJob({ job: { name }, executions, notes, work }: JobHistory, planned: number | null = null): void {
    const count = this.#counts.get(name);
    const later = this.#planned.get(name);
    if (count === undefined || later === undefined) return;
    const isRun = ({ cause, attempt }: Pick<AttemptRecord, 'cause' | 'attempt'>): boolean =>
      cause === 'manual' && attempt === 1;
    const manual = executions.filter(isRun).length + work.filter(isRun).length;
    // A waiting run is skipped, with a note, if its job is disabled or its node is missing for too long.
    const isDropped = ({ reason }: RunNote): boolean =>
      (reason.code === 'disabled' || reason.code === 'no_targets') && reason.request === undefined;
    const dropped = notes.filter(isDropped).length;
    const acknowledged = count.acknowledged + (planned === null ? 0 : later.acknowledged - planned);
    const unanswered = count.unanswered + later.unanswered + (planned === null ? later.acknowledged : 0);
    assert(
      manual + dropped >= acknowledged && manual <= acknowledged + unanswered,
      `${name} has ${manual} manual runs: ${acknowledged} acknowledged, ${unanswered} without a response`,
    );
    this.#tally.count('P5: manual runs compared with what was acknowledged', manual);
  }

  /** A client that waits must get the response after the end of its own launch, including its retries. */
  #checkOver({ headers }: HttpAnswer): void {
    const [, launch] = headers.find(([name]) => name === 'Carillon-Launch') ?? [];
    assert(launch !== undefined, 'the response to a manual run must contain its launch');
    const reader = this.#under.read();
    if (reader === null) return;
    const isOwn = ({ runStamp }: Pick<AttemptRecord, 'runStamp'>): boolean => String(runStamp) === launch;
    for (const name of runByHand) {
      const own = reader.attemptsOfJob(jobName(name)).filter(isOwn);
      assert(
        own.every(({ cause }) => cause === 'manual'),
        `the response to a manual run of ${name} contains the launch ${launch}, which is not manual`,
      );
      assert(
        own.every(({ state }) => state.result !== 'running'),
        `the client has waited for the run ${launch} of ${name}, but it is still running`,
      );
      assert(
        !workOf(reader, jobName(name)).some(isOwn),
        `the client has waited for the run ${launch} of ${name}, but it has not started`,
      );
    }
  }

  #ended(count: Count, end: HttpEnd, waited: boolean): void {
    if (end.type === 'answered' && end.answer.status === 200) {
      count.unanswered -= 1;
      count.acknowledged += 1;
      this.#tally.count(waited ? 'manual run finished while its client waited' : 'manual run acknowledged');
      if (waited) this.#checkOver(end.answer);
    } else if (end.type === 'unreachable' || (end.type === 'answered' && errorOf(end.answer).type === 'refused')) {
      count.unanswered -= 1;
    } else {
      this.#tally.count('manual run without a response');
    }
  }
}
