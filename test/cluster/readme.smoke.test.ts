import { expect, it } from 'vitest';
import { readText } from '../support/repository/source-tree.ts';
import { tryExamples } from './support/try-examples.ts';

it('the examples of the README work as described on a real node', { timeout: 300_000 }, async () => {
  const ran = await tryExamples(readText('README.md'));
  expect(ran.map(({ actual }) => actual).join('')).toContain('Succeeded on node1');
});
