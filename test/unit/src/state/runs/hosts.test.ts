import { expect, it } from 'vitest';
import { fillHost, hostOf } from '../../../../../src/state/runs/calls/hosts.ts';

const hostIn = (url: string) => hostOf({ executor: 'http', executorConfig: { url } });

it.each([
  ['https://App.Example.com/a/b?c=d', 'app.example.com'],
  ['http://app:8080?next=http://other/', 'app:8080'],
  ['https://ann:p@ss@app/mail@example.com', 'app'],
  ['http://[::1]:81/', '[::1]:81'],
  ['${secret.Hook}', '${secret.Hook}'],
  ['', ''],
])('the host of %s is %s', (url, host) => {
  expect(hostIn(url)).toBe(host);
});

it('a job that sends no request has no host', () => {
  expect(hostOf({ executor: 'shell', executorConfig: { url: 'http://app/' } })).toBeUndefined();
});

it('a placeholder can stand for a part of the host, or for the beginning of the URL', () => {
  const values: Readonly<Record<string, string>> = { base: 'https://ann:secret@API.example.com/v1', customer: 'acme' };
  const filled = (url: string) => fillHost(hostIn(url) ?? '', (_, name) => values[name]);
  expect(filled('${var.base}/sync')).toBe('api.example.com');
  expect(filled('https://${param.customer}.example.com/sync')).toBe('acme.example.com');
  expect(filled('${secret.hook}/sync')).toBe('${secret.hook}');
});
