import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { withLimitValues } from '../support/repository/limits.ts';
import { allSources, sourcesOf, withReferences } from '../support/repository/references.ts';
import { listFiles } from '../support/repository/source-tree.ts';

const documents = listFiles('docs', '.md').map((path) => ({ path, text: readFileSync(path, 'utf8') }));

describe('generated references', () => {
  it.each(documents.filter(({ text }) => sourcesOf(text).length > 0))(
    'generated references in $path match the code (run `npm run docs` to update them)',
    ({ path, text }) => {
      const current = withReferences(text);
      if (process.env.UPDATE_DOCS === '1') writeFileSync(path, current);
      else expect(text, 'stale: run `npm run docs`').toBe(current);
    },
  );

  it('the values in docs/reference/limits.md match the code (run `npm run docs` to update them)', () => {
    const text = readFileSync('docs/reference/limits.md', 'utf8');
    if (process.env.UPDATE_DOCS === '1') writeFileSync('docs/reference/limits.md', withLimitValues(text));
    else expect(text, 'stale: run `npm run docs`').toBe(withLimitValues(text));
    expect(withLimitValues('| `leaseMs` | 1 |')).toBe('| `leaseMs` | 20,000 |');
  });

  it('are each included in exactly one document', () => {
    expect(documents.flatMap(({ text }) => sourcesOf(text)).sort()).toEqual([...allSources].sort());
  });
});
