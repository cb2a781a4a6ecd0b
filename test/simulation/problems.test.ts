import { expect, it, vi } from 'vitest';
import { commandLevel } from '../../src/state/machine/command-levels.ts';
import { judgeProblems, problemCases } from './support/problem-judge.ts';
import { randomLog } from './support/random-commands.ts';

vi.setConfig({ testTimeout: 3_600_000 });

/** `SIM_SEED=100 SIM_SEEDS=500` tests 500 seeds, starting with 100. */
const first = Number(process.env.SIM_SEED ?? 1);
const count = Number(process.env.SIM_SEEDS ?? 10);

it('each run that went wrong has one problem, and no problem is open without a cause', () => {
  const seen = new Set<string>();
  for (let seed = first; seed < first + count; seed += 1) {
    try {
      for (const what of judgeProblems(randomLog(seed, commandLevel, 300), seed, 'commands').keys()) seen.add(what);
    } catch (error) {
      console.error(`replay with SIM_SEED=${seed} SIM_SEEDS=1`);
      throw error;
    }
  }
  // A single log can't contain everything.
  if (count > 1) expect(problemCases.filter((what) => !seen.has(what))).toEqual([]);
});
