import { mkdirSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { fewThreads, withNode } from '../support/processes/node-process.ts';
import { examplesIn } from '../support/repository/document-examples.ts';
import { readText } from '../support/repository/source-tree.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { run } from './support/cli-process.ts';
import { DocumentRunner } from './support/document-runner.ts';

const shell = (command: string) => ({ executor: 'shell', executor_config: { shell: 'true', command } });
const setUp = [
  ['PUT', 'secrets/password', { value: 'correct horse' }],
  ['PUT', 'vars/region', { value: 'north' }],
  ['PUT', 'settings', { timezone: 'Asia/Tokyo' }],
  ['PUT', 'settings', { untagged_jobs: 'one' }],
  ['POST', 'tokens', { name: 'ci', role: 'viewer' }],
  ['PUT', 'pools/tapes', { size: 2 }],
  ['PUT', 'calendars/holidays', { days: { '2040-01-01': 'New Year' } }],
  ['PUT', 'webhooks/chat', { url: 'http://127.0.0.1:1/chat' }],
  ['PUT', 'summaries/night', { at: '07:00', since: '18:00', to: ['webhook:chat'] }],
  [
    'POST',
    'jobs',
    { name: 'reads', schedule: '@manually', env_secrets: { P: 'password' }, ...shell('echo ${#P} characters') },
  ],
  ['POST', 'jobs/reads/planned-runs', { at: '2040-01-02T00:00:00Z' }],
  ['POST', 'jobs', { name: 'paused', schedule: '@manually', ...shell('true') }],
  ['POST', 'schedule-pauses', { selector: { names: ['paused'] }, until: '2040-01-01T00:00:00Z', reason: 'upgrade' }],
  ['POST', 'jobs', { name: 'paused', schedule: '@every 1s', ...shell('true') }],
  ['POST', 'jobs', { name: 'old', schedule: '@manually', ...shell('true') }],
  ['POST', 'jobs/old/rename', { name: 'renamed' }],
  ['POST', 'jobs', { name: 'fails', schedule: '@manually', ...shell('false') }],
  ['POST', 'jobs/fails/runs', {}],
  ['POST', 'members/n0/cordon', {}],
  ['PUT', 'login/groups', [{ group: 'ops', role: 'runner', jobs: '' }]],
] as const;
const lists = [
  'secrets',
  'vars',
  'pools',
  'calendars',
  'webhooks',
  'planned-runs',
  'settings',
  'former-names',
  'login/groups',
];

it('everything is back after the disk is lost and the page about backups is followed', {
  timeout: 180_000,
}, async () => {
  const [makeBackup, restoreBackup] = examplesIn(readText('docs/operate/backup-and-restore.md'));
  const folder = new TemporaryFolder();
  try {
    await withNode({ flags: [fewThreads] }, async (node) => {
      const get = async (name: string): Promise<unknown> =>
        JSON.parse((await node.requestAsOwner({ method: 'GET', path: `/v1/${name}` })).text);
      for (const [method, name, body] of setUp) {
        const { status, text } = await node.requestAsOwner({ method, path: `/v1/${name}`, body: JSON.stringify(body) });
        expect(status, `${name}: ${text}`).toBeLessThan(300);
      }
      const problem = async () =>
        JSON.parse((await node.requestAsOwner({ method: 'GET', path: '/v1/problems?job=fails' })).text).causes[0];
      await expect.poll(problem, { timeout: 30_000 }).toBeDefined();
      const acknowledgement = `/v1/problems/${(await problem()).id}/acknowledgement`;
      expect(
        (await node.requestAsOwner({ method: 'PUT', path: acknowledgement, body: '{"note":"known"}' })).status,
      ).toBe(200);
      const before = await Promise.all(lists.map(get));
      const reader = new DocumentRunner(node, folder);
      const [work, data] = [path.join(folder.path, 'work'), path.join(node.dataDir, 'data')];
      symlinkSync(data, path.join(work, 'carillon.data'));
      const [made] = await reader.run([makeBackup!]);
      const key = /encrypted with the key (\w+)\./.exec(made?.actual ?? '')?.[1];
      expect(key, made?.actual).toBeDefined();

      await node.kill();
      rmSync(data, { recursive: true });
      mkdirSync(data, { mode: 0o700 });
      await node.boot();

      const withoutKey = await run(node, work, ['restore', 'carillon.backup']);
      expect(withoutKey).toMatchObject({ code: 0, error: expect.stringContaining(`need the key ${key}, which`) });
      const [restored] = await reader.run([restoreBackup!]);
      expect(restored?.actual.match(/Warning: .*/g)).toEqual([expect.stringContaining('run when their pause ends')]);
      // The server announces its new key to the cluster a moment later.
      await expect.poll(() => Promise.all(lists.map(get)), { timeout: 30_000 }).toEqual(before);
      expect((await run(node, work, ['audit', 'secret_set'])).out).toMatch(/ local .* secret_set +password /);
      expect(await get('tokens')).toMatchObject([{ name: 'ci', role: 'viewer' }, { name: 'server:n0' }]);
      expect(await get('summaries')).toMatchObject([{ name: 'night' }]);
      await expect.poll(problem, { timeout: 30_000 }).toMatchObject({ acknowledged: { note: 'known' } });
      expect(await get('members')).toMatchObject([{ cordon: { node: 'n0' } }]);
      await node.requestAsOwner({ method: 'DELETE', path: '/v1/members/n0/cordon' });
      expect(await run(node, work, ['run', 'reads'])).toMatchObject({ code: 0, out: '13 characters\n' });
      await expect
        .poll(() => get('launches?job=paused'))
        .toMatchObject([{ reason: expect.stringContaining('upgrade') }]);
      expect(await get('jobs/paused')).toMatchObject({ success_count: 0 });
    });
  } finally {
    folder.remove();
  }
});
