import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { divergencesOf } from './divergences.ts';
import { loadRecordings } from './recording.ts';

it('docs/migrate/differences-from-dkron.md names exactly the recorded Dkron cases that Carillon answers differently', () => {
  const page = readFileSync(
    path.resolve(import.meta.dirname, '../../../docs/migrate/differences-from-dkron.md'),
    'utf8',
  );
  const [, differences = ''] = page.split(/^(## [\s\S]*)/m);
  const named = [...differences.matchAll(/`([a-z]+-\d+\.\d+)`/g)].map(([, id]) => id);
  expect(named.sort()).toEqual(
    divergencesOf(loadRecordings())
      .map(({ id }) => id)
      .sort(),
  );
});
