import { expect, it } from 'vitest';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { limits } from '../../../../../src/state/access/audit-log.ts';
import { FrameParser, frameKinds } from '../../../../../src/state/backups/backup.ts';
import { ApiHarness, secretsKey, textOf } from '../../../../support/api/api-harness.ts';
import { backupBytes } from '../../../../support/state/backups.ts';

const DAY_MS = 86_400_000;

function note(api: ApiHarness, about: string, daysAgo: number): void {
  const by = { who: 'ann', from: '10.0.0.1', atMs: wallMs(api.state.nowMs - daysAgo * DAY_MS) };
  api.state.apply({ type: 'note', action: 'node_paused', about, by });
}

const get = <Body>(api: ApiHarness, path: string): Body => JSON.parse(textOf(api.send('GET', path)));
const notesIn = (api: ApiHarness): readonly string[] =>
  get<{ about: string }[]>(api, '/v1/audit?search=node_paused&_end=1000').map(({ about }) => about);

function restore(api: ApiHarness, body: Uint8Array): void {
  expect(api.send('POST', '/v1/restore', { body }).status).toBe(200);
}

it('a restore sorts the audit log of the backup into that of the cluster, and adds nothing twice', () => {
  const [lost, api] = [new ApiHarness(), new ApiHarness()];
  for (const [about, daysAgo] of [
    ['ten months', 304],
    ['twice', 20],
    ['twice', 20],
    ['latest', 1],
  ] as const)
    note(lost, about, daysAgo);
  note(api, 'own', 10);
  note(api, 'own latest', 0);
  for (let times = 0; times < 2; times += 1) {
    restore(api, backupBytes(lost.state));
    expect(notesIn(api)).toEqual(['own latest', 'latest', 'own', 'twice', 'twice', 'ten months']);
  }
});

it('a long audit log is restored in order', () => {
  const [lost, api] = [new ApiHarness(), new ApiHarness()];
  for (let number = 0; number < 990; number += 1) note(lost, String(number), 2 - number / 1_000);
  restore(api, backupBytes(lost.state));
  expect(notesIn(api)).toEqual(notesIn(lost));
  expect(notesIn(api)).toHaveLength(990);
});

it('the audit log names a run and its parameters, within a bound', () => {
  const api = new ApiHarness();
  api.signature = { by: { who: 'ann', from: '', atMs: api.state.nowMs } };
  api.state.setJob('deploy', {
    params: ['notes', 'version'].map((name) => ({ name, default: null, choices: null, help: null })),
  });
  const body = JSON.stringify({ params: { version: '2.4', notes: 'x'.repeat(2_000) } });
  api.request('POST', '/v1/jobs/deploy/runs', { body });
  const [attempt] = api.state.running('deploy');
  const [entry] = get<{ run: string; params: string[] }[]>(api, '/v1/audit?search=version=2.4');
  expect(entry).toMatchObject({
    run: String(attempt?.runStamp),
    params: [expect.stringMatching(/^notes=x+…$/), 'version=2.4'],
  });
  expect(entry?.params.join('').length).toBeLessThan(limits.auditParamCharacters);
});

it("a job's changes are restored, stay in order with later ones, and can be undone", () => {
  const [lost, api] = [new ApiHarness(), new ApiHarness()];
  const save = (on: ApiHarness, who: string): void => {
    on.signature = { by: { who, from: '', atMs: on.state.nowMs }, keepsFormer: true };
    const job = {
      name: 'a',
      schedule: '@manually',
      owner: who,
      executor: 'shell',
      executor_config: { command: 'true' },
    };
    expect(on.send('POST', '/v1/jobs', { body: JSON.stringify(job) }).status).toBe(201);
  };
  for (let times = 0; times < 20; times += 1) note(lost, 'The indexes of its log are higher', 1);
  for (const who of ['ann', 'bob', 'cy']) save(lost, who);
  restore(api, backupBytes(lost.state));
  save(api, 'dee');
  const changes = get<{ id: string; who: string; type: string }[]>(api, '/v1/jobs/a/changes');
  expect(changes.filter(({ type }) => type === 'changed').map(({ who }) => who)).toEqual(['dee', 'cy', 'bob']);
  expect(changes.slice(1).map(({ id }) => id)).toEqual(['0.2', '0.1', '0']);
  expect(api.send('POST', `/v1/jobs/a/changes/${changes[2]?.id}/restore`).status).toBe(200);
  expect(api.state.reader.job(jobName('a'))?.owner).toBe('bob');
});

it('a backup never contains the key, and one for the previous release has no frames that it would refuse', () => {
  const api = new ApiHarness();
  note(api, 'a', 1);
  api.send('PUT', '/v1/secrets/db', { body: '{"value":"correct horse"}' });
  expect(textOf(api.send('GET', '/v1/secrets-key'))).toBe(`${secretsKey}\n`);
  const backup = Buffer.from(backupBytes(api.state));
  expect([backup.includes(secretsKey), backup.includes(Buffer.from(secretsKey, 'base64'))]).toEqual([false, false]);
  const kindsIn = (bytes: Uint8Array) => [...new FrameParser().push(bytes)].map(({ kind }) => kind);
  expect(kindsIn(backup)).toContain(frameKinds.audit);
  expect(kindsIn(backupBytes(api.state, true))).not.toContain(frameKinds.audit);
});
