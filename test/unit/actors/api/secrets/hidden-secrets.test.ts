import { beforeEach, expect, it } from 'vitest';
import { ApiHarness, header, textOf } from '../../../../support/api/api-harness.ts';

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
