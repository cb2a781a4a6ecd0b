import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { loadKeys, saveKeys } from '../../../../actors/membership/ports.ts';
import { system } from '../../../../src/platform/system.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

const [old, next, other] = [1, 2, 3].map((value) => Buffer.alloc(16, value));

const files = new TemporaryFolder();
afterAll(() => files.remove());

it('changed gossip keys remain in use after a restart, unless the node is configured with another key', () => {
  const folder = files.path;
  expect(loadKeys(folder, [old!])).toEqual([old]);
  saveKeys(folder, [old!], [next!, old!]);
  expect(loadKeys(folder, [old!])).toEqual([next, old]);
  expect(loadKeys(folder, [other!])).toEqual([other]);
  expect(loadKeys(folder, [])).toEqual([]);
  if (system.hasFileModes) expect(statSync(join(folder, 'keys')).mode & 0o077).toBe(0);
  writeFileSync(join(folder, 'keys'), 'nonsense\n');
  expect(loadKeys(folder, [old!])).toEqual([old]);
});
