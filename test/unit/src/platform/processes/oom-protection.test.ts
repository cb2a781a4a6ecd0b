import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { OomProtection } from '../../../../../src/platform/processes/oom-protection.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

const folder = new TemporaryFolder();
afterAll(() => folder.remove());

it.each([
  [-900, 0],
  [500, 500],
])('a node with the OOM score %i starts jobs with %i, and keeps its own even if a start fails', (own, ofJob) => {
  const path = join(folder.path, 'score');
  const read = (): number => Number(readFileSync(path, 'utf8'));
  writeFileSync(path, `${own}\n`);
  const protection = new OomProtection(path);
  expect(protection.without(read)).toBe(ofJob);
  expect(() => protection.without(() => readFileSync(folder.path))).toThrow();
  expect(read()).toBe(own);
});
