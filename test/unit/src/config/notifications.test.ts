import { describe, expect, it } from 'vitest';
import { loadConfig } from '../../../../src/config/load.ts';
import { ConfigError } from '../../../../src/config/values.ts';
import { fakeConfigHost, given } from '../../../support/fakes/config-host.ts';

type Flags = Readonly<Record<string, string>>;

const load = async (flags: Flags, files: Readonly<Record<string, string>> = {}) =>
  (await loadConfig(given({ server: 'true', ...flags }), fakeConfigHost({ files }))).config;

describe('notification settings', () => {
  it('notification settings are read from the same flags as in Dkron', async () => {
    const { notifications } = await load({
      'mail-host': 'mx',
      'mail-username': 'u',
      'webhook-url': 'http://old/x',
      'webhook-headers': 'Host: inner,X-A: b:c',
      'cronitor-endpoint': 'https://cronitor.link/p/key/',
    });
    expect(notifications).toEqual({
      mail: {
        account: { host: 'mx', port: 25, username: 'u', password: '', from: '', subjectPrefix: '[Dkron]' },
        payload: '',
      },
      preWebhook: null,
      webhook: { endpoint: 'http://old/x', payload: '', headers: { Host: 'inner', 'X-A': 'b:c' } },
      cronitorEndpoint: 'https://cronitor.link/p/key',
      slackTeams: {},
    });
  });

  it.each<[Flags, string]>([
    [
      { 'webhook-endpoint': 'x.example' },
      '--webhook-endpoint: x.example is not a valid URL; expected http://… or https://…',
    ],
    [
      { 'webhook-payload': 'x' },
      '--webhook-payload: it has no effect without --webhook-endpoint: also set --webhook-endpoint, or remove this setting',
    ],
    [{ 'mail-payload': '{{.Job}}' }, '--mail-payload: unknown field .Job; expected one of .Report'],
    [{ 'mail-payload': '{{if .JobName}}' }, '--mail-payload: {{if}} has no {{end}}'],
    [
      { 'webhook-endpoint': 'http://a', 'webhook-headers': 'nope' },
      '"nope" is not a valid header; expected "Name: value"',
    ],
    [{ 'mail-port': '70000' }, '--mail-port: 70000 is not between 0 and 65535'],
  ])('prevent the start if they are invalid: %j', async (flags, sentence) => {
    await expect(load(flags)).rejects.toThrow(sentence);
    await expect(load(flags)).rejects.toBeInstanceOf(ConfigError);
  });
});

describe('StatsD servers', () => {
  it('the addresses of StatsD servers are read from the StatsD and DogStatsD flags', async () => {
    const flags = { 'statsd-addr': '127.0.0.1', 'dog-statsd-addr': '10.0.0.1:99', 'dog-statsd-tags': 'env:a,b' };
    expect((await load(flags)).statsd).toEqual([
      { host: '127.0.0.1', port: 8_125, dialect: { type: 'statsd' } },
      { host: '10.0.0.1', port: 99, dialect: { type: 'dogstatsd', tags: ['env:a', 'b'] } },
    ]);
  });

  it("don't prevent the start if their host name can't be resolved", async () => {
    expect((await load({ 'statsd-addr': 'nowhere:1' })).statsd).toMatchObject([{ host: 'nowhere', port: 1 }]);
  });
});

describe('accounts for notifications and processors', () => {
  it("are read from Dkron Pro's files next to the configuration file", async () => {
    const { accounts, notifications } = await load(
      { config: '/srv/c.yml' },
      {
        '/srv/c.yml': 'datacenter: a\n',
        '/srv/dkron-processor-email.yml': 'p1: { host: smtp.example, port: 587, subjectPrefix: "[S] " }\n',
        '/etc/dkron/dkron-processor-slack.yml': 'team1: { webhook_url: http://s/x, bot_name: Bell }\n',
        '/etc/dkron/dkron-processor-elasticsearch.yml': "es1: { index: l, index_date_format: '2006-01-02' }\n",
      },
    );
    expect(accounts.mail.p1).toEqual({
      host: 'smtp.example',
      port: 587,
      username: '',
      password: '',
      from: '',
      subjectPrefix: '[S] ',
    });
    expect(notifications.slackTeams).toEqual({ team1: { webhookUrl: 'http://s/x', botName: 'Bell' } });
    expect(accounts.elastic.es1).toMatchObject({ urls: ['http://localhost:9200'], indexDateFormat: '2006-01-02' });
  });

  const s3Account = async (keys: string) =>
    (await load({}, { '/etc/dkron/carillon-processor-s3.yml': `a: { bucket: logs, ${keys} }\n` })).accounts.s3.a;

  it.each([
    ['endpoint: https://oss-cn-hangzhou.aliyuncs.com', true],
    ['endpoint: https://cos.ap-guangzhou.myqcloud.com', true],
    ['endpoint: https://obs.cn-north-4.myhuaweicloud.com', true],
    ['endpoint: https://mine.oss-cn-hangzhou.aliyuncs.com', false],
    ['endpoint: https://minio.example.com', false],
    ['endpoint: https://minio.example.com, addressing_style: virtual', true],
  ])('decides where the bucket belongs for %s', async (keys, isBucketInHost) => {
    expect(await s3Account(keys)).toMatchObject({ isBucketInHost, credentials: null });
  });

  it('reads temporary keys for S3', async () => {
    const account = await s3Account('access_key: a, secret_key: b, session_token: c');
    expect(account?.credentials).toEqual({ accessKey: 'a', secretKey: 'b', sessionToken: 'c' });
  });

  it.each([
    ['access_key: a', 'set both access_key and secret_key for the bucket logs, or neither'],
    ['addressing_style: host', 'addressing_style is host; expected path or virtual'],
    ['endpoint: "http://10.0.0.1", addressing_style: virtual', 'logs.10.0.0.1 is not a host name'],
  ])('refuses an S3 account with %s', async (keys, problem) => {
    await expect(s3Account(keys)).rejects.toThrow(problem);
  });

  it("a node doesn't start if the settings of an account are incomplete", async () => {
    const file = '/etc/dkron/dkron-processor-slack.yml';
    await expect(load({}, { [file]: 'team1: { bot: x }\n' })).rejects.toThrow(`${file}: team1 is missing webhook_url`);
    await expect(load({}, { [file]: 'a: b: c\n' })).rejects.toThrow(`${file}:1: `);
  });
});
