import { describe, expect, it } from 'vitest';
import { listFiles, readText } from '../support/repository/source-tree.ts';

const rule = 'noExcessiveCognitiveComplexity';
/** Lower this number when you remove a file from the list in biome.json. Never raise it. */
const maxExemptFiles = 66;

describe('the limit for the complexity of functions', () => {
  const { overrides }: { overrides: readonly { includes: readonly string[] }[] } = JSON.parse(readText('biome.json'));
  const exempt = overrides.filter((one) => JSON.stringify(one).includes(rule)).flatMap(({ includes }) => includes);
  const files = ['src', 'actors', 'bench', 'test'].flatMap((folder) =>
    listFiles(folder, '.ts', '.tsx', '.mjs', '.cjs'),
  );

  it('gets no further exemptions', () => {
    expect(exempt.length, 'split the function instead').toBeLessThanOrEqual(maxExemptFiles);
  });

  it('only exempts existing files, without patterns that would match new ones', () => {
    expect(exempt.filter((path) => !files.includes(path))).toEqual([]);
  });

  it('is not disabled by comments', () => {
    expect(files.filter((path) => readText(path).includes(`lint/complexity/${rule}`))).toEqual([]);
  });
});
