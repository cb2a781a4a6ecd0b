import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { bodyOf } from '../../../../../src/web/pages/jobs/edit/draft.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { cli, noTerminal } from '../../../../support/cli/cli.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

let api: HttpApi;
let folder: TemporaryFolder;
beforeEach(async () => {
  api = await HttpApi.start();
  folder = new TemporaryFolder();
});
afterEach(() => {
  api.close();
  folder.remove();
});

const carillon = (...args: string[]) => api.cli(args, noTerminal, folder.path);
const dump = (database: string) => ({
  name: 'dump',
  schedule: '@manually',
  command: `mysqldump -phunter22 ${database}`,
  env: { API_TOKEN: 'hunter33', DB: 'mongodb://ann:hunter44@a,b/shop' },
});

it.each([[[]], [['--short']]])(
  'neither a plan nor an export with %j has passwords, and the export applies',
  async (flags) => {
    folder.write('dump.json', dump('shop'));
    await carillon('apply', 'dump.json', '--yes');
    folder.write('dump.json', dump('store'));
    const { out } = await carillon('apply', 'dump.json', '--yes');
    expect([out.includes('mysqldump -p*** store'), out.includes('hunter')]).toEqual([true, false]);

    await carillon('jobs', 'export', 'out', ...flags);
    expect(readFileSync(join(folder.path, 'out/dump.yaml'), 'utf8')).not.toContain('hunter');
    expect(await carillon('jobs', 'check', 'out', '--strict')).toMatchObject({ exitCode: 0, error: '' });
    expect((await carillon('jobs', 'diff', 'out', '--exit-code')).exitCode).toBe(0);
    await carillon('jobs', 'export', 'out', '--secrets', ...flags);
    expect(readFileSync(join(folder.path, 'out/dump.yaml'), 'utf8').match(/hunter/g)).toHaveLength(3);
  },
);

it("a viewer's diff only lists a job with a password if something visible has changed", async () => {
  folder.write('dump.json', dump('shop'));
  await carillon('apply', 'dump.json', '--yes');
  const created = api.harness.send('POST', '/v1/tokens', { body: '{"name":"diff","role":"viewer"}' });
  api.harness.asksForTokens = true;
  const environment = { CARILLON_API: api.url, CARILLON_TOKEN: JSON.parse(textOf(created)).token };
  const diff = () => cli(['jobs', 'diff', 'dump.json', '--exit-code'], { environment, workingDirectory: folder.path });
  expect((await diff()).exitCode).toBe(0);
  folder.write('dump.json', dump('store'));
  expect((await diff()).exitCode).toBe(6);
});

it('apply and the form state that a secret in a URL is meant', async () => {
  const config = { method: 'GET', url: `http://localhost/?key=\${secret.shop}` };
  const job = { name: 'filed', schedule: '@manually', executor: 'http', executor_config: config };
  folder.write('job.json', job);
  expect((await carillon('apply', 'job.json', '--yes')).exitCode).toBe(0);
  api.create(bodyOf({ ...job, name: 'typed' }));
  for (const name of ['filed', 'typed'])
    expect(api.harness.state.job(name)?.executorConfig).toEqual({ ...config, placeholders: 'strict' });

  // A job that was stored without the setting has not changed.
  api.create(job, '?applied');
  expect((await carillon('jobs', 'diff', 'job.json', '--exit-code')).exitCode).toBe(0);
});
