import { describe, expect, it } from 'vitest';
import { fillPlaceholders } from '../../../../../src/state/jobs/params.ts';

const params: Readonly<Record<string, string>> = {
  day: '2026-12-01',
  count: '7',
  evil: '"}, "admin": true, "x": {"y": "${secret.key}',
  path: '../a b?c=d&e',
  up: '..',
  half: '\ud83d',
  base: 'https://s1:8080/v1',
};
const lookup = (kind: string, name: string): string | undefined =>
  kind === 'secret' ? { key: 'hush' }[name] : Object.hasOwn(params, name) ? params[name] : undefined;
const fill = (key: string, text: string): string | undefined => fillPlaceholders({ [key]: text }, lookup)[key];

describe('placeholders in executor settings', () => {
  it('are replaced if they are known, but never in commands or mounts', () => {
    expect(fill('topic', 'of-${param.day}-${secret.key}')).toBe('of-2026-12-01-hush');
    const others = '${param.other} ${secret.other} ${other} ${param.day';
    expect(fill('topic', others)).toBe(others);
    expect(fill('command', 'rm ${param.path}')).toBe('rm ${param.path}');
    expect(fill('mounts', '/srv/${param.day}:/in')).toBe('/srv/${param.day}:/in');
  });

  it('are replaced only once, so a parameter value cannot reveal a secret', () => {
    expect(fill('message', '${param.evil}')).toBe(params.evil);
  });

  it('placeholders in executor settings are percent-encoded within a URL', () => {
    expect(fill('url', 'http://a/${param.path}?day=${param.day}')).toBe(
      'http://a/..%2Fa%20b%3Fc%3Dd%26e?day=2026-12-01',
    );
    expect(fill('url', '${param.base}/jobs')).toBe('https://s1:8080/v1/jobs');
    expect(fill('url', 'http://a/${param.half}')).toBe('http://a/%EF%BF%BD');
    expect(fill('url', 'http://a/b/${param.up}/')).toBe('http://a/b/${param.up}/');
  });

  it('placeholders in executor settings are escaped within JSON', () => {
    const body = fill('body', '{"a": "it is ${param.evil}\\"", "b": ${param.count}, "c": ${param.evil}}') ?? '';
    expect(JSON.parse(body)).toEqual({ a: `it is ${params.evil}"`, b: 7, c: params.evil });
    expect(fill('headers', '["X-Day: ${param.day}"]')).toBe('["X-Day: 2026-12-01"]');
  });
});
