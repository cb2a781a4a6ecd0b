import type { S3Credentials } from './s3-credentials.ts';
import type { S3Account } from './settings.ts';

export interface S3Request {
  readonly method: 'GET' | 'HEAD' | 'PUT';
  readonly url: URL;
  /** Additional headers to sign, by name in lower case. */
  readonly headers: Readonly<Record<string, string>>;
}

export interface SigningKeys extends S3Credentials {
  readonly region: string;
}

/** Encodes all characters except letters, digits and `-._~`. */
const encode = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`);

/** Returns the URL of the object that contains the output of an attempt. */
export function outputUrl(
  { endpoint, bucket, isBucketInHost, prefix }: S3Account,
  job: string,
  attemptId: string,
): URL {
  const folder = prefix.split('/').filter((part) => part !== '');
  const path = [...(isBucketInHost ? [] : [bucket]), ...folder, job, `${attemptId}.log`].map(encode).join('/');
  const url = new URL(`${endpoint.replace(/\/+$/, '')}/${path}`);
  if (isBucketInHost) url.hostname = `${bucket}.${url.hostname}`;
  return url;
}

/** Returns the account that the processor's settings select. Without a name, it is the first one. */
export function findS3Account(
  accounts: Readonly<Record<string, S3Account>>,
  settings: Readonly<Record<string, string>>,
): S3Account | undefined {
  const { config: name = '' } = settings;
  if (name === '') return Object.values(accounts)[0];
  return Object.hasOwn(accounts, name) ? accounts[name] : undefined;
}

export const unknownS3Account = (name = ''): string =>
  `carillon-processor-s3.yml has no ${name === '' ? 'account' : `account ${JSON.stringify(name)}`}`;
