import { expect, it, onTestFinished, vi } from 'vitest';
import { ApiClient } from '../../../../../src/cli/client/api-client.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { noTerminal } from '../../../../support/cli/cli.ts';

/** The chain x, y, z, whose names come after those of many other jobs. */
async function start() {
  const api = await HttpApi.start();
  onTestFinished(() => api.close());
  for (let at = 0; at < 300; at += 1) api.harness.state.setJob(`reminder-${1_000 + at}`, {});
  const apply = (jobs: readonly object[], ...flags: readonly string[]) => {
    const text = JSON.stringify(jobs.map((job) => ({ command: 'work', metadata: { team: 'a b' }, ...job })));
    return api.cli(['apply', '-', '--yes', ...flags], noTerminal, '/', text);
  };
  await apply([x, { name: 'y', after: 'x' }, { name: 'z', after: 'y', metadata: null }]);
  return { api, apply };
}

const x = { name: 'x', schedule: '@manually' };

it("doesn't download all other jobs", async () => {
  const { apply } = await start();
  const send = vi.spyOn(ApiClient.prototype, 'send');
  onTestFinished(() => send.mockRestore());
  expect((await apply([x, { name: 'w', after: 'z' }])).out).toContain(
    '1 to create, 0 to change, 0 to delete, 1 unchanged',
  );
  const answers = await Promise.all(send.mock.results.map(({ value }) => value));
  const received = answers.map(({ text }) => text).join();
  expect(received).toContain('"name":"z"');
  expect(received).not.toContain('reminder-1200');
});

it('finds a cycle through jobs that are not in the files', async () => {
  const { apply } = await start();
  expect((await apply([{ name: 'x', after: 'z' }], '--dry-run')).error).toContain('x → y → z → x');
});

it('renames a job once', async () => {
  const { apply } = await start();
  const renamed = [{ ...x, name: 'w', renamed_from: 'x' }];
  expect((await apply(renamed)).out).toContain('0 to create, 1 to change');
  expect((await apply(renamed)).out).toContain('1 unchanged');
});

it('prunes the selected jobs, unless another job runs after them', async () => {
  const { api, apply } = await start();
  const flags = ['--prune', '--selector', 'team=a b'];
  expect((await apply([x], ...flags)).error).toContain('its parent "y" would be deleted');
  await api.cli(['jobs', 'delete', 'z']);
  expect((await apply([x], ...flags)).out).toMatch(/^- y\n0 to create, 0 to change, 1 to delete/);
});
