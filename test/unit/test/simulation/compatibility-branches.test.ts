import { expect, it } from 'vitest';
import * as levels from '../../../../src/state/machine/command-levels.ts';
import { Ledger } from '../../../../src/state/machine/ledger.ts';
import { BranchCoverage, branchesIn, branchLinesIn } from '../../../simulation/support/compatibility-branches.ts';
import { Replica } from '../../../simulation/support/replica.ts';

const [newLevel] = Object.entries(levels).find(
  ([name, level]) => name.startsWith('release') && level === levels.commandLevel,
) ?? [''];

it('a call of hasRules or its relatives is a compatibility branch if it asks for the rules of this release', () => {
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
    'if (hasCurrentRules(state)) return;',
    'if (followsCurrentRules(rules)) return;',
  ];
  expect(branchLinesIn(source.join('\n'))).toEqual([6, 8, 11, 12]);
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
  const line = '  if (hasCurrentRules(state)) return;\n';
  const names = ['a.ts: if (hasCurrentRules(state)) return;', 'a.ts: if (hasCurrentRules(state)) return; (2)'];
  for (const source of [line + line, `\n${line}\n\n${line}`])
    expect([...branchesIn('a.ts', source).values()]).toEqual(names);
});

it('hasCurrentRules and followsCurrentRules count for their callers', () => {
  const ledger = new Ledger(new Replica().reader);
  const coverage = new BranchCoverage();
  coverage.during(() => {
    levels.hasCurrentRules(ledger.reads);
    levels.followsCurrentRules(ledger.reads);
    levels.followsCurrentRules(ledger);
  });
  expect([...coverage.reached]).toEqual(Array(3).fill(expect.stringContaining('compatibility-branches.test.ts:')));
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
