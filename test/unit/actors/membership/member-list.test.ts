import { expect, it } from 'vitest';
import { changedNames, MemberList } from '../../../../actors/membership/client.ts';
import { OutboundMembers } from '../../../../actors/membership/outbound-members.ts';
import type { Member, OutboundUpdate } from '../../../../actors/membership/protocol.ts';
import { nodeName } from '../../../../src/common/units.ts';
import { memberOf } from '../../../support/cluster/linked-node.ts';

const member = (name: string, status: Member['status'] = 'alive'): Member => ({
  ...memberOf({ name, port: 1 }),
  status,
});
const gossiping = [member('b')];

function start() {
  const source = new OutboundMembers();
  source.change({ members: ['d', 'c', 'b', 'a'].map((name) => member(name)), removed: [], isComplete: true });
  const list = new MemberList();
  const receive = (outbound: OutboundUpdate) =>
    list.update({ type: 'members', members: gossiping, outbound: structuredClone(outbound) });
  const change = (members: readonly Member[], removed: readonly string[] = []): void =>
    void source.change({ members, removed: removed.map(nodeName), isComplete: false });
  return { source, receive, change };
}

it('sends subscribers only the outbound agents that have changed', () => {
  const { source, receive, change } = start();
  const before = receive(source.takeUpdate()) ?? [];
  change([member('c', 'failed'), member('e')], ['a']);
  change([], ['e']);
  const update = source.takeUpdate();
  expect(update).toEqual({ members: [member('c', 'failed')], removed: ['a', 'e'], isComplete: false });
  const after = receive(update) ?? [];
  expect(after).toEqual([member('b'), member('c', 'failed'), member('d')]);
  expect(new Set(changedNames(before, after))).toEqual(new Set(['a', 'c']));
});

it('corrects a new subscriber if a change that it has seen is undone before the next notification', () => {
  const { source, receive, change } = start();
  source.takeUpdate();
  change([member('c', 'failed')]);
  receive(source.all());
  change([member('c')]);
  expect(receive(source.takeUpdate())).toEqual(source.addTo(gossiping));
});

it('ignores changes until it has the complete list', () => {
  expect(start().receive({ members: [member('a')], removed: [], isComplete: false })).toBeNull();
});
