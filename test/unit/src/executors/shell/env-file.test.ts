import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { readJobEnv } from '../../../../../src/config/job-env.ts';
import { needsRoot } from '../../../../support/processes/programs.ts';
import { ShellJobs } from '../../../../support/processes/shell-jobs.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

let folder: TemporaryFolder;
let jobs: ShellJobs;

beforeEach(() => {
  folder = new TemporaryFolder();
  chmodSync(folder.path, 0o755);
  const environment = { PATH: process.env.PATH, SHOP_URL: 'shop', CARILLON_ENCRYPT: 'key', CAR: 'car', OTHER: 'no' };
  jobs = new ShellJobs({ mode: 'pool', environment, jobEnv: ['SHOP_*', 'CAR*'] });
});

afterEach(async () => {
  await jobs.close();
  folder.remove();
});

const run = (command: string, settings: object = {}) =>
  jobs.record({ command, shell: 'true', cwd: folder.path, env_file: '.env', ...settings });

describe.each([
  ["the node's user", {}, {}],
  ['another user', { su: 'nobody' }, needsRoot],
])('env_file, for %s,', (_, user, options) => {
  it('gives a job the variables that it does not set itself', options, async () => {
    folder.write('.env', 'URL=db://$SHOP_URL/x?a=1&b=2\nMODE=file\nSEEN=${OTHER}\nCARILLON_ATTEMPT=9\n');
    const result = await run('echo "$URL $MODE [$SEEN] $CARILLON_ATTEMPT"', { ...user, env: 'MODE=own' });
    expect(result).toEqual({ success: true, output: 'db://shop/x?a=1&b=2 own [] 3\n' });
  });

  it('replaces PWD with the folder of the file, wherever the job starts', options, async () => {
    folder.write('.env', `CACHE=\${PWD}/data`);
    const { output } = await run('echo "$CACHE $PWD"', { ...user, cwd: '/', env_file: join(folder.path, '.env') });
    expect(output).toBe(`${folder.path}/data /\n`);
  });

  it.each([
    ['missing', "doesn't exist"],
    ['/dev/zero', 'not a regular file'],
    ['large', 'larger than'],
    ['invalid', 'line 2: the closing quote is missing'],
  ])('fails the attempt if it is %s', options, async (name, error) => {
    folder.write('large', '#'.repeat(1_048_577));
    folder.write('invalid', 'A=1\nB="sesame');
    const { success, output } = await run('echo ran', { ...user, env_file: name });
    expect([success, output]).toEqual([false, expect.stringContaining(error)]);
    expect(output).not.toMatch(/sesame|^ran/m);
  });
});

it("doesn't read an env_file that the job's user can't read", needsRoot, async () => {
  folder.write('.env', 'WORD=sesame');
  chmodSync(join(folder.path, '.env'), 0o600);
  const { success, output } = await run('echo $WORD', { su: 'nobody' });
  expect([success, output]).toEqual([false, expect.stringContaining('may not read it')]);
});

it('a $ in a password fails the attempt, and the error names the quotes, but not the password', async () => {
  folder.write('.env', 'A=1\nPASSWORD=abc$def');
  const { success, output } = await run('echo started');
  expect([success, output]).toEqual([false, expect.stringMatching(/^env_file \.env, line 2: .* single quotes/)]);
  expect(output).not.toMatch(/def|started/);
});

it('--job-env passes variables of the node, but never its settings', async () => {
  const { output } = await run('echo "$SHOP_URL,$CAR,$CARILLON_ENCRYPT,$OTHER"', { env_file: '' });
  expect(output).toBe('shop,car,,\n');
});

it.each(['*', 'A*B', 'WORD=sesame', 'CARILLON_*'])('--job-env refuses %s', (pattern) => {
  const problems: string[] = [];
  readJobEnv([pattern], problems);
  expect(problems).toEqual([expect.not.stringContaining('sesame')]);
});
