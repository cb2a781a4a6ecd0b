import { posix, win32 } from 'node:path';
import { expect, it } from 'vitest';
import { addressOf } from '../../../../src/web/docs-plugin.mjs';
import { repository } from '../../../support/repository/source-tree.ts';

it.each([
  ['../reference/limits.md#jobs', 'docs/reference/limits#jobs'],
  ['#start', 'docs/operate/clusters#start'],
  ['../../README.md', null],
])('the link %s in the built-in manual is the same if it was built on Windows', (href, address) => {
  const file = `${repository}/docs/operate/clusters.md`;
  expect([addressOf(href, file, posix), addressOf(href, file, win32)]).toEqual([address, address]);
});
