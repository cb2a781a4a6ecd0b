import { Fifo } from '../../../src/common/fifo.ts';
import { type JobName, type MonoMs, monoMs, type NodeName } from '../../../src/common/units.ts';
import { jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import type { OpenExecution } from './types.ts';

export const limits = {
  /**
   * Maximum number of outbound agents to which starts are on their way. With a round trip of 200 ms, a server reaches
   * 640 agents in a second, which is more than one core can serve.
   */
  startingAgents: 128,
  /** If none of them responds for this long, they may all be down, and the next ones get their turn. */
  silentAgentsMs: 2_000,
} as const;

/**
 * Sends the starts of a large run only as fast as agents acknowledge them. Starts, pings and leases of all outbound agents
 * take the same way, so a busy server that sent thousands of starts at once would answer pings too late, and lose its
 * agents. Jobs take turns, so that a small job doesn't wait for a large one.
 */
export class StartWindow {
  /** The agents to which starts are on their way, in the order in which these were sent. */
  readonly #underWay = new Set<NodeName>();
  /** The starts for one agent leave together, so that they keep their order. */
  readonly #held = new Map<NodeName, OpenExecution[]>();
  /** The agents for which each job has held starts. The first job has the next turn. */
  readonly #turns = new Map<JobName, Fifo<NodeName>>();
  #movedAtMs = monoMs(0);

  /** Returns true if the start may be sent now. Otherwise, `takeDue` returns it later. */
  admit(nowMs: MonoMs, execution: OpenExecution): boolean {
    const { node, job } = execution.start;
    if (this.#underWay.has(node)) return true;
    if (this.#held.size === 0 && this.#hasRoom) {
      this.#enter(nowMs, node);
      return true;
    }
    const held = this.#held.get(node) ?? [];
    held.push(execution);
    this.#held.set(node, held);
    this.#awaitTurn(jobOfInstance(job), node);
    return false;
  }

  /**
   * Called when an agent has responded to a start. The earlier starts have then left the server too, so agents that are
   * down or slow hold up nobody.
   */
  responded(node: NodeName): void {
    if (!this.#underWay.has(node)) return;
    for (const earlier of this.#underWay) {
      this.#underWay.delete(earlier);
      if (earlier === node) return;
    }
  }

  /** Returns the held executions whose turn has come. */
  takeDue(nowMs: MonoMs): readonly OpenExecution[] {
    if (nowMs >= this.#movedAtMs + limits.silentAgentsMs) this.#underWay.clear();
    const due: OpenExecution[] = [];
    while (this.#hasRoom) {
      const node = this.#takeTurn();
      if (node === undefined) break;
      // The agent may already have had its turn for another job.
      const held = this.#held.get(node);
      if (held === undefined) continue;
      this.#held.delete(node);
      this.#enter(nowMs, node);
      due.push(...held);
    }
    return due;
  }

  nextDeadline(): MonoMs | null {
    return this.#held.size === 0 ? null : monoMs(this.#movedAtMs + limits.silentAgentsMs);
  }

  clear(): void {
    this.#underWay.clear();
    this.#held.clear();
    this.#turns.clear();
  }

  get #hasRoom(): boolean {
    return this.#underWay.size < limits.startingAgents;
  }

  #enter(nowMs: MonoMs, node: NodeName): void {
    this.#underWay.add(node);
    this.#movedAtMs = nowMs;
  }

  #awaitTurn(job: JobName, node: NodeName): void {
    const agents = this.#turns.get(job) ?? new Fifo();
    agents.push(node);
    this.#turns.set(job, agents);
  }

  #takeTurn(): NodeName | undefined {
    const [first] = this.#turns;
    if (first === undefined) return undefined;
    const [job, agents] = first;
    const node = agents.shift();
    this.#turns.delete(job);
    if (agents.size > 0) this.#turns.set(job, agents);
    return node;
  }
}
