import { describe, expect, it } from 'vitest';
import { listFiles, readText } from '../support/repository/source-tree.ts';

const rule = 'noExcessiveCognitiveComplexity';
/** Lower this number when you split such a function. Never raise it. The linter itself refuses a needless exemption. */
const maxExemptFunctions = 63;

describe('the limit for the complexity of functions', () => {
  const files = ['src', 'actors', 'bench', 'test'].flatMap((folder) =>
    listFiles(folder, '.ts', '.tsx', '.mjs', '.cjs'),
  );
  const comment = new RegExp(`biome-[a-z-]+(?= lint/complexity/${rule})`, 'g');
  const exemptions = files.flatMap((path) => readText(path).match(comment) ?? []);

  it('gets no further exemptions', () => {
    expect(exemptions.length, 'split the function instead').toBeLessThanOrEqual(maxExemptFunctions);
  });

  it('is never lifted for a whole file, or for a range', () => {
    const { overrides } = JSON.parse(readText('biome.json'));
    expect(JSON.stringify(overrides)).not.toContain(rule);
    expect(exemptions.filter((kind) => kind !== 'biome-ignore')).toEqual([]);
  });
});
