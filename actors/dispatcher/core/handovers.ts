import {
  type Epoch,
  earliestOf,
  type MonoMs,
  monoMs,
  type NodeName,
  type Now,
  type WallMs,
  wallMs,
  wallMsOf,
} from '../../../src/common/units.ts';
import { nodeLimits } from '../../../src/state/nodes/limits.ts';
import type { Handover } from '../../../src/state/nodes/records.ts';
import type { LeaseRenewal, WorkerReport } from '../../../src/state/runs/attempts/node-messages.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import type { PendingProposals } from './batching.ts';
import type { NodeRecord, Nodes } from './nodes.ts';
import type { Effect } from './types.ts';

interface Absence {
  readonly epoch: Epoch;
  readonly untilMs: MonoMs;
  /** `inherited`: an earlier leader has recorded it. `refused`: it is proposed again when the node repeats its request. */
  phase: 'inherited' | 'proposed' | 'refused' | 'recorded';
  readonly proposal: number | null;
}

type Extension = Pick<Extract<Effect, { type: 'grantLease' }>, 'handoverMs'>;

/**
 * The leader's side of handovers. A node only gets a longer lease after the log has recorded its absence, so every later
 * leader knows that the node's jobs may still be running. The record ends when its time is over, or when the node has
 * reported, because a node shortens its lease before each report.
 *
 * While the only server is away, nobody renews leases. So its handover also records one for each agent that has work.
 */
export class Handovers {
  /** This node, if it is the only server, and its jobs run in a keeper. */
  onlyServer: NodeName | null = null;
  readonly #nodes: Nodes;
  readonly #proposals: PendingProposals;
  readonly #absences = new Map<NodeName, Absence>();

  constructor(nodes: Nodes, proposals: PendingProposals) {
    this.#nodes = nodes;
    this.#proposals = proposals;
  }

  /** The clock of the previous leader may have been different, so each absence gets its full time again. */
  begin(nowMs: MonoMs, stored: readonly Handover[]): void {
    this.#absences.clear();
    const untilMs = monoMs(nowMs + nodeLimits.handoverMs);
    for (const { node, epoch } of stored) {
      this.#set(node, { epoch, untilMs, phase: 'inherited', proposal: null });
      // The runs that were due in the meantime are late, and their agents must first connect again.
      if (node === this.onlyServer) this.#nodes.allExcusedUntilMs = nowMs + scheduleLimits.catchupWindowMs;
    }
  }

  /** Whether the only server is about to exit. A job that an agent began now could miss the extension of its lease. */
  get isServerLeaving(): boolean {
    return this.onlyServer !== null && this.#nodes.of(this.onlyServer).renewal?.handover === 'ready';
  }

  /** Whether the jobs of this node may be running, however long it has been silent. */
  holdsLease = (node: NodeName): boolean => node === this.onlyServer || this.#absences.has(node);

  renewed(now: Now, renewal: LeaseRenewal, out: Effect[]): void {
    const node = this.#nodes.of(renewal.node);
    node.renewal = renewal;
    if (renewal.isStopping) node.excusedUntilMs = now.monoMs + scheduleLimits.catchupWindowMs;
    if (renewal.handover === 'preparing') node.handover = { epoch: renewal.epoch, untilMs: node.excusedUntilMs };
    if (renewal.handover === 'ready') this.#record(now, node, out);
    if (!this.isServerLeaving) return;
    const others = node.name === this.onlyServer ? this.#nodes.online() : [node];
    for (const other of others) if (other.openCount + other.reservedCount > 0) this.#record(now, other, out);
  }

  extensionOf(nowMs: MonoMs, { node, epoch }: LeaseRenewal): Extension {
    const absence = this.#absences.get(node);
    const isRecorded = absence?.phase === 'recorded' && absence.epoch === epoch;
    const extension = isRecorded ? { handoverMs: Math.max(0, Math.floor(absence.untilMs - nowMs)) } : {};
    return node !== this.onlyServer || this.#areAllRecorded ? extension : {};
  }

  /** Returns the requests that must be answered again, because their leases can now be extended. */
  proposalEnded(node: NodeName, proposal: number, isRefused: boolean): readonly LeaseRenewal[] {
    const absence = this.#absences.get(node);
    if (absence?.proposal !== proposal) return [];
    absence.phase = isRefused ? 'refused' : 'recorded';
    if (isRefused) return [];
    const server = this.isServerLeaving && this.#areAllRecorded ? this.onlyServer : null;
    return [...new Set([node, server ?? node])].flatMap((name) => this.#nodes.of(name).renewal ?? []);
  }

  reported({ node, epoch, isHandingOver }: WorkerReport, out: Effect[]): void {
    const record = this.#nodes.of(node);
    if (!record.isStopping) record.excusedUntilMs = Number.NEGATIVE_INFINITY;
    if (record.handover !== null && record.handover.epoch < epoch) record.handover = null;
    const absence = this.#absences.get(node);
    if (absence === undefined || isHandingOver === true) return;
    if (absence.epoch < epoch || absence.phase === 'inherited') this.#end(node, absence, out);
  }

  /** Ends the absences whose time is over, and returns their nodes. */
  takeExpired(nowMs: MonoMs, out: Effect[]): readonly NodeName[] {
    const expired = [...this.#absences].filter(([, { untilMs }]) => untilMs <= nowMs);
    for (const [node, absence] of expired) this.#end(node, absence, out);
    return expired.map(([node]) => node);
  }

  nextDeadline(): MonoMs | null {
    return earliestOf([...this.#absences.values()].map(({ untilMs }) => untilMs));
  }

  get #areAllRecorded(): boolean {
    return [...this.#absences.values()].every(({ phase }) => phase === 'recorded' || phase === 'inherited');
  }

  #record(now: Now, { name, renewal }: NodeRecord, out: Effect[]): void {
    if (renewal === null) return;
    const { epoch } = renewal;
    const known = this.#absences.get(name);
    if (known !== undefined && known.epoch > epoch) return;
    if (known?.epoch === epoch && (known.phase === 'proposed' || known.phase === 'recorded')) return;
    const proposal = this.#propose(name, epoch, wallMs(wallMsOf(now.wallNs) + nodeLimits.handoverMs), out);
    this.#set(name, { epoch, untilMs: monoMs(now.monoMs + nodeLimits.handoverMs), phase: 'proposed', proposal });
  }

  #set(node: NodeName, absence: Absence): void {
    this.#absences.set(node, absence);
    this.#nodes.of(node).handover = absence;
  }

  /** If the log refuses this, the next leader ends the absence. */
  #end(node: NodeName, { epoch }: Absence, out: Effect[]): void {
    this.#absences.delete(node);
    this.#nodes.of(node).handover = null;
    this.#propose(node, epoch, wallMs(0), out);
  }

  #propose(node: NodeName, epoch: Epoch, untilMs: WallMs, out: Effect[]): number {
    return this.#proposals.propose({ type: 'recordHandover', node, epoch, untilMs }, out);
  }
}
