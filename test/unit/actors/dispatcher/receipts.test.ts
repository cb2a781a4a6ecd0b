import { expect, it } from 'vitest';
import { Receipts } from '../../../../actors/dispatcher/receipts.ts';
import { attemptIdOf, nodeName, stamp, term } from '../../../../src/common/units.ts';
import { SecretKeys } from '../../../../src/security/secret-keys.ts';
import { identitySecretName } from '../../../../src/state/nodes/records.ts';
import { outboundTag } from '../../../../src/state/nodes/targets.ts';
import type { Receipt } from '../../../../src/state/runs/attempts/node-messages.ts';
import { registering } from '../../../support/state/outbound.ts';
import { StateHarness } from '../../../support/state/state-harness.ts';

const [node, other] = [nodeName('web1'), nodeName('web2')];
const keys = new SecretKeys({ file: '', keys: Buffer.alloc(16, 1).toString('base64') });

/** A leader with the agent web1, and an identity for each private key. */
function leaderWith(privateKeys: readonly string[]) {
  const state = new StateHarness();
  for (const command of registering(state.nowMs)) state.apply(command);
  for (const key of privateKeys) {
    const fingerprint = key.repeat(64);
    const sealed = keys.seal(identitySecretName(fingerprint), key) ?? expect.fail();
    state.apply({ type: 'setClusterIdentity', identity: { fingerprint, certificate: '', sealed } });
  }
  const receipts = new Receipts(state.reader, keys);
  receipts.setMembers([node, other].map((name) => ({ name, tags: { [outboundTag]: 'true' } })));
  receipts.forTerm(node, term(1));
  /** What remains if web1 claims term 7, stamp 99 and an end. */
  const check = (...shown: readonly { readonly receipt?: Receipt }[]) => {
    const claimed = { lastStamp: stamp(99n), lastEnded: attemptIdOf(stamp(5n), node) };
    const seen = { ...claimed, receipts: shown.flatMap(({ receipt }) => receipt ?? []) };
    return receipts.checkedRefusal({ node, reason: 'old_term', term: term(7), clusterId: null, seen });
  };
  return { state, receipts, check };
}

const nothing = { isUnproven: true, seen: { lastStamp: 0n, lastEnded: null } };

it('accepts receipts in a copy that has one of the identities, but not in another cluster', () => {
  const { receipts } = leaderWith(['a', 'b']);
  const shown = [receipts.forTerm(node, term(7)), receipts.forStamp(node, stamp(42n))];
  expect(leaderWith(['b']).check(...shown)).toMatchObject({ isUnproven: false, seen: { lastStamp: 42n } });
  expect(leaderWith(['c']).check(...shown)).toMatchObject(nothing);
});

it('ignores receipts of another agent, for another term, or with a cut signature', () => {
  const { receipts, check } = leaderWith(['a']);
  expect(check(receipts.forTerm(other, term(7)), receipts.forStamp(other, stamp(99n)))).toMatchObject(nothing);
  expect(check(receipts.forTerm(node, term(6)))).toMatchObject(nothing);
  expect(check({ receipt: { kind: 'stamp', value: 'x', signatures: [new Uint8Array(3)] } })).toMatchObject(nothing);
});
