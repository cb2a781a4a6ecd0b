import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { savedScenarios } from './model/scenario.ts';

const root = path.resolve(import.meta.dirname, '../..');
const folder = path.join(import.meta.dirname, 'mutants');
const patches = readdirSync(folder).filter((name) => name.endsWith('.patch'));

/**
 * Each patch changes one decision without causing an error message, and the simulation must detect this.
 * `npm run campaign sim-mutants` tests all patches. This test only uses one that is detected quickly.
 */
const quick = 'catch-up-off-by-one';

describe('the mutation patches', () => {
  it('each mutation patch describes its change in the first line', () => {
    const starts = patches.map((patch) => readFileSync(path.join(folder, patch), 'utf8').slice(0, 300));
    expect(starts.filter((start) => !/^[A-Z].*\.\n(?:(?:Tests|Scenario): .+\n)?\n--- a\//.test(start))).toEqual([]);
  });

  it('each patch for the model names a saved scenario', () => {
    const saved = [...savedScenarios().keys()];
    for (const patch of patches.filter((name) => name.startsWith('model-'))) {
      const [, named] = /^Scenario: (.+)$/m.exec(readFileSync(path.join(folder, patch), 'utf8')) ?? [];
      expect(saved, patch).toContain(named);
    }
  });

  it('the simulation detects the bug of a mutation patch (one example)', { timeout: 240_000 }, () => {
    const { stdout, stderr } = spawnSync(process.execPath, ['test/campaigns/sim-mutants.mjs', '--only', quick], {
      cwd: root,
      encoding: 'utf8',
    });
    expect(stdout, stderr).toContain('all found');
  });
});
