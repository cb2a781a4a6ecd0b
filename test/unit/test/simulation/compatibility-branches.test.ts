import { expect, it } from 'vitest';
import * as levels from '../../../../src/state/machine/command-levels.ts';
import { Ledger } from '../../../../src/state/machine/ledger.ts';
import { BranchCoverage, branchLinesIn } from '../../../simulation/support/compatibility-branches.ts';
import { Replica } from '../../../simulation/support/replica.ts';

const [newLevel] = Object.entries(levels).find(
  ([name, level]) => name.startsWith('release') && level === levels.commandLevel,
) ?? [''];

it('a call of hasRules is a compatibility branch if it names a level of this release', () => {
  const source = [
    `// Use hasRules(${newLevel}).`,
    '',
    '/**',
    ` * hasRules(${newLevel})`,
    ' */',
    `if (ledger.hasRules(${newLevel})) return;`,
    'if (ledger.hasRules(release08Level) || ledger.hasRules(level)) return;',
    'const isNew = this.#ledger.hasRules(',
    `  ${newLevel},`,
    ');',
  ];
  expect(branchLinesIn(source.join('\n'))).toEqual([6, 8]);
});

it('the report names the branches that were not reached during a comparison', () => {
  const ledger = new Ledger(new Replica().reader);
  const coverage = new BranchCoverage();
  ledger.hasRules(levels.commandLevel);
  coverage.during(() => void ledger.hasRules(levels.commandLevel));
  ledger.hasRules(levels.commandLevel);
  const here = 'test/unit/test/simulation/compatibility-branches.test.ts';
  const [place = '', ...others] = coverage.reached;
  expect([place, others]).toEqual([expect.stringContaining(`${here}:`), []]);
  const branches = new Map([
    [place, 'reached'],
    ['src/a.ts:3', 'if (isNew)'],
  ]);
  expect(coverage.report(branches).split('\n')).toEqual([
    'The comparison has reached 1 of 2 compatibility branches',
    '  never reached: src/a.ts:3: if (isNew)',
  ]);
});
