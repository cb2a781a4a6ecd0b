import type { Member } from '../../../actors/membership/protocol.ts';
import { epoch, nodeName } from '../../../src/common/units.ts';

/** Returns a live node, as in the list that the membership actor sends. */
export function memberOf(name: string, fields: Partial<Member> = {}): Member {
  return {
    name: nodeName(name),
    address: '127.0.0.1',
    port: 8946,
    tags: {},
    status: 'alive',
    epoch: epoch(1),
    storeId: null,
    clusterId: null,
    commandLevel: 0,
    ...fields,
  };
}
