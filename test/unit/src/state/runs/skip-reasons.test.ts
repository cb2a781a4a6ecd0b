import { expect, it } from 'vitest';
import { explainSkip } from '../../../../../src/state/runs/explanations/reason-texts.ts';
import { because } from '../../../../../src/state/runs/reasons/reasons.ts';

it('a cordoned node is a reason that concerns the nodes, for scheduled and for manual runs', () => {
  const reason = because('node_cordoned', 'n1');
  const expected = { text: 'the node n1 was cordoned, so it started no new runs', kind: 'nodes' };
  expect([reason, { ...reason, request: 'manual' } as const].map((each) => explainSkip(each))).toEqual([
    expected,
    expected,
  ]);
});
