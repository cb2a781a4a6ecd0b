import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Accounts, dscacheutil, getent } from '../../../../../src/platform/processes/accounts.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'carillon-accounts-'));
  vi.stubEnv('PATH', `${folder}${delimiter}${process.env.PATH}`);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true, force: true });
});

/** Creates a fake `getent`, the command that queries the system's directory service. */
function directoryService(script: string): { readonly asked: () => readonly string[] } {
  const path = join(folder, 'getent');
  writeFileSync(path, `#!/bin/sh\necho "$3" >> ${folder}/asked\n${script}\n`);
  chmodSync(path, 0o755);
  return { asked: () => readFileSync(join(folder, 'asked'), 'utf8').trim().split('\n') };
}

describe.skipIf(process.platform === 'win32')('user names from a directory service', () => {
  it('users and groups of macOS are looked up with dscacheutil', () => {
    const script = `#!/bin/sh
case "$*" in
  '-q user -a name mac-ann') printf 'name: mac-ann\\npassword: ********\\nuid: 501\\ngid: 20\\ndir: /Users/ann\\nshell: /bin/zsh\\n\\n' ;;
  '-q group -a name mac-admin') printf 'name: mac-admin\\npassword: *\\ngid: 80\\nusers: root\\n\\n' ;;
esac`;
    writeFileSync(join(folder, 'dscacheutil'), script, { mode: 0o755 });
    const accounts = new Accounts(20_000, dscacheutil);
    const account = { name: 'mac-ann', userId: 501, groupId: 20, home: '/Users/ann' };
    expect(accounts.find('mac-ann', null)).toEqual({ type: 'found', account });
    expect(accounts.find('mac-ann', 'mac-admin')).toEqual({ type: 'found', account: { ...account, groupId: 80 } });
    expect(accounts.find('mac-bob', null)).toEqual({ type: 'unknownUser' });
    expect(accounts.find('mac-ann', 'mac-none')).toEqual({ type: 'unknownGroup' });
  });

  it('user names from a directory service are cached after a lookup', () => {
    const { asked } = directoryService('echo "$3:x:4711:4712::/:/bin/sh"');
    const accounts = new Accounts(20_000, getent);
    const found = { type: 'found', account: { name: 'from-service', userId: 4711, groupId: 4712, home: '/' } };
    for (let time = 0; time < 3; time += 1) expect(accounts.find('from-service', null)).toEqual(found);
    expect(asked()).toEqual(['from-service']);
  });

  it('user names are looked up again after a failed lookup', () => {
    directoryService(`[ -e ${folder}/once ] || { : > ${folder}/once; kill -9 $$; }\necho "$3:x:4711:4712::/:/bin/sh"`);
    const accounts = new Accounts(20_000, getent);
    expect(accounts.find('from-service', null).type).toBe('unknownUser');
    expect(accounts.find('from-service', null).type).toBe('found');
  });

  it('while the directory service does not respond, it gets no further requests, and local users are still found', () => {
    const { asked } = directoryService('exec sleep 1000');
    const accounts = new Accounts(2_000, getent);
    expect(accounts.find('one', null)).toEqual({ type: 'unanswered' });
    expect(accounts.find('another', null)).toEqual({ type: 'unanswered' });
    expect(asked()).toEqual(['one']);
    expect(accounts.find('root', null)).toEqual({
      type: 'found',
      account: { name: 'root', userId: 0, groupId: 0, home: expect.stringMatching(/\/root$/) },
    });
  });
});
