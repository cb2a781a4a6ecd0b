import type { AttemptId, JobName } from '../../../src/common/units.ts';
import type { AttemptRequest } from '../../../src/state/jobs/executors.ts';
import { firstResultOf } from '../../../src/state/runs/attempts/attempt-state.ts';
import { exclusiveJobs } from './jobs.ts';
import type { OneNode } from './one-node.ts';
import type { Begun } from './simulated-executor.ts';

/**
 * Checks each start of a process on any node of a cluster at the moment when it begins. The jobs must run on one node
 * at a time, and never manually.
 */
export class FleetStarts {
  readonly wrong: string[] = [];
  readonly #nodes: readonly OneNode[];
  /** Names of the jobs that have a schedule. Two launches of a child job can be due at the same time. */
  readonly #scheduled: ReadonlySet<string>;
  readonly #begun = new Map<string, string>();
  /** Names of jobs by attempt ID. */
  readonly #jobs = new Map<string, string>();
  readonly #exclusive: ReadonlySet<string> = new Set(exclusiveJobs);
  /** Whether a node is paused or has just woken up. Attempts that should have ended may still be running there. */
  readonly #isPaused: (node: OneNode) => boolean;

  constructor(nodes: readonly OneNode[], scheduled: ReadonlySet<string>, isPaused: (node: OneNode) => boolean) {
    this.#isPaused = isPaused;
    this.#nodes = nodes;
    this.#scheduled = scheduled;
    for (const node of nodes) node.machine.onBegin = (request) => this.#began(node, request);
  }

  /** Returns how often the attempt was started on all nodes together. */
  startsOf(executionId: string): number {
    return this.#nodes.reduce((sum, { machine }) => sum + machine.startsOf(executionId), 0);
  }

  begunOf(jobName: string): readonly Begun[] {
    return this.#nodes.flatMap(({ machine }) => machine.begunOf(jobName));
  }

  /** Whether one of these attempts belongs to `slow`, the longest job whose runs must not overlap. */
  runsAlone(attempts: readonly string[]): boolean {
    return attempts.some((id) => this.#jobs.get(id) === 'slow');
  }

  get running(): readonly string[] {
    return this.#nodes.flatMap(({ machine }) => machine.running);
  }

  /** P3: runs that must not overlap don't overlap on different nodes either. */
  #checkAlone(under: OneNode, executionId: string, jobName: string): void {
    if (!this.#exclusive.has(jobName)) return;
    for (const other of this.#nodes) {
      if (other === under || this.#isPaused(other)) continue;
      const beside = other.machine.running.find((id) => this.#jobs.get(id) === jobName);
      if (beside === undefined) continue;
      this.wrong.push(
        `P3: ${executionId} of ${jobName} began on ${under.node.name} while ${beside} ran on ${other.node.name}`,
      );
    }
  }

  /** P2, P4: an attempt is only started once, and not after the servers have recorded its end. */
  #checkOpen({ node }: OneNode, executionId: string, jobName: string): void {
    if (this.startsOf(executionId) > 1) this.wrong.push(`P2: ${executionId} of ${jobName} began again on ${node.name}`);
    const records = this.#nodes.map((other) => other.read()?.attempt(jobName as JobName, executionId as AttemptId));
    const ended = records.find((record) => record !== undefined && record.state.result !== 'running');
    if (ended !== undefined)
      this.wrong.push(
        `P4: ${executionId} of ${jobName} began on ${node.name}, but was already recorded as ${firstResultOf(ended)}`,
      );
  }

  #began(under: OneNode, { executionId, jobName, scheduledAtMs, attempt }: AttemptRequest): void {
    this.#jobs.set(executionId, jobName);
    this.#checkAlone(under, executionId, jobName);
    this.#checkOpen(under, executionId, jobName);
    if (!this.#scheduled.has(jobName)) return;
    const what = `attempt ${attempt} of ${jobName} at ${scheduledAtMs}`;
    const here = `${executionId} on ${under.node.name}`;
    const before = this.#begun.get(what);
    if (before !== undefined) this.wrong.push(`${what} began twice: ${before}, ${here}`);
    this.#begun.set(what, here);
  }
}
