import { describe, expect, it, vi } from 'vitest';
import { stormOfResults } from './support/result-storm.ts';
import { judgedCases } from './support/run-judge.ts';

vi.setConfig({ testTimeout: 3_600_000 });

/** `SIM_SEED=100 SIM_SEEDS=500` tests 500 seeds, starting with 100. */
const first = Number(process.env.SIM_SEED ?? 1);
const count = Number(process.env.SIM_SEEDS ?? 10);

describe('result, status, children, notification and report of each run', () => {
  it('agree with parallel manual runs, late results and late stops', () => {
    const seen = new Set<string>();
    for (let seed = first; seed < first + count; seed += 1) {
      try {
        for (const [what, times] of stormOfResults(seed)) if (times > 0) seen.add(what);
      } catch (error) {
        console.error(`replay with SIM_SEED=${seed} SIM_SEEDS=1`);
        throw error;
      }
    }
    // A single log can't contain everything.
    if (count > 1) expect(judgedCases.filter((what) => !seen.has(what))).toEqual([]);
  });
});
