import type { S3Credentials } from './s3-credentials.ts';

/**
 * A webhook. `payload` is a template for the request body. If it is empty, the body is JSON with the details of the
 * run.
 */
export interface Webhook {
  readonly endpoint: string;
  readonly payload: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** Settings for notifications about all jobs, and the accounts that are used to send them. */
export interface NotificationSettings {
  /** Settings for emails to job owners. Null if there is no mail server. */
  readonly mail: { readonly account: MailAccount; readonly payload: string } | null;
  readonly preWebhook: Webhook | null;
  readonly webhook: Webhook | null;
  /** URL of Cronitor's API. Empty if it isn't configured. */
  readonly cronitorEndpoint: string;
  /** Slack teams by the name that jobs use. */
  readonly slackTeams: Readonly<Record<string, SlackTeam>>;
}

/** Whether notifications are sent for every run, even if the job has no `notify` setting. */
export const reportsEveryRun = ({ mail, preWebhook, webhook, cronitorEndpoint }: NotificationSettings): boolean =>
  mail !== null || preWebhook !== null || webhook !== null || cronitorEndpoint !== '';

/** Parses headers in the form `Name: value`. */
export function headersOf(
  written: readonly string[],
  refuse: (problem: string) => void,
): Readonly<Record<string, string>> {
  const headers: Record<string, string> = {};
  for (const header of written) {
    if (header === '') continue;
    const [, name, value = ''] = /^([!#$%&'*+\-.^_`|~0-9A-Za-z]+)\s*:(.*)$/.exec(header) ?? [];
    if (name === undefined) refuse(`${JSON.stringify(header)} is not a valid header; expected "Name: value"`);
    else headers[name.toLowerCase() === 'host' ? 'Host' : name] = value.trim();
  }
  return headers;
}

/**
 * The default of `--mail-subject-prefix`, which is the same as in Dkron. It is only used for emails with a configured
 * template.
 */
export const dkronSubjectPrefix = '[Dkron]';

/** A mail server, and how to format emails. */
export interface MailAccount {
  readonly host: string;
  readonly port: number;
  /** User name and password for the mail server. Both are empty if no authentication is needed. */
  readonly username: string;
  readonly password: string;
  /** Sender address. Empty for `carillon@` followed by the host name. */
  readonly from: string;
  readonly subjectPrefix: string;
}

export interface SlackTeam {
  readonly webhookUrl: string;
  /** Sender name of the messages. Empty for the webhook's default. */
  readonly botName: string;
}

/** A bucket in S3-compatible storage. */
export interface S3Account {
  /** URL of the storage, without the bucket. */
  readonly endpoint: string;
  readonly region: string;
  readonly bucket: string;
  /** The folder for outputs. Empty for none. */
  readonly prefix: string;
  /** Whether requests go to `BUCKET.HOST/…` instead of `HOST/BUCKET/…`. */
  readonly isBucketInHost: boolean;
  /** Null to use the credentials of the machine. */
  readonly credentials: S3Credentials | null;
}

export interface ElasticCluster {
  /** URLs of the nodes of the Elasticsearch cluster. Any of them can be used. */
  readonly urls: readonly string[];
  readonly index: string;
  /**
   * Format of the date that is appended to the index name, in Go's notation, such as `2006-01-02`. Empty if no date is
   * appended.
   */
  readonly indexDateFormat: string;
  readonly username: string;
  readonly password: string;
}
