import {
  type AttemptId,
  type MonoMs,
  monoMs,
  type NodeName,
  type Now,
  nodeOf,
  type Stamp,
  stamp,
  stampOf,
  type Term,
  term,
  wallMs,
  wallMsOf,
  wallNsOf,
} from '../../../src/common/units.ts';
import type { RefusedAttach, SeenState } from '../../../src/state/runs/attempts/node-messages.ts';
import type { Rollback } from '../../../src/state/runs/records.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import type { Nodes } from './nodes.ts';
import type { InitialState } from './types.ts';
import { Witnesses } from './witnesses.ts';

/**
 * A rollback record that is at most this old is reused instead of writing a new one. After a rollback, several
 * elections may be needed until the term is high enough for every node.
 */
const NOTED_FOR_MS = 60_000;
/**
 * How far a stamp that most agents report may lie in the future, because an earlier leader may have had a wrong clock. Higher
 * stamps are ignored.
 */
export const STAMP_AHEAD_MS = 10 * 365 * 86_400_000;

function latest(...stamps: readonly bigint[]): Stamp {
  let highest = 0n;
  for (const each of stamps) if (each > highest) highest = each;
  return stamp(highest);
}

/**
 * Detects that the servers were restored from an old copy of their data, such as a backup or a disk snapshot. Such a
 * leader would launch jobs again that ran after the copy was made.
 *
 * Only the reports of the nodes can show this. A node remembers the latest term that it followed, and the latest launch
 * and end that it saw ("stamps" are the ever-increasing numbers of launches). If the state lacks any of these, it is an
 * old copy. Then:
 *
 * 1. Due launches are paused.
 * 2. A rollback record is committed. It contains the stamp up to which attempts may have run without a record. Such
 *    attempts count as lost.
 * 3. The leader starts an election with a term above all terms that nodes have followed, since they refuse lower ones.
 *
 * Nodes may also refuse because another leader of the same cluster is still alive. While they do, nothing is launched.
 *
 * `Witnesses` decides which nodes are believed.
 */
export class RollbackCheck {
  readonly #witnesses: Witnesses;
  /** For each node that has seen something in this term that the state lacks, but isn't believed yet: its stamp. */
  readonly #unconfirmed = new Map<NodeName, Stamp>();
  #nowMs = monoMs(0);
  /**
   * Nodes whose report has already been compared with the state in this term. Later reports may contain stamps of this
   * leader, even if the node was away for so long that its record in `#nodes` was deleted.
   */
  readonly #compared = new Set<NodeName>();
  #ownTerm: Term | null = null;
  /** What the state contained when this term began. */
  #past: Pick<InitialState, 'lastStamp' | 'rollback'> = { lastStamp: stamp(0n), rollback: null };
  #beganAtMs = wallMs(0);
  #noteAgainMs: MonoMs | null = null;
  /**
   * The term of this leader if its state has turned out to be an old copy, otherwise null. Nodes may have followed this
   * leader, so the next one needs a higher term.
   */
  #copyTerm: Term | null = null;
  /** True if nodes have seen launches or ends that are missing in the state, and no recorded rollback explains why. */
  #isBehind = false;
  /** The highest stamp that any node has seen. */
  #seenStamp = stamp(0n);
  /** The highest stamp that the state has assigned, as far as this leader knows. */
  #lastStamp = stamp(0n);

  constructor(nodes: Nodes) {
    this.#witnesses = new Witnesses(nodes);
  }

  /**
   * Called when this node starts leading, and again in the same term if it has missed state changes. In the second
   * case, the reports of nodes that were already compared with the state are not compared again.
   */
  begin(now: Now, ownTerm: Term, { lastStamp, rollback, isOldCopy, gapUntilMs }: InitialState): void {
    this.#noteAgainMs = null;
    this.#lastStamp = lastStamp;
    if (ownTerm !== this.#ownTerm) {
      this.#compared.clear();
      this.#unconfirmed.clear();
      this.#witnesses.begin(gapUntilMs);
      this.#isBehind = false;
      this.#seenStamp = stamp(0n);
      this.#copyTerm = null;
      this.#past = { lastStamp, rollback };
      this.#beganAtMs = wallMsOf(now.wallNs);
    }
    this.#ownTerm = ownTerm;
    if (isOldCopy) this.#copyTerm = ownTerm;
  }

  beginTakeOver(now: Now): void {
    this.#witnesses.beginTakeOver(wallMsOf(now.wallNs));
  }

  tick(now: Now): void {
    this.#nowMs = now.monoMs;
  }

  get isInDoubt(): boolean {
    return this.isOldCopy || this.#refusals.length > 0;
  }

  get #refusals(): readonly RefusedAttach[] {
    return this.#ownTerm === null ? [] : this.#witnesses.believedRefusals(this.#nowMs, this.#ownTerm);
  }

  /** True if the log, or a node that follows this leader, has shown that the state is an old copy. */
  get isOldCopy(): boolean {
    return this.#copyTerm !== null;
  }

  /** True if the outcome of work with this stamp is unknown, because it may have run after the old copy was made. */
  isUnknown(of: Stamp): boolean {
    const { rollback } = this.#past;
    return rollback !== null && of <= rollback.stamp;
  }

  /**
   * Compares the first report of a node with the state as it was when this leader began. That state should contain
   * everything that earlier leaders launched. Terms alone don't reveal an old copy, because a restored cluster soon
   * reaches higher terms again.
   */
  compare(now: Now, node: NodeName, seen: SeenState | undefined, isOpen: (id: AttemptId) => boolean): void {
    if (this.#ownTerm !== null) this.#witnesses.followed(node, this.#ownTerm, seen);
    if (seen === undefined || this.#compared.has(node)) return;
    this.#compared.add(node);
    const { lastEnded } = seen;
    const lacksEnd = lastEnded !== null && isOpen(lastEnded) && this.#mayLackEnd(node, lastEnded);
    if ((this.#lacksStamp(now, seen) || lacksEnd) && this.#confirm(now, node, seen)) {
      this.#isBehind = true;
      this.#copyTerm = this.#ownTerm;
    }
  }

  /** Called when the state has assigned this stamp to new work. */
  allotted(next: Stamp): void {
    this.#lastStamp = latest(this.#lastStamp, next);
  }

  /**
   * The latest stamp, which is sent to the node and stored there. Undefined until the node has reported. Otherwise its
   * first report could contain a stamp of this leader, and would no longer show what earlier leaders have launched.
   */
  lastStampFor(node: NodeName): Stamp | undefined {
    return this.#compared.has(node) && !this.isOldCopy ? this.#lastStamp : undefined;
  }

  /** Returns whether the node is believed. */
  refused(now: Now, refusal: RefusedAttach): boolean {
    const { node, seen } = refusal;
    this.#nowMs = now.monoMs;
    this.#witnesses.refused(now.monoMs, refusal);
    if (seen !== undefined && this.#lacksStamp(now, seen) && this.#confirm(now, node, seen)) this.#isBehind = true;
    return this.#refusals.includes(refusal);
  }

  /**
   * The term that the next leader must exceed. Null if no new term is needed, or while some nodes still follow another
   * leader or are undecided.
   */
  get termToExceed(): Term | null {
    const refusals = this.#refusals;
    const isAsked = refusals.length > 0 || this.isOldCopy;
    const isSettled = isAsked && refusals.every(({ reason }) => reason === 'old_term');
    return isSettled ? term(Math.max(this.#copyTerm ?? 0, ...refusals.map((refusal) => refusal.term))) : null;
  }

  /**
   * The rollback to record before the term is raised. Null if it is already recorded, and `under way` if the record was
   * proposed a short time ago.
   */
  takeNote(now: Now): Rollback | null | 'under way' {
    const { lastStamp, rollback } = this.#past;
    const isNoted = rollback !== null && this.#beganAtMs - rollback.untilMs < NOTED_FOR_MS;
    if (isNoted && !this.#isBehind) return null;
    if (this.#noteAgainMs !== null && now.monoMs < this.#noteAgainMs) return 'under way';
    this.#noteAgainMs = monoMs(now.monoMs + scheduleLimits.dueRetryMs);
    // Nodes that were taken over may have run jobs of their old cluster after this leader began. So the recorded period
    // also includes the latest launch that any node has seen.
    const seenMs = Math.min(wallMsOf(now.wallNs), Number(this.#seenStamp / 1_000_000n));
    return {
      untilMs: wallMs(Math.max(this.#beganAtMs, seenMs)),
      // Nodes that haven't reported may have seen higher stamps, but none from after this leader began.
      stamp: latest(lastStamp, this.#seenStamp, wallNsOf(this.#beganAtMs)),
    };
  }

  #lacksStamp(now: Now, { lastStamp }: SeenState): boolean {
    return !isDistant(now, lastStamp) && lastStamp > this.#past.lastStamp && !this.isUnknown(lastStamp);
  }

  /** Whether an earlier leader can have acknowledged the end of this attempt to the node. */
  #mayLackEnd(node: NodeName, id: AttemptId): boolean {
    return nodeOf(id) === node && stampOf(id) <= this.#past.lastStamp && !this.isUnknown(stampOf(id));
  }

  /** Called if a node has seen something that the state lacks. Returns whether that is believed. */
  #confirm(now: Now, node: NodeName, seen: SeenState): boolean {
    if (isDistant(now, seen.lastStamp)) return false;
    if (this.#witnesses.believesSeen(node, seen)) {
      this.#seenStamp = latest(this.#seenStamp, seen.lastStamp);
      return true;
    }
    this.#unconfirmed.set(node, seen.lastStamp);
    if (!this.#witnesses.isMajority(this.#unconfirmed.size)) return false;
    this.#seenStamp = latest(this.#seenStamp, ...this.#unconfirmed.values());
    return true;
  }
}

/** A stamp in the distant future is never believed, because all new stamps would have to be higher. */
const isDistant = ({ wallNs }: Now, seen: Stamp): boolean => seen > wallNs + BigInt(STAMP_AHEAD_MS) * 1_000_000n;
