import { describe, expect, it } from 'vitest';
import { jobName, nodeName, wallMs } from '../../../../../src/common/units.ts';
import { limits } from '../../../../../src/state/jobs/job-changes.ts';
import { readOutcomes } from '../../../../../src/state/runs/history/stored-outcomes.ts';
import { ApiHarness, header, textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';

function harness(): ApiHarness {
  const api = new ApiHarness();
  api.signature = { by: { who: 'local', from: '10.1.2.3', atMs: api.state.nowMs }, keepsFormer: true };
  return api;
}

function set(api: ApiHarness, job: object): void {
  const body = JSON.stringify({ schedule: '@manually', executor: 'shell', ...job });
  expect(textOf(api.send('POST', '/v1/jobs', { body }))).toContain('"name"');
}

const read = (api: ApiHarness, path: string, method = 'GET') => JSON.parse(textOf(api.send(method, path)));
const command = (text: string): object => ({ executor_config: { command: text } });

describe('the history of a job', () => {
  it('the history of a job shows who changed which settings, and can restore any version of the job', () => {
    const api = harness();
    set(api, { name: 'feed', ...command('import --batch 500') });
    api.state.nowMs = wallMs(api.state.nowMs + 60_000);
    api.signature = { ...api.signature, by: { who: 'Mira', from: '10.1.2.4', atMs: api.state.nowMs } };
    set(api, { name: 'feed', retries: 2, ...command('import --batch 5') });
    // Counters, runs, and the same settings in a different order don't count as changes.
    set(api, { name: 'feed', success_count: 7, ...command('import --batch 5'), retries: 2 });
    expect(read(api, '/v1/jobs/feed/changes')).toEqual([
      {
        id: '2',
        type: 'changed',
        at: '2026-11-21T07:06:00Z',
        who: 'Mira',
        from: '10.1.2.4',
        restorable: true,
        settings: [
          { key: 'retries', before: '0', after: '2' },
          { key: 'executor_config.command', before: 'import --batch 500', after: 'import --batch 5' },
        ],
      },
      expect.objectContaining({ id: '0', type: 'created', who: 'local', restorable: true }),
    ]);
    const restored = api.send('POST', '/v1/jobs/feed/changes/0/restore');
    expect(JSON.parse(textOf(restored))).toMatchObject({
      retries: 0,
      success_count: 7,
      ...command('import --batch 500'),
    });
    expect(read(api, '/v1/jobs/feed/changes')).toHaveLength(3);
    expect(textOf(api.send('POST', '/v1/jobs/feed/changes/77/restore'))).toContain('change_not_found');
    expect(textOf(api.send('GET', '/v1/jobs/other/changes'))).toContain('job_not_found');
  });

  it('the history of a job shows if earlier changes were not stored, and can restore the settings from before the first stored change', () => {
    const api = new ApiHarness();
    set(api, { name: 'old', owner: 'Ann' });
    set(api, { name: 'old', owner: 'Bob' });
    expect(read(api, '/v1/jobs/old/changes')).toEqual([
      { id: '0', type: 'not_kept', at: null, who: null, from: null, restorable: true, settings: [] },
    ]);
    api.signature = harness().signature;
    set(api, { name: 'old', owner: 'Cay' });
    expect(read(api, '/v1/jobs/old/changes').map(({ type }: { type: string }) => type)).toEqual([
      'changed',
      'not_kept',
    ]);
    expect(read(api, '/v1/jobs/old/changes/0/restore', 'POST')).toMatchObject({ owner: 'Bob' });
  });

  it('the history of a job masks secrets, and restores them with the job', () => {
    const api = harness();
    const nats = (password: string): object => ({ name: 'push', executor: 'nats', executor_config: { password } });
    set(api, nats('first'));
    set(api, nats('second'));
    const text = textOf(api.send('GET', '/v1/jobs/push/changes'));
    expect(text).not.toMatch(/first|second/);
    expect(text).toContain('{"key":"executor_config.password","before":"***","after":"***"}');
    expect(textOf(api.send('POST', '/v1/jobs/push/changes/0/restore'))).not.toContain('first');
    expect(api.state.job('push').executorConfig).toEqual({ password: 'first' });
  });

  it('a single change can be undone, unless the same setting was changed again', () => {
    const api = harness();
    set(api, { name: 'a', owner: 'Ann' });
    const disabled = api.send('POST', '/v1/jobs/a/toggle');
    const change = header(disabled, 'Carillon-Change');
    set(api, { name: 'a', owner: 'Bob', disabled: true });
    expect(read(api, `/v1/jobs/a/changes/${change}/undo`, 'POST')).toMatchObject({ disabled: false, owner: 'Bob' });
    const again = api.send('POST', `/v1/jobs/a/changes/${change}/undo`);
    expect([again.status, textOf(again)]).toEqual([
      409,
      expect.stringContaining('Later changes also modified disabled'),
    ]);
  });

  it('a deleted job can be restored with its counters and its earlier changes', () => {
    const api = harness();
    set(api, { name: 'gone', owner: 'Ann', error_count: 3 });
    set(api, { name: 'gone', owner: 'Bob' });
    const changes = read(api, '/v1/jobs/gone/changes');
    const change = header(api.send('DELETE', '/v1/jobs/gone'), 'Carillon-Change');
    expect(read(api, '/v1/jobs/gone/changes')).toEqual([expect.objectContaining({ id: change, type: 'deleted' })]);
    expect(read(api, `/v1/jobs/gone/changes/${change}/undo`, 'POST')).toMatchObject({ owner: 'Bob', error_count: 3 });
    expect(read(api, '/v1/jobs/gone/changes')).toEqual(changes);
  });

  it('a deleted job that is restored keeps its permanent ID and the results of its runs', () => {
    const api = harness();
    api.state.adoptRules();
    set(api, { name: 'gone' });
    const idOf = () => header(api.send('GET', '/v1/jobs/gone'), 'Carillon-Job-Id');
    const id = idOf();
    api.state.launch('gone', 10_000, []);
    const outcomes = readOutcomes(api.state.reader, jobName('gone')).ranges;
    expect(outcomes).toMatchObject([{ kind: 'missed' }]);
    api.send('DELETE', '/v1/jobs/gone');
    api.send('POST', '/v1/jobs/gone/changes/latest/undo');
    expect(id).toMatch(/^[0-9a-z]{12}$/);
    expect(idOf()).toBe(id);
    expect(readOutcomes(api.state.reader, jobName('gone')).ranges).toEqual(outcomes);
    // A new job with the same name gets a new ID.
    api.send('DELETE', '/v1/jobs/gone');
    set(api, { name: 'gone' });
    expect(idOf()).not.toBe(id);
    expect(readOutcomes(api.state.reader, jobName('gone')).ranges).toEqual([]);
  });

  describe('requests by a person who may not use all secrets of the job', () => {
    const sendAs = (api: ApiHarness) => {
      api.state.apply({ type: 'setAllowList', node: nodeName('n0'), prefixes: ['billing-'] });
      const headers = personWithRoles(api, ['operator', 'billing-']);
      return (method: string, path: string, job?: object) =>
        api.send(method, `/v1/jobs${path}`, { headers, body: job === undefined ? '' : JSON.stringify(job) });
    };
    const job = { name: 'billing-run', schedule: '@manually', executor: 'shell' };
    const withSecret = { ...job, env_secrets: { PGPASSWORD: 'prod-db' }, ...command('report') };

    it('a person without permission for a secret cannot restore or undo a change if the job would then use it', () => {
      const api = harness();
      const send = sendAs(api);
      set(api, withSecret);
      expect(send('POST', '', { ...job, ...command('report') }).status).toBe(201);
      expect(send('POST', '', { ...job, ...command('env') }).status).toBe(201);
      const [, removal] = read(api, '/v1/jobs/billing-run/changes');
      for (const path of [`${removal.id}/undo`, '0/restore']) {
        const answer = send('POST', `/billing-run/changes/${path}`);
        expect([answer.status, textOf(answer)]).toEqual([403, expect.stringContaining('the secret prod-db')]);
      }
      expect(api.state.job('billing-run').envSecrets).toBeNull();
    });

    it('a person without permission for the secrets of a job can still undo that it was disabled or deleted', () => {
      const api = harness();
      const send = sendAs(api);
      set(api, withSecret);
      for (const [method, path] of [
        ['POST', '/billing-run/toggle'],
        ['DELETE', '/billing-run'],
      ] as const) {
        expect(send(method, path).status).toBe(200);
        expect(send('POST', '/billing-run/changes/latest/undo').status).toBe(200);
        expect(api.state.job('billing-run')).toMatchObject({ disabled: false, envSecrets: { PGPASSWORD: 'prod-db' } });
      }
    });
  });

  it('a change is not undone if the definition would then be invalid', () => {
    const api = harness();
    set(api, { name: 'a' });
    set(api, { name: 'a', concurrency: 'queue' });
    set(api, { name: 'a', concurrency: 'queue', queue_limit: 3 });
    const [, change] = read(api, '/v1/jobs/a/changes');
    const answer = api.send('POST', `/v1/jobs/a/changes/${change.id}/undo`);
    expect([answer.status, textOf(answer)]).toEqual([400, expect.stringContaining('queue_limit requires')]);
  });

  it('the history of a job is limited in number and size of its changes, and the list of deleted jobs is limited too', () => {
    const api = harness();
    for (let count = 0; count <= limits.changesPerJob + 5; count += 1) set(api, { name: 'busy', owner: `${count}` });
    expect(api.state.reader.jobChanges(jobName('busy'))).toHaveLength(limits.changesPerJob);
    for (const letter of 'abc') set(api, { name: 'busy', ...command(letter.repeat(limits.jobChangeCharacters * 0.4)) });
    const characters = api.state.reader
      .jobChanges(jobName('busy'))
      .reduce((sum, { former }) => sum + (former?.length ?? 0), 0);
    expect(characters).toBeLessThanOrEqual(limits.jobChangeCharacters);
    set(api, { name: 'busy', ...command('d'.repeat(limits.jobChangeCharacters)) });
    set(api, { name: 'busy' });
    expect(read(api, '/v1/jobs/busy/changes')[0]).toMatchObject({ type: 'changed', settings: [] });
    const fill = Math.floor(limits.jobChangeCharacters * 0.9);
    const most = Math.ceil(limits.deletedJobCharacters / fill);
    for (let count = 0; count <= most; count += 1) {
      set(api, { name: `large-${count}`, metadata: { text: 'x'.repeat(fill) } });
      api.send('DELETE', `/v1/jobs/large-${count}`);
    }
    expect(api.state.reader.deletedJob(jobName('large-0'))).toBeUndefined();
    expect(api.state.reader.deletedJob(jobName(`large-${most}`))?.by.who).toBe('local');
    expect(api.state.reader.single('deleted')?.characters).toBeLessThanOrEqual(limits.deletedJobCharacters);
  });
});
