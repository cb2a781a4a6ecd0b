import { expect, it } from 'vitest';
import { remarkTable } from '../../../../../src/state/jobs/definition/remarks.ts';
import { readSources } from '../../../../support/repository/source-tree.ts';

const rows = Object.entries(remarkTable);
const product = readSources('src', 'actors').filter(({ path }) => !path.endsWith('/remarks.ts'));

it('each warning and note says why no safe default exists', () => {
  expect(rows.filter(([, { reason }]) => reason.split(' ').length < 6).map(([name]) => name)).toEqual([]);
});

it('each row is in use', () => {
  const users = product.map(({ text }) => text).filter((text) => text.includes('remarks('));
  expect(rows.map(([name]) => name).filter((name) => !users.some((text) => text.includes(`'${name}'`)))).toEqual([]);
});

it('no code makes a remark about a job without the table', () => {
  const bypassing = product.filter(({ text }) => /isNote: (?:true|false)|[`']Note: job /.test(text));
  expect(bypassing.map(({ path }) => path)).toEqual([]);
});

// Before you add a name, look for a safe default or a refusal. A remark protects nobody.
it('only these remarks describe a run that can succeed without its work', () => {
  expect(rows.filter(([, row]) => row.mayHideFailure).map(([name]) => name)).toEqual([
    'storedMistake',
    'notExpanded',
    'literalWord',
    'listIsOneCommand',
    'yamlChangesScript',
    'ignoredFirstLine',
    'needsBash',
    'uncheckedPipe',
    'innerPipe',
    'ignoredResult',
    'ownPath',
    'curlIgnoresStatus',
    'literalVariable',
    'foreignPlaceholder',
    'basicPlaceholders',
    'leftOutAgents',
  ]);
});
