import { expect, it } from 'vitest';
import { limits } from '../../../../../actors/api/notifications/webhooks.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';

const problemOf = (webhook: object, name = 'ops'): string => {
  const answer = new ApiHarness().send('PUT', `/v1/webhooks/${name}`, { body: JSON.stringify(webhook) });
  return answer.status === 200 ? '' : JSON.parse(textOf(answer)).message;
};
const url = 'https://chat.example';

it.each<[string, object, string]>([
  ['without a URL', {}, 'url is missing'],
  ['with an invalid URL', { url: 'chat.example' }, 'must begin with https://'],
  ['with an invalid header', { url, headers: ['Authorization'] }, 'expected "Name: value"'],
  ['with an unknown variable', { url, body: '{{.Job}}' }, 'unknown field .Job; expected one of .Report'],
  ['with a body that is not valid JSON', { url, body: '{"text": {{.Text}}}' }, 'not valid JSON'],
  ['with an unknown secret', { url: '${secret.none}' }, 'carillon secrets set none'],
  ['that is too large', { url, body: 'x'.repeat(limits.webhookBytes) }, `at most ${limits.webhookBytes} bytes`],
])('a webhook %s is rejected', (_, webhook, problem) => {
  expect(problemOf(webhook)).toContain(problem);
});

it('a webhook can send plain text, and its name must be in lower case', () => {
  expect(problemOf({ url, headers: ['Content-Type: text/plain'], body: '{{.Message}}' })).toBe('');
  expect(problemOf({ url }, 'Ops')).toContain('lower-case letters');
});

it('a job with an unknown webhook is saved with a warning', () => {
  const api = new ApiHarness();
  api.send('PUT', '/v1/webhooks/ops', { body: JSON.stringify({ url }) });
  const warningsFor = (to: string): string => {
    const job = { name: 'a', schedule: '@manually', executor: 'shell', executor_config: { command: 'true' } };
    const answer = api.send('POST', '/v1/jobs', { body: JSON.stringify({ ...job, notify: { to: [to] } }) });
    return JSON.stringify(answer.headers);
  };
  expect(warningsFor('webhook:ops')).not.toContain('no webhook with this name');
  expect(warningsFor('webhook:oops')).toContain('webhook:oops, but there is no webhook with this name');
});

it('a secret can only be deleted when no webhook uses it any more', () => {
  const api = new ApiHarness();
  api.send('PUT', '/v1/secrets/chat', { body: '{"value":"https://chat.example"}' });
  api.send('PUT', '/v1/webhooks/ops', { body: '{"url":"${secret.chat}"}' });
  expect(JSON.parse(textOf(api.send('GET', '/v1/secrets')))).toMatchObject([{ name: 'chat', webhooks: ['ops'] }]);
  expect(api.send('DELETE', '/v1/secrets/chat').status).toBe(409);
  api.send('DELETE', '/v1/webhooks/ops');
  expect(api.send('DELETE', '/v1/secrets/chat').status).toBe(200);
});

it('a listed webhook can be sent back with another URL, but not under another name', () => {
  const api = new ApiHarness();
  api.send('PUT', '/v1/webhooks/ops', { body: '{"url":"https://old.example/"}' });
  const [listed] = JSON.parse(textOf(api.send('GET', '/v1/webhooks')));
  const body = JSON.stringify({ ...listed, url: 'https://new.example/' });
  expect(['ops', 'other'].map((name) => api.send('PUT', `/v1/webhooks/${name}`, { body }).status)).toEqual([200, 400]);
  expect(api.state.reader.list('webhooks')).toMatchObject([{ name: 'ops', url: 'https://new.example/' }]);
});
