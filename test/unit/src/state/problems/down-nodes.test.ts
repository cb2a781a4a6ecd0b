import fc from 'fast-check';
import { expect, it } from 'vitest';
import { nodeName, wallMs } from '../../../../../src/common/units.ts';
import { Ledger } from '../../../../../src/state/machine/ledger.ts';
import { selectorOf } from '../../../../../src/state/nodes/node-selector.ts';
import { tagsWithName } from '../../../../../src/state/nodes/targets.ts';
import { applyNodeFinding } from '../../../../../src/state/problems/apply-findings.ts';
import { listProblems, problemKeys } from '../../../../../src/state/problems/problem-reads.ts';
import { StateHarness, T0 } from '../../../../support/state/state-harness.ts';

const finding = fc.record({
  node: fc.constantFrom('a', 'b', 'c', 'd', 'e').map(nodeName),
  role: fc.constantFrom('web', 'api', 'db', null),
});
const selectors = [{}, { role: 'web' }, { role: 'db or api' }, { role: 'except web' }, { role: 'web', node: 'c' }];

it('finds the same problem as a search of all stored ones, while nodes fail and return', () => {
  const { reader } = new StateHarness();
  const property = fc.property(fc.array(finding, { maxLength: 20 }), (findings) => {
    const ledger = new Ledger(reader);
    for (const [at, { node, role }] of findings.entries()) {
      applyNodeFinding(ledger, { node, tags: role === null ? null : tagsWithName(node, { role }) }, wallMs(T0 + at));
      const stored = listProblems(ledger.problems.reads, problemKeys.down());
      for (const wanted of selectors.map(selectorOf))
        expect(ledger.problems.downNodes.find(wanted)).toBe(
          stored.find(({ downTags }) => wanted.matches(downTags ?? {}))?.id,
        );
    }
  });
  fc.assert(property, { numRuns: 30 });
});
