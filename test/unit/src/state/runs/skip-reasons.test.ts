import { expect, it } from 'vitest';
import { nodeName } from '../../../../../src/common/units.ts';
import { explainSkip } from '../../../../../src/state/runs/explanations/reason-texts.ts';

it('a cordoned node is a reason that concerns the nodes, for scheduled and for manual runs', () => {
  const reason = cordonedReason(nodeName('n1'));
  const expected = { text: 'the node n1 was cordoned, so it started no new runs', kind: 'nodes' };
  expect([reason, `run by hand: ${reason}`].map((each) => explainSkip(each))).toEqual([expected, expected]);
});
