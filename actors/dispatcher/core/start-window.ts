import { Fifo } from '../../../src/common/fifo.ts';
import { type JobName, type MonoMs, monoMs, type NodeName } from '../../../src/common/units.ts';
import { jobOfInstance } from '../../../src/state/jobs/instances/names.ts';
import type { OpenAttempt } from './types.ts';

export const limits = {
  /**
   * Maximum number of outbound agents to which starts are on their way. With a round trip of 200 ms, a server reaches
   * 640 agents in a second, which is more than one core can serve.
   */
  startingAgents: 128,
  /** The same while the server is overloaded. */
  fewestStartingAgents: 2,
  /** A response that takes this much longer than the fastest one shows that messages are piling up in the server. */
  queuedResponseMs: 400,
  /** If none of them responds for this long, they may all be down, and the next ones get their turn. */
  silentAgentsMs: 2_000,
  /** With this many running attempts, starts leave in rounds, and each pause is as long as its round. It grows with their number. */
  attemptsForPauses: 1_500,
} as const;

/**
 * Sends the starts of a large run only as fast as agents acknowledge them. Starts, pings and leases of all outbound agents
 * take the same way, so a busy server that sent thousands of starts at once would answer pings too late, and lose its
 * agents. Jobs take turns, so that a small job doesn't wait for a large one.
 *
 * The leases and the results of running attempts arrive whether the server has time or not. So the window shrinks while
 * responses are slow, and with many running attempts, it only uses a part of the time.
 */
export class StartWindow {
  /** The agents to which starts are on their way, and when these were sent, oldest first. */
  readonly #underWay = new Map<NodeName, MonoMs>();
  /** The agents of the latest windows in which nobody has responded in time. */
  readonly #silent = new Set<NodeName>();
  #size: number = limits.startingAgents;
  #fastestResponseMs = Number.POSITIVE_INFINITY;
  /** The starts for one agent leave together, so that they keep their order. */
  readonly #held = new Map<NodeName, OpenAttempt[]>();
  /** The agents for which each job has held starts. The first job has the next turn. */
  readonly #turns = new Map<JobName, Fifo<NodeName>>();
  #movedAtMs = monoMs(0);
  /** The round that is under way. Null if starts flow without rounds, and during a pause. */
  #round: { readonly beganAtMs: MonoMs; readonly lastNode: NodeName } | null = null;
  #pausedUntilMs = monoMs(0);

  /** Returns true if the start may be sent now. Otherwise, `takeDue` returns it later. */
  admit(nowMs: MonoMs, attempt: OpenAttempt): boolean {
    const { node, job } = attempt.start;
    if (this.#underWay.has(node)) return true;
    if (!this.#held.has(node) && !this.#turns.has(jobOfInstance(job)) && this.#hasRoom) {
      this.#enter(nowMs, node);
      return true;
    }
    const held = this.#held.get(node) ?? [];
    held.push(attempt);
    this.#held.set(node, held);
    this.#awaitTurn(jobOfInstance(job), node);
    return false;
  }

  /**
   * Called when an agent has responded to a start. The earlier starts have then left the server too, so agents that are
   * down or slow hold up nobody.
   */
  responded(nowMs: MonoMs, node: NodeName): void {
    const sentAtMs = this.#underWay.get(node);
    if (sentAtMs === undefined) {
      // The agents weren't down, so their silence was overload.
      if (this.#silent.delete(node)) this.#resize(limits.fewestStartingAgents);
      return;
    }
    this.#silent.clear();
    const responseMs = nowMs - sentAtMs;
    this.#fastestResponseMs = Math.min(this.#fastestResponseMs, responseMs);
    const isQueued = responseMs > this.#fastestResponseMs + limits.queuedResponseMs;
    this.#resize(isQueued ? this.#size - 1 : this.#size + 1);
    for (const earlier of this.#underWay.keys()) {
      this.#underWay.delete(earlier);
      if (earlier === node) return;
    }
  }

  /** Returns the held attempts whose turn has come. `openCount` includes the held ones. */
  takeDue(nowMs: MonoMs, openCount: number): readonly OpenAttempt[] {
    if (nowMs >= this.#movedAtMs + limits.silentAgentsMs) this.#passOverSilent();
    const load = (openCount - this.#held.size) / limits.attemptsForPauses;
    if (this.#round !== null && !this.#underWay.has(this.#round.lastNode)) {
      const roundMs = Math.min(nowMs - this.#round.beganAtMs, limits.silentAgentsMs);
      this.#pausedUntilMs = monoMs(nowMs + roundMs * load);
      this.#round = null;
    }
    if (this.#round !== null || nowMs < this.#pausedUntilMs) return [];
    const due: OpenAttempt[] = [];
    while (this.#hasRoom) {
      const node = this.#takeTurn();
      if (node === undefined) break;
      // The agent may already have had its turn for another job.
      const held = this.#held.get(node);
      if (held === undefined) continue;
      this.#held.delete(node);
      this.#enter(nowMs, node);
      due.push(...held);
      if (load >= 1) this.#round = { beganAtMs: nowMs, lastNode: node };
    }
    return due;
  }

  nextDeadline(): MonoMs | null {
    if (this.#held.size === 0) return null;
    const isPausing = this.#round === null && this.#hasRoom;
    return isPausing
      ? this.#pausedUntilMs
      : monoMs(Math.max(this.#movedAtMs + limits.silentAgentsMs, this.#pausedUntilMs));
  }

  clear(): void {
    this.#underWay.clear();
    this.#silent.clear();
    this.#held.clear();
    this.#turns.clear();
    this.#round = null;
    this.#pausedUntilMs = monoMs(0);
    this.#size = limits.startingAgents;
    this.#fastestResponseMs = Number.POSITIVE_INFINITY;
  }

  /** The window grows, so that a small one doesn't take long to get past many agents that are down. */
  #passOverSilent(): void {
    if (this.#underWay.size === 0) return;
    for (const node of this.#underWay.keys()) this.#silent.add(node);
    this.#underWay.clear();
    this.#resize(2 * this.#size);
  }

  #resize(size: number): void {
    this.#size = Math.max(limits.fewestStartingAgents, Math.min(size, limits.startingAgents));
  }

  get #hasRoom(): boolean {
    return this.#underWay.size < this.#size;
  }

  #enter(nowMs: MonoMs, node: NodeName): void {
    this.#underWay.set(node, nowMs);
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
