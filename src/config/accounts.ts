import { dirname, join } from 'node:path';
import { jobName, nodeName, stamp, wallNs } from '../common/units.ts';
import type { FluentServer } from '../notifications/fluent.ts';
import { templateData } from '../notifications/notifications.ts';
import {
  type ElasticCluster,
  headersOf,
  type MailAccount,
  type NotificationSettings,
  type S3Account,
  type SlackTeam,
  type Webhook,
} from '../notifications/settings.ts';
import { compileTemplate, TemplateError } from '../notifications/template.ts';
import { type ConfigFile, configPlaces, FileSyntaxError, formatReaders } from './file.ts';
import type { FlagNameOf } from './flag-table.ts';
import type { ConfigHost } from './host.ts';
import type { Settings } from './settings.ts';
import { scalarText } from './values.ts';

/**
 * Accounts on other servers. Jobs refer to them by name in their processors and in `notify`, so that jobs don't contain
 * passwords.
 */
export interface Accounts {
  readonly mail: Readonly<Record<string, MailAccount>>;
  readonly slack: Readonly<Record<string, SlackTeam>>;
  readonly elastic: Readonly<Record<string, ElasticCluster>>;
  readonly s3: Readonly<Record<string, S3Account>>;
  /** Configured with `FLUENTBIT_HOST`, `FLUENTBIT_PORT` and `FLUENTBIT_TAG`, as in Dkron. */
  readonly fluent: FluentServer;
}

const FLUENT_PORT = 24_224;

/** The endpoints of Alibaba, Tencent and Huawei, which refuse requests with the bucket in the path. */
const needsBucketInHost =
  /^(?:(?:s3\.)?oss-[^.]+\.aliyuncs\.com|cos\.[^.]+\.myqcloud\.com|obs\.[^.]+\.myhuaweicloud\.(?:com|eu))$/;

type Entry = ReadonlyMap<string, string>;

/**
 * Reads the files `dkron-processor-*.yml` of Dkron Pro, or `carillon-processor-*.yml`, from the folders in which the
 * main configuration file is searched for.
 */
export class AccountFiles {
  readonly problems: string[] = [];
  readonly #host: ConfigHost;
  readonly #places: readonly string[];

  constructor(host: ConfigHost, file: ConfigFile) {
    this.#host = host;
    this.#places = [...(file.path === null ? [] : [dirname(file.path)]), ...configPlaces(host)];
  }

  read(): Accounts {
    return {
      mail: this.#file('email', ['host'], (entry) => ({
        host: textOf(entry, 'host'),
        port: Number(textOf(entry, 'port', '25')),
        username: textOf(entry, 'username'),
        password: textOf(entry, 'password'),
        from: textOf(entry, 'from'),
        subjectPrefix: textOf(entry, 'subjectprefix'),
      })),
      slack: this.#file('slack', ['webhook_url'], (entry) => ({
        webhookUrl: textOf(entry, 'webhook_url'),
        botName: textOf(entry, 'bot_name'),
      })),
      elastic: this.#file('elasticsearch', [], (entry) => ({
        urls: textOf(entry, 'url', 'http://localhost:9200')
          .split(',')
          .map((url) => url.trim()),
        index: textOf(entry, 'index', 'dkron_logs'),
        indexDateFormat: textOf(entry, 'index_date_format'),
        username: textOf(entry, 'username'),
        password: textOf(entry, 'password'),
      })),
      s3: this.#file('s3', ['bucket'], (entry) => this.#s3Account(entry)),
      fluent: this.#fluent(),
    };
  }

  #s3Account(entry: Entry): S3Account {
    const refuse = (problem: string): void => void this.problems.push(`carillon-processor-s3.yml: ${problem}`);
    const [bucket, region] = [textOf(entry, 'bucket'), textOf(entry, 'region', 'us-east-1')];
    const endpoint = textOf(entry, 'endpoint', `https://s3.${region}.amazonaws.com`);
    const host = isWebUrl(endpoint) ? new URL(endpoint).hostname : null;
    if (host === null) refuse(`the endpoint ${endpoint} is not a URL such as https://s3.example.com`);
    const style = textOf(entry, 'addressing_style', needsBucketInHost.test(host ?? '') ? 'virtual' : 'path');
    if (style !== 'path' && style !== 'virtual') refuse(`addressing_style is ${style}; expected path or virtual`);
    if (
      style === 'virtual' &&
      host !== null &&
      !(/^[a-z0-9.-]+$/.test(bucket) && URL.canParse(`http://${bucket}.${host}`))
    )
      refuse(`${bucket}.${host} is not a host name; check the bucket, or set addressing_style: path`);
    const credentials = {
      accessKey: textOf(entry, 'access_key'),
      secretKey: textOf(entry, 'secret_key'),
      sessionToken: textOf(entry, 'session_token'),
    };
    const hasKeys = Object.values(credentials).some((value) => value !== '');
    if (hasKeys && (credentials.accessKey === '' || credentials.secretKey === ''))
      refuse(`set both access_key and secret_key for the bucket ${bucket}, or neither to use the role of the machine`);
    return {
      endpoint,
      region,
      bucket,
      prefix: textOf(entry, 'prefix'),
      isBucketInHost: style === 'virtual',
      credentials: hasKeys ? credentials : null,
    };
  }

  #fluent(): FluentServer {
    const { FLUENTBIT_HOST: host = '', FLUENTBIT_PORT: port = '', FLUENTBIT_TAG: tag = '' } = this.#host.environment;
    const isPort = /^[0-9]+$/.test(port) && Number(port) > 0 && Number(port) < 65_536;
    if (port !== '' && !isPort)
      this.problems.push(`FLUENTBIT_PORT: ${port} is not a valid port; expected a port such as ${FLUENT_PORT}`);
    return { host: host || '127.0.0.1', port: isPort ? Number(port) : FLUENT_PORT, tag: tag || 'dkron' };
  }

  #file<Account>(
    processor: string,
    needed: readonly string[],
    accountOf: (entry: Entry) => Account,
  ): Record<string, Account> {
    const accounts: Record<string, Account> = {};
    for (const path of this.#places.flatMap((place) => pathsOf(place, processor))) {
      const entries = this.#entries(path);
      if (entries === undefined) continue;
      for (const [name, entry] of entries) {
        const lacking = needed.filter((key) => textOf(entry, key) === '');
        if (lacking.length > 0) this.problems.push(`${path}: ${name} is missing ${lacking.join(', ')}`);
        accounts[name] = accountOf(entry);
      }
      break;
    }
    return accounts;
  }

  /**
   * Reads the accounts in a file. Returns undefined if the file doesn't exist or the node's user has no access to it.
   */
  #entries(path: string): ReadonlyMap<string, Entry> | undefined {
    let text: string | undefined;
    try {
      text = this.#host.readFile(path);
    } catch {
      return undefined;
    }
    if (text === undefined) return undefined;
    try {
      const written = formatReaders.get('yml')?.(text) ?? new Map<string, unknown>();
      return new Map([...written].map(([name, value]) => [name, entryOf(value)]));
    } catch (error) {
      if (!(error instanceof FileSyntaxError)) throw error;
      this.problems.push(`${path}:${error.line}: ${error.message}`);
      return new Map();
    }
  }
}

const pathsOf = (place: string, processor: string): readonly string[] =>
  ['carillon', 'dkron'].flatMap((program) =>
    ['yml', 'yaml'].map((ending) => join(place, `${program}-processor-${processor}.${ending}`)),
  );

/** Keys are converted to lower case, as in Dkron. */
function entryOf(value: unknown): Entry {
  if (typeof value !== 'object' || value === null) return new Map();
  return new Map(Object.entries(value).map(([key, item]) => [key.toLowerCase(), scalarText(item) ?? '']));
}

const textOf = (entry: Entry, key: string, standard = ''): string => {
  const text = entry.get(key) ?? '';
  return text === '' ? standard : text;
};

/** Reads the settings for notifications. For each invalid setting, calls `refuse` with the reason. */
export function readNotifications(
  settings: Settings,
  accounts: Accounts,
  refuse: (flag: string, problem: string) => void,
): NotificationSettings {
  const template = (flag: FlagNameOf<'string'>): string => {
    const text = settings.text(flag);
    const problem = templateProblem(text);
    if (problem !== null) refuse(flag, problem);
    return text;
  };
  const webhook = (
    endpointFlag: 'webhook-endpoint' | 'pre-webhook-endpoint',
    payloadFlag: 'webhook-payload' | 'pre-webhook-payload',
    headersFlag: 'webhook-headers' | 'pre-webhook-headers',
  ): Webhook | null => {
    const old = endpointFlag === 'webhook-endpoint' ? settings.text('webhook-url') : '';
    const endpoint = settings.text(endpointFlag) || old;
    const payload = template(payloadFlag);
    const headers = headersOf(settings.list(headersFlag), (problem) => refuse(headersFlag, problem));
    if (endpoint === '') {
      if (payload !== '')
        refuse(
          payloadFlag,
          `it has no effect without --${endpointFlag}: also set --${endpointFlag}, or remove this setting`,
        );
      return null;
    }
    if (!isWebUrl(endpoint)) refuse(endpointFlag, `${endpoint} is not a valid URL; expected http://… or https://…`);
    return { endpoint, payload, headers };
  };
  const cronitorEndpoint = settings.text('cronitor-endpoint').replace(/\/+$/, '');
  if (cronitorEndpoint !== '' && !isWebUrl(cronitorEndpoint)) {
    refuse('cronitor-endpoint', `${cronitorEndpoint} is not a valid URL; expected https://…`);
  }
  return {
    mail: readMail(settings, template('mail-payload'), refuse),
    preWebhook: webhook('pre-webhook-endpoint', 'pre-webhook-payload', 'pre-webhook-headers'),
    webhook: webhook('webhook-endpoint', 'webhook-payload', 'webhook-headers'),
    cronitorEndpoint,
    slackTeams: accounts.slack,
  };
}

const defaultMailPort = 25;

function readMail(
  settings: Settings,
  payload: string,
  refuse: (flag: string, problem: string) => void,
): NotificationSettings['mail'] {
  const host = settings.text('mail-host');
  const port = settings.integer('mail-port');
  if (port < 0 || port > 65_535) refuse('mail-port', `${port} is not between 0 and 65535`);
  if (host === '') return null;
  const account = {
    host,
    port: port === 0 ? defaultMailPort : port,
    username: settings.text('mail-username'),
    password: settings.text('mail-password'),
    from: settings.text('mail-from'),
    subjectPrefix: settings.text('mail-subject-prefix'),
  };
  return { account, payload };
}

const isWebUrl = (text: string): boolean => /^https?:\/\/[^/]/.test(text) && URL.canParse(text);

/**
 * Renders the template with sample values, so that the node reports errors in it at startup, and not only when a job
 * fails.
 */
function templateProblem(template: string): string | null {
  const times = { startedAtNs: wallNs(1n), finishedAtNs: wallNs(2n), outcome: 'success', node: nodeName('n') } as const;
  const run = { ...times, job: jobName('j'), id: '1-n', runStamp: stamp(1n), attempt: 1, output: '', attempts: [] };
  try {
    compileTemplate(template)(templateData(run, nodeName('n')));
    return null;
  } catch (error) {
    if (error instanceof TemplateError) return error.message;
    throw error;
  }
}
