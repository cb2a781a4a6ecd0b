import { createHmac, timingSafeEqual } from 'node:crypto';
import { type AttemptId, type NodeName, nodeOf, type Stamp, stamp, type Term } from '../../src/common/units.ts';
import type { SecretKeys } from '../../src/security/secret-keys.ts';
import type { Change } from '../../src/state/machine/changes.ts';
import type { StateReader } from '../../src/state/machine/state-reader.ts';
import { identitySecretName } from '../../src/state/nodes/records.ts';
import { outboundTag } from '../../src/state/nodes/targets.ts';
import type { Receipt, RefusedAttach, SeenState, WorkerReport } from '../../src/state/runs/attempts/node-messages.ts';
import type { Member } from '../membership/protocol.ts';
import type { CheckedRefusal } from './core/types.ts';

const SIGNATURE_BYTES = 16;

/**
 * Signs the terms, stamps and ends that outbound agents are told, and reduces their claims to what they can prove. The
 * key is that of the cluster's identity, because each copy or backup to which an agent can connect has it.
 */
export class Receipts {
  readonly #state: Pick<StateReader, 'get' | 'list' | 'refresh'>;
  readonly #secretKeys: SecretKeys;
  readonly #keys = new Map<string, string>();
  #isOutbound: ReadonlyMap<NodeName, boolean> = new Map();
  /** The leader also acknowledges IDs that only the agent has named, so it signs the latest end in the state instead. */
  readonly #ends = new Map<NodeName, AttemptId>();

  constructor(state: Pick<StateReader, 'get' | 'list' | 'refresh'>, secretKeys: SecretKeys) {
    this.#state = state;
    this.#secretKeys = secretKeys;
  }

  setMembers(members: readonly Pick<Member, 'name' | 'tags'>[]): void {
    this.#isOutbound = new Map(members.map(({ name, tags }) => [name, tags[outboundTag] !== undefined]));
    for (const node of this.#ends.keys()) if (!this.#isOutbound.has(node)) this.#ends.delete(node);
  }

  changed(changes: readonly Change[]): void {
    for (const change of changes)
      if (change.type === 'attemptEnded' || change.type === 'attemptDetached') {
        const node = nodeOf(change.id);
        if (this.#isOutbound.get(node) === true) this.#ends.set(node, change.id);
      }
  }

  /** Each contact with a node begins with this, so new identities are also read here. */
  forTerm(node: NodeName, term: Term): { readonly receipt?: Receipt } {
    if (this.#isOutbound.get(node) === true) this.#readKeys();
    return this.#issue(node, 'term', term);
  }

  forStamp(node: NodeName, issued: Stamp | undefined): { readonly receipt?: Receipt } {
    return this.#issue(node, 'stamp', issued);
  }

  forEnd(node: NodeName): { readonly receipt?: Receipt } {
    return this.#issue(node, 'end', this.#ends.get(node));
  }

  checkedReport(report: WorkerReport): WorkerReport {
    return this.#needsReceipts(report.node) ? { ...report, seen: this.#provenState(report) } : report;
  }

  checkedRefusal(refusal: RefusedAttach): CheckedRefusal {
    if (!this.#needsReceipts(refusal.node)) return refusal;
    const isUnproven = this.#proven(refusal, 'term') !== String(refusal.term);
    return { ...refusal, seen: this.#provenState(refusal), isUnproven };
  }

  #needsReceipts(node: NodeName): boolean {
    return this.#isOutbound.get(node) !== false;
  }

  #provenState(claim: WorkerReport | RefusedAttach): SeenState {
    const lastStamp = stamp(BigInt(this.#proven(claim, 'stamp') ?? 0));
    return { lastStamp, lastEnded: this.#proven(claim, 'end') as AttemptId | null };
  }

  #proven({ node, seen }: WorkerReport | RefusedAttach, kind: Receipt['kind']): string | null {
    const receipt = seen?.receipts?.find((one) => one.kind === kind);
    if (receipt === undefined) return null;
    const shown = receipt.signatures.filter(({ length }) => length === SIGNATURE_BYTES);
    const isValid = this.#sign(node, kind, receipt.value).some((own) => shown.some((one) => timingSafeEqual(own, one)));
    return isValid ? receipt.value : null;
  }

  #issue(
    node: NodeName,
    kind: Receipt['kind'],
    fact: Term | Stamp | AttemptId | undefined,
  ): { readonly receipt?: Receipt } {
    if (fact === undefined || this.#keys.size === 0 || this.#isOutbound.get(node) !== true) return {};
    const value = String(fact);
    return { receipt: { kind, value, signatures: this.#sign(node, kind, value) } };
  }

  /** The name is signed too. Otherwise, an agent could present what the current leader has just told another one. */
  #sign(node: NodeName, kind: Receipt['kind'], value: string): readonly Uint8Array[] {
    const signed = JSON.stringify(['receipt', node, kind, value]);
    return [...this.#keys.values()].map((key) =>
      createHmac('sha256', key).update(signed).digest().subarray(0, SIGNATURE_BYTES),
    );
  }

  #readKeys(): void {
    // Identities and registrations are not among the changes that the dispatcher follows.
    this.#state.refresh();
    for (const { fingerprint, sealed } of this.#state.list('clusterIdentities')) {
      if (this.#keys.has(fingerprint)) continue;
      this.#secretKeys.look();
      const key = this.#secretKeys.open(identitySecretName(fingerprint), sealed);
      if (key.ok) this.#keys.set(fingerprint, key.value);
    }
  }
}
