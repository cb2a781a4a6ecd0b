import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { processorNames } from '../../../../../src/state/jobs/executors.ts';
import { JobSecrets, secretKeys, type WithSecrets } from '../../../../../src/state/secrets/job-secrets.ts';

const secrets = new JobSecrets({ executors: { mine: ['pin'] }, processors: {} });

const job = (executor: string, config: Readonly<Record<string, string>>): WithSecrets => ({
  executor,
  executorConfig: config,
  processors: null,
  notify: null,
});

const shown: readonly (readonly [executor: string, key: string, value: string, shown: string])[] = [
  ['shell', 'command', 'curl -u ann:pw https://ann:pw@host', 'curl -u ann:*** https://ann:***@host'],
  ['container', 'env', `AUTH=true,PW=one,TOKEN=\${param.t}`, `AUTH=true,PW=***,TOKEN=\${param.t}`],
  ['kubernetes', 'env_json', '{"A":"a,b","DB":"db://u:pw@a,b"}', '{"A":"a,b","DB":"db://u:***@a,b"}'],
  ['shell', 'env_json', '{"A":"a,b","ARGS":"--token=\\"a,b\\""}', '{"A":"a,b","ARGS":"***"}'],
  ['shell', 'env', 'TOKEN=x', 'TOKEN=***'],
  ['http', 'url', 'https://ann:pw@host:81/a?b=c&token=t1&d=e#f', 'https://***@host:81/a?b=c&token=***&d=e#f'],
  ['http', 'url', 'https://host/@me?at=a@b', 'https://host/@me?at=a@b'],
  ['http', 'headers', '["Accept: a/b", "Authorization: Bearer 1\\"2"]', '["Accept: a/b", "Authorization: ***"]'],
  ['http', 'headers', 'Authorization: Bearer 12', '***'],
  ['http', 'url', `https://host/?token=\${secret.a-b}&key=k`, `https://host/?token=\${secret.a-b}&key=***`],
  ['http', 'headers', `["Authorization: Bearer \${secret.a}"]`, `["Authorization: Bearer \${secret.a}"]`],
  ['http', 'body', '{"password":"x"}', '{"password":"x"}'],
  ['kafka', 'saslPassword', 'pw', '***'],
  ['kafka', 'saslPassword.file', '/run/pw', '/run/pw'],
  ['kafka', 'key', 'k', 'k'],
  ['nats', 'url', 'nats://a:b@one:4222,nats://token@two', 'nats://***@one:4222,nats://***@two'],
  ['nats', 'password', '', ''],
  ['rabbitmq', 'url', 'amqp://ann:p/w@host/v', 'amqp://***@host/v'],
  ['grpc', 'headers', '["x-api-key: 12"]', '["x-api-key: ***"]'],
  ['mine', 'pin', '1234', '***'],
  ['mine', 'apiKey', '1234', '***'],
  ['mine', 'dsn', 'postgres://u:p@h/d', '***'],
  ['mine', 'target', 'ftp://u:p@h/d', 'ftp://***@h/d'],
  ['mine', 'note', 'mail ann@host', 'mail ann@host'],
];

describe('job secrets', () => {
  it.each(shown)('%s: %s %s is displayed as %s', (executor, key, value, expected) => {
    const stored = job(executor, { [key]: value });
    const hidden = secrets.hide(stored);
    expect(hidden.executorConfig?.[key]).toBe(expected);
    expect(secrets.keep(hidden, stored)).toMatchObject({ ok: true, job: { executorConfig: { [key]: value } } });
  });

  it("secrets of processors are masked and restored by processor name, including a webhook's path and query", () => {
    const stored = {
      ...job('shell', {}),
      processors: { webhook: { url: 'https://hooks.example/a/b?c', forward: 'true' }, log: null, own: { secret: 's' } },
    };
    const hidden = secrets.hide(stored);
    expect(hidden.processors).toEqual({
      webhook: { url: 'https://hooks.example/***', forward: 'true' },
      log: null,
      own: { secret: '***' },
    });
    expect(secrets.keep(hidden, stored)).toEqual({ ok: true, job: stored });
    expect(secrets.keep(hidden, undefined)).toEqual({ ok: false, key: 'processors.webhook.url' });
  });

  it('secrets in the webhook addresses of `notify` are masked, and restored even if the list has changed', () => {
    const slack = 'slack:https://hooks.example/';
    const to = ['mail:a@b', `${slack}T1/x`, `not_run:${slack}T2/y`, 'slack:#ops'];
    const stored = { ...job('shell', {}), notify: { on: ['failure'], to } };
    const hidden = secrets.hide(stored);
    expect(hidden.notify.to).toEqual([to[0], `${slack}***`, `not_run:${slack}***`, to[3]]);
    expect(secrets.keep(hidden, stored)).toEqual({ ok: true, job: stored });
    const more = {
      ...hidden,
      notify: { ...hidden.notify, to: ['webhook:https://new/1', ...hidden.notify.to.slice(1)] },
    };
    expect(secrets.keep(more, stored)).toMatchObject({
      job: { notify: { to: ['webhook:https://new/1', to[1], to[2], to[3]] } },
    });
    expect(secrets.keep(hidden, undefined)).toEqual({ ok: false, key: 'notify.to' });
  });

  it('can be replaced individually while masked ones keep their values', () => {
    const stored = job('http', { url: 'https://a:b@one/', headers: '["Authorization: x","Cookie: y"]' });
    const sent = job('http', { url: 'https://***@one/two', headers: '["Cookie: ***", "Authorization: new"]' });
    expect(secrets.keep(sent, stored)).toMatchObject({
      job: { executorConfig: { url: 'https://a:b@one/two', headers: '["Cookie: y", "Authorization: new"]' } },
    });
  });

  it('cannot be restored if the executor has changed, and the error names their key', () => {
    const sent = job('kafka', { saslPassword: '***' });
    expect(secrets.keep(sent, job('nats', { saslPassword: 'x' }))).toEqual({
      ok: false,
      key: 'executor_config.saslPassword',
    });
    expect(secrets.keep(job('shell', { command: 'echo ***' }), undefined).ok).toBe(true);
  });

  it('are declared for every built-in processor', () => {
    expect(Object.keys(secretKeys.processors).sort()).toEqual([...processorNames].sort());
  });

  it('are unchanged after a masked job is sent back, for any value', () => {
    const piece = fc.constantFrom('//', ':', '@', '/', '?', '&', '=', ',', 'a', 'token', '1', '#', '"', '\\', ' ', '[');
    const value = fc.oneof(
      fc.array(piece, { maxLength: 14 }).map((pieces) => pieces.join('')),
      fc
        .array(fc.tuple(fc.constantFrom('Cookie: ', 'Accept:', 'token:', ''), fc.string()))
        .map((headers) => JSON.stringify(headers.map((header) => header.join('')))),
    );
    const places = Object.entries(secretKeys.executors).flatMap(([name, row]) =>
      Object.keys(row).map((key) => [name, key] as const),
    );
    const any = fc.oneof(fc.constantFrom(...places), fc.constant(['mine', 'target'] as const));
    fc.assert(
      fc.property(any, value, ([executor, key], text) => {
        fc.pre(!text.includes('***'));
        const stored = job(executor, { [key]: text });
        expect(secrets.keep(secrets.hide(stored), stored)).toMatchObject({ ok: true, job: stored });
      }),
      { numRuns: 500 },
    );
  });
});

it('the command and the variables of a job are unchanged after the masked job is sent back', () => {
  const piece = fc.constantFrom(
    ...'mysql -p|curl -u |https://|PASS=|?key=|--token |a|/|:|@|,|;|$|"|\'|\\| '.split('|'),
  );
  const text = fc.array(piece, { maxLength: 14 }).map((pieces) => pieces.join(''));
  fc.assert(
    fc.property(text, text, (command, env) => {
      const stored = job('shell', { command, env, env_json: JSON.stringify({ PW: env, ARGS: command }) });
      expect(secrets.keep(secrets.hide(stored), stored)).toMatchObject({ ok: true, job: stored });
    }),
    { numRuns: 500 },
  );
});

describe('lists with several equal masks', () => {
  const [first, second, mask] = ['T1/aaa', 'T2/bbb', '***'].map((path) => `slack:https://hooks.example/${path}`);
  const notifying = (...to: readonly (string | undefined)[]) => ({
    ...job('shell', {}),
    notify: { to: to.map(String) },
  });
  const recipientsAfter = (...to: readonly (string | undefined)[]) => {
    const kept = secrets.keep(notifying(...to), notifying(first, second));
    return kept.ok ? kept.job.notify.to : null;
  };

  it('refuses to guess which recipient was deleted or replaced', () => {
    expect(recipientsAfter(mask)).toBeNull();
    expect(recipientsAfter(mask, 'slack:https://hooks.example/new')).toBeNull();
  });

  it('restores recipients if each stored one is accounted for', () => {
    expect(recipientsAfter(mask, 'mail:ann', mask)).toEqual([first, 'mail:ann', second]);
    expect(recipientsAfter(mask, first)).toEqual([second, first]);
    expect(recipientsAfter(second)).toEqual([second]);
  });

  it.each([
    ['nats', 'url', 'nats://u:1@a,nats://u:2@b', 'nats://***@b', 'nats://u:2@b'],
    ['nats', 'url', 'nats://u:1@a,nats://u:2@b', 'nats://***@b,nats://***@a', 'nats://u:2@b,nats://u:1@a'],
    ['nats', 'url', 'nats://u:1@a,nats://u:2@b', 'nats://***@c', null],
    ['nats', 'url', 'nats://u:1@a,nats://u:1@b', 'nats://***@c', null],
    ['http', 'headers', '["Cookie: a","Cookie: b"]', '["Cookie: ***"]', null],
    ['http', 'url', 'http://a/?token=1&token=2', 'http://a/?token=***', null],
    ['shell', 'command', 'mysql -u a -pOne; mysql -u b -pTwo', 'mysql -u b -p***', 'mysql -u b -pTwo'],
  ])('%s, %s: after %s, %s becomes %s', (executor, key, stored, sent, expected) => {
    const jobWith = (value: string) => ({ ...job(executor, { [key]: value }), metadata: { crontab: 'db1' } });
    const kept = secrets.keep(jobWith(sent), jobWith(stored));
    expect(kept.ok ? kept.job.executorConfig?.[key] : null).toBe(expected);
  });
});

it('a copy of a crontab job does not get its passwords, which would be visible there', () => {
  const original = { ...job('shell', { command: 'mysql -pOne' }), metadata: { crontab: 'db1' } };
  const copy = job('shell', { command: 'mysql -p***' });
  expect(secrets.keepInCopy(copy, original)).toEqual({ ok: false, key: 'executor_config.command' });
});

describe('a hidden password is only kept for the same host', () => {
  const jobFor = (config: Record<string, string>) => job('http', config);
  const stored = jobFor({ url: 'https://app.example/a', headers: '["Authorization: Bearer s3cret"]' });
  const edited = (change: Record<string, string>) =>
    secrets.keep(jobFor({ ...secrets.hide(stored).executorConfig, ...change }), stored);

  it.each(['https://APP.example:8443/b?x=1,2', 'https://app.example'])('keeps it for %s', (url) => {
    expect(edited({ url })).toEqual({ ok: true, job: jobFor({ ...stored.executorConfig, url }) });
  });

  it.each([
    { url: 'https://other.example/a' },
    { url: 'https://app.example@other.example/a' },
    { url: 'https://other.example/?https://app.example' },
    { proxy: 'http://other.example:3128' },
  ])('asks for it again with %j', (change) => {
    expect(edited(change)).toEqual({ ok: false, key: 'executor_config.headers' });
  });
});
