import { beforeEach, describe, expect, it } from 'vitest';
import { ApiHarness, header, textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';
import { completeBulkChanges } from '../../../../support/state/bulk-changes.ts';

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
});

const mail = {
  name: 'report',
  schedule: '@daily',
  executor: 'http',
  executor_config: { url: 'http://localhost/', method: 'GET', headers: '["Authorization: Bearer hunter22"]' },
};
const warningOf = (target: string): string | null => header(api.send('GET', target), 'Carillon-Warning');

it('a list of jobs with masked secrets has a warning that it is not a backup', () => {
  api.send('POST', '/v1/jobs', {
    body: JSON.stringify({ ...mail, name: 'plain', executor: 'shell', executor_config: { command: 'echo ***' } }),
  });
  expect(warningOf('/v1/jobs')).toBeNull();
  api.send('POST', '/v1/jobs', { body: JSON.stringify(mail) });
  expect(warningOf('/v1/jobs')).toContain('use GET /v1/backup');
});

it('rejects a job with a hint if it contains a masked secret whose value the server does not have', () => {
  api.send('POST', '/v1/jobs', { body: JSON.stringify(mail) });
  const saved = textOf(api.send('GET', '/v1/jobs/report'));
  expect(saved).toContain('***');
  api.send('DELETE', '/v1/jobs/report');
  const refused = api.send('POST', '/v1/jobs', { body: saved });
  expect([refused.status, textOf(refused)]).toEqual([400, expect.stringContaining('GET /v1/jobs?secrets=shown')]);
});

it('a copy only gets the hidden secrets of a job that the caller may change, and the response hides them', () => {
  for (const name of ['report', 'billing-report'])
    api.send('POST', '/v1/jobs', { body: JSON.stringify({ ...mail, name }) });
  const copy = { ...JSON.parse(textOf(api.send('GET', '/v1/jobs/report'))), name: 'billing-copy' };
  const permissions = { name: 'billing', role: 'operator', jobs: 'billing-' };
  const { token } = JSON.parse(textOf(api.send('POST', '/v1/tokens', { body: JSON.stringify(permissions) })));
  api.asksForTokens = true;
  const request = { headers: { authorization: `Bearer ${token}` }, body: JSON.stringify(copy) };
  expect(api.send('POST', '/v1/jobs?secrets_from=report', request).status).toBe(400);
  const saved = api.send('POST', '/v1/jobs?secrets_from=billing-report', request);
  expect([saved.status, textOf(saved).includes('hunter22')]).toEqual([201, false]);
  expect(api.state.job('billing-copy')?.executorConfig).toEqual(mail.executor_config);
});

describe('a password in a command or a variable', () => {
  const config = { command: 'mysqldump -phunter22 shop', env: 'LEVEL=1,API_TOKEN=hunter33' };
  const dump = { name: 'dump', schedule: '@daily', executor: 'shell', executor_config: config };
  const read = (role: 'viewer' | 'runner' | 'operator', target: string): string =>
    textOf(api.send('GET', `/v1/${target}`, { headers: personWithRoles(api, [role, '']) }));
  beforeEach(() => void api.send('POST', '/v1/jobs', { body: JSON.stringify(dump) }));

  it.each(['jobs', 'jobs/dump', 'jobs/dump/version'])('is only in %s for those who may change the job', (target) => {
    // Each reader comes after another one has filled the cache.
    for (const role of ['viewer', 'operator', 'runner', 'operator'] as const)
      expect(read(role, target).match(/hunter\d+/g), role).toEqual(
        role === 'operator' ? ['hunter22', 'hunter33'] : null,
      );
  });

  it('is hidden from a person who is only the operator of other jobs', () => {
    const headers = personWithRoles(api, ['viewer', ''], ['operator', 'shop-']);
    expect(textOf(api.send('GET', '/v1/jobs/dump', { headers }))).toContain('mysqldump -p*** shop');
  });

  it("can't be found by a search", () => {
    expect(read('viewer', 'jobs?search=mysqldump')).toContain('"dump"');
    expect(read('viewer', 'jobs?search=hunt')).toBe('[]');
  });

  it('is kept if the masked job is saved, and is asked for in a new job or a trial', () => {
    const masked = JSON.parse(read('viewer', 'jobs/dump'));
    expect(api.send('POST', '/v1/jobs', { body: JSON.stringify({ ...masked, retries: 1 }) }).status).toBe(201);
    expect(api.state.job('dump')?.executorConfig).toEqual(config);
    expect(api.send('POST', '/v1/jobs', { body: JSON.stringify({ ...masked, name: 'copy' }) }).status).toBe(400);
    for (const key of ['command', 'env']) {
      const trial = api.send('POST', '/v1/jobs/dump/run', {
        body: JSON.stringify({ [key]: masked.executor_config[key] }),
      });
      expect([trial.status, textOf(trial)]).toEqual([400, expect.stringContaining('in place of a password')]);
    }
  });
});

/** Changes the settings of the job `report` in bulk, and returns them. */
function changeInBulk(config: object): unknown {
  const body = JSON.stringify({ action: 'change', names: ['report'], settings: { executor_config: config } });
  expect(api.send('POST', '/v1/bulk-changes', { body }).status).toBeLessThan(300);
  completeBulkChanges(api.state);
  return api.state.job('report')?.executorConfig;
}

it('a bulk change only keeps a hidden password for the same host', () => {
  api.send('POST', '/v1/jobs', { body: JSON.stringify(mail) });
  expect(changeInBulk({ url: 'http://other.example/' })).toEqual(mail.executor_config);
  expect(changeInBulk({ proxy: 'http://other.example:3128' })).toEqual(mail.executor_config);
  expect(changeInBulk({ url: 'http://localhost/new' })).toEqual({
    ...mail.executor_config,
    url: 'http://localhost/new',
  });
  const moved = { ...mail.executor_config, url: 'http://other.example/' };
  expect(changeInBulk(moved)).toEqual(moved);
});

describe("a customer's text that names a secret", () => {
  const body = `Hello \${secret.db}`;
  const save = (config: object) =>
    api.send('POST', '/v1/jobs', {
      body: JSON.stringify({ ...mail, executor_config: { ...mail.executor_config, ...config } }),
    });

  it.each([{ body }, { body: `${body} \${run.id}` }, { url: `http://localhost/?name=\${secret.db}` }])(
    'is refused in %j, with both ways out',
    (config) => {
      const refused = save(config);
      expect([refused.status, textOf(refused)]).toEqual([400, expect.stringMatching(/placeholders.*strict.*off/)]);
      expect(save({ ...config, placeholders: 'off' }).status).toBe(201);
    },
  );

  it('is refused in the short spelling, and in a bulk change', () => {
    const short = JSON.stringify({ name: 'short', schedule: '@daily', url: 'http://localhost/', method: 'POST', body });
    expect(textOf(api.send('POST', '/v1/jobs', { body: short }))).toContain('placeholders');
    save({});
    expect(changeInBulk({ body })).not.toHaveProperty('body');
    expect(changeInBulk({ body, placeholders: 'strict' })).toMatchObject({ body });
  });

  it('is accepted in a header, and in a setting that the stored job already has', () => {
    expect(save({ headers: `["X-Key: \${secret.db}"]` }).status).toBe(201);
    expect(save({ body, placeholders: 'strict' }).status).toBe(201);
    expect(save({ body, timeout: '5' }).status).toBe(201);
    expect(save({ body: `${body}!` }).status).toBe(400);
  });
});
