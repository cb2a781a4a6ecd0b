import { type MonoMs, monoMs, type Term } from '../../../src/common/units.ts';
import { isOutbound, mayBeConnected, type NodeRecord, type Nodes } from './nodes.ts';
import type { Effect } from './types.ts';

export const limits = {
  /**
   * If a node refuses a new leader, because it still has another one, the new leader contacts it again at this
   * interval.
   */
  refusedAttachRetryMs: 5_000,
  /** If a node hasn't registered with a new leader, the leader contacts it again at this interval. */
  attachRetryIntervalMs: 250,
  /** If a connected node hasn't registered after this time, the leader logs its name. */
  unreportedNodeWarningDelayMs: 10_000,
  /** Maximum number of unregistered nodes that a new leader contacts again at a time. */
  maxAttachRetriesPerTurn: 128,
  /** Maximum number of idle outbound agents whose report a new leader awaits at a time. */
  maxIdleAttaches: 64,
  /** Like `attachRetryIntervalMs`, for outbound agents. If their connection breaks, they are contacted again anyway. */
  outboundAttachRetryMs: 2_000,
  /**
   * Each round goes through all nodes that haven't reported. Two rounds are this far apart for each full hundred of them,
   * so that the return of a large fleet leaves time for its reports.
   */
  roundMsPerHundredNodes: 1,
} as const;

/** The leader can't connect to an outbound agent, and asks it as soon as it has connected. */
const mayBeAsked = (node: NodeRecord): boolean => node.worker !== null && (node.link === 'up' || !isOutbound(node));

const canWait = (node: NodeRecord): boolean => isOutbound(node) && node.openCount === 0 && !node.isNeeded;

/**
 * Asks nodes to report what they run, and repeats the request, because messages can get lost. Idle outbound agents take
 * turns. Thousands of their reports would otherwise delay those of the nodes for which work waits.
 */
export class ReportRequests {
  readonly #nodes: Nodes;
  #notBeforeMs = monoMs(0);
  #nextTurnMs = Number.POSITIVE_INFINITY;
  #nextRoundMs = monoMs(0);
  /** True if the latest `tick` came too early for a round. */
  #isRoundSkipped = false;
  /** True while agents of another cluster are taken over. All nodes are then asked at short intervals. */
  isTakingOver = false;

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  /** `term` is null while this node does not lead. */
  send(nodes: readonly NodeRecord[], term: Term | null, out: Effect[]): void {
    if (term === null) return;
    for (const node of nodes) {
      node.askedAtMs = null;
      node.isQueued = canWait(node) && !this.isTakingOver;
      if (!node.isQueued) out.push({ type: 'attach', node: node.name, term });
    }
  }

  /** Repeats requests. If many nodes have not reported, those that were asked first are asked again first. */
  tick(nowMs: MonoMs, term: Term, out: Effect[]): void {
    this.#isRoundSkipped = nowMs < this.#nextRoundMs;
    if (this.#isRoundSkipped) return;
    const hundreds = Math.floor(this.#nodes.unreported().length / 100);
    this.#nextRoundMs = monoMs(nowMs + hundreds * limits.roundMsPerHundredNodes);
    const due: NodeRecord[] = [];
    for (const node of this.#nodes.unreported()) {
      this.#logSilent(node, nowMs, out);
      if (node.isQueued || !mayBeAsked(node)) continue;
      node.askedAtMs ??= nowMs;
      if (this.#againMs(node) <= nowMs) due.push(node);
    }
    if (due.length === 0 || nowMs < this.#notBeforeMs) return;
    this.#notBeforeMs = monoMs(nowMs + limits.attachRetryIntervalMs);
    due.sort((a, b) => (a.askedAtMs ?? 0) - (b.askedAtMs ?? 0));
    const next = due.slice(0, limits.maxAttachRetriesPerTurn);
    this.send(next, term, out);
    for (const node of next) node.askedAtMs = nowMs;
  }

  /** Asks the queued agents whose turn has come, and those for which work waits by now. */
  askQueued(nowMs: MonoMs, term: Term, out: Effect[]): void {
    if (this.#isRoundSkipped) return;
    const connected = this.#nodes.unreported().filter((node) => node.link === 'up' && isOutbound(node));
    // An agent that doesn't respond must not keep the others waiting.
    const isAwaited = ({ isQueued, askedAtMs }: NodeRecord): boolean =>
      !isQueued && nowMs < (askedAtMs ?? nowMs) + limits.attachRetryIntervalMs;
    let free = limits.maxIdleAttaches - connected.filter(isAwaited).length;
    this.#nextTurnMs = Number.POSITIVE_INFINITY;
    for (const node of connected.filter(({ isQueued }) => isQueued)) {
      if (free <= 0 && canWait(node)) {
        this.#nextTurnMs = nowMs + limits.attachRetryIntervalMs;
        continue;
      }
      free -= 1;
      node.isQueued = false;
      node.askedAtMs = nowMs;
      out.push({ type: 'attach', node: node.name, term });
    }
  }

  nextDeadline(): MonoMs | null {
    if (this.#isRoundSkipped) return this.#nextRoundMs;
    let nextMs = this.#nextTurnMs;
    for (const node of this.#nodes.unreported())
      if (!node.isQueued && mayBeAsked(node)) nextMs = Math.min(nextMs, this.#againMs(node));
    return nextMs === Number.POSITIVE_INFINITY ? null : monoMs(Math.max(nextMs, this.#notBeforeMs));
  }

  /** A node that follows another leader is asked less often. That leader may stop. */
  #againMs(node: NodeRecord): number {
    const askedAtMs = node.askedAtMs ?? 0;
    if (this.isTakingOver) return askedAtMs + limits.attachRetryIntervalMs;
    if (node.status !== 'unreported') return askedAtMs + limits.refusedAttachRetryMs;
    return askedAtMs + (isOutbound(node) ? limits.outboundAttachRetryMs : limits.attachRetryIntervalMs);
  }

  /** Adds a `notReporting` effect for each node that is connected but never sends its report. */
  #logSilent(node: NodeRecord, nowMs: MonoMs, out: Effect[]): void {
    const isSilent = node.worker !== null && node.status === 'unreported' && mayBeConnected(node) && !node.isQueued;
    node.unansweredSinceMs = isSilent ? (node.unansweredSinceMs ?? nowMs) : null;
    if (node.unansweredSinceMs === null || nowMs - node.unansweredSinceMs < limits.unreportedNodeWarningDelayMs) return;
    node.unansweredSinceMs = Number.POSITIVE_INFINITY;
    out.push({ type: 'notReporting', node: node.name });
  }
}
