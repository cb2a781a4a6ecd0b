import { expect, it } from 'vitest';
import * as levels from '../../../../src/state/machine/command-levels.ts';
import { Ledger } from '../../../../src/state/machine/ledger.ts';
import { BranchCoverage, branchesIn, branchLinesIn } from '../../../simulation/support/compatibility-branches.ts';
import { Replica } from '../../../simulation/support/replica.ts';

it('a call of isUpgradingFrom013 is a compatibility branch, unless it stands in a comment', () => {
  const source = [
    '// Use isUpgradingFrom013(ledger).',
    '',
    '/**',
    ' * isUpgradingFrom013(ledger)',
    ' */',
    'if (isUpgradingFrom013(ledger)) return;',
    "import { isUpgradingFrom013 } from './command-levels.ts';",
    'const isNew = !isUpgradingFrom013(',
    '  state,',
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
    ['src/a.ts:3', 'src/a.ts: if (isNew)'],
  ]);
  expect(coverage.report(branches).split('\n')).toEqual([
    'The comparison has reached 1 of 2 compatibility branches',
    '  never reached: src/a.ts: if (isNew)',
  ]);
});

it('a branch keeps its name when lines move, and equal lines get different names', () => {
  const line = '  if (isUpgradingFrom013(state)) return;\n';
  const names = ['a.ts: if (isUpgradingFrom013(state)) return;', 'a.ts: if (isUpgradingFrom013(state)) return; (2)'];
  for (const source of [line + line, `\n${line}\n\n${line}`])
    expect([...branchesIn('a.ts', source).values()]).toEqual(names);
});

it('isUpgradingFrom013 counts for its callers', () => {
  const ledger = new Ledger(new Replica().reader);
  const coverage = new BranchCoverage();
  coverage.during(() => {
    levels.isUpgradingFrom013(ledger.reads);
    levels.isUpgradingFrom013(ledger);
  });
  expect([...coverage.reached]).toEqual(Array(2).fill(expect.stringContaining('compatibility-branches.test.ts:')));
});

it('exactly the branches that are not reached must be listed', () => {
  const ledger = new Ledger(new Replica().reader);
  const coverage = new BranchCoverage();
  coverage.during(() => void ledger.hasRules(levels.commandLevel));
  const [place = ''] = coverage.reached;
  const branches = new Map([
    [place, 'often'],
    ['src/a.ts:3', 'rare'],
  ]);
  expect(coverage.findObjections(['rare'], branches)).toEqual([]);
  expect(coverage.findObjections(['often', 'gone'], branches)).toEqual([
    'listed, but reached: often',
    'neither reached nor listed: rare',
    'listed, but no longer exists: gone',
  ]);
  expect(coverage.findObjections([], new Map())).toEqual([`doesn't name its level: ${place}`]);
});
