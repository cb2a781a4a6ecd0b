import { renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { readSealingKeyId, SecretKeys } from '../../../../src/security/secret-keys.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

const [first = '', second = ''] = [1, 2].map((byte) => Buffer.alloc(16, byte).toString('base64'));
const keysOf = (...keys: readonly string[]): SecretKeys => new SecretKeys({ file: '', keys: keys.join('\n') });
const nothing = new Uint8Array();

describe('a sealed secret', () => {
  const sealed = keysOf(first).seal('a', 'välue') ?? nothing;

  it('a secret can be decrypted with its name and key, even if new secrets are encrypted with another key', () => {
    expect(keysOf(second, first).open('a', sealed)).toEqual({ ok: true, value: 'välue' });
    expect(keysOf(first).open('b', sealed)).toEqual({ ok: false, reason: 'damaged' });
    expect(keysOf(second).open('a', sealed)).toEqual({ ok: false, reason: 'lacksKey' });
  });

  it("encrypting a secret again has a different result, and a secret can't be decrypted if a byte has changed", () => {
    expect(keysOf(first).seal('a', 'välue')).not.toEqual(sealed);
    for (const at of sealed.keys()) {
      const damaged = sealed.map((byte, index) => (index === at ? byte ^ 1 : byte));
      expect(keysOf(first).open('a', damaged).ok, `byte ${at}`).toBe(false);
      expect(keysOf(first).open('a', sealed.subarray(0, at)).ok, `${at} bytes`).toBe(false);
    }
  });
});

it('secret keys are reloaded from a replaced file, unless it contains none', () => {
  const folder = new TemporaryFolder();
  const file = path.join(folder.path, 'keys');
  const replace = (text: string): void => {
    writeFileSync(`${file}.new`, text);
    renameSync(`${file}.new`, file);
  };
  replace(`${first}\n`);
  const keys = new SecretKeys({ file, keys: '' });
  const before = keys.seal('a', 'value') ?? nothing;
  replace(`${second}\n${first}\n`);
  expect(keys.look()).toBeNull();
  const after = keys.seal('a', 'value') ?? nothing;
  expect([keys.open('a', before).ok, readSealingKeyId(after) === readSealingKeyId(before)]).toEqual([true, false]);
  replace('not a key\n');
  expect(keys.look()).toContain('expected a key from `carillon keys generate`');
  expect(keys.open('a', after).ok).toBe(true);
  folder.remove();
});

it("a secret sealed with the servers' own key can be opened after another key was configured", () => {
  const folder = new TemporaryFolder();
  const ownFile = path.join(folder.path, 'secrets.key');
  const own = new SecretKeys({ file: '', keys: '', ownFile });
  expect([own.areOwn, own.sealingId, own.addOwn([first])]).toEqual([true, null, null]);
  const sealed = own.seal('a', 'value') ?? nothing;
  const given = new SecretKeys({ file: '', keys: second, ownFile });
  expect([given.areOwn, given.sealingId]).toEqual([false, keysOf(second).sealingId]);
  expect(given.open('a', sealed)).toEqual({ ok: true, value: 'value' });
  folder.remove();
});
