import { createHash, createHmac } from 'node:crypto';
import type { S3Credentials } from './s3-credentials.ts';
import type { S3Account } from './settings.ts';

/*
 * Signature Version 4, with which S3-compatible storage authenticates requests. Only what Carillon needs is implemented,
 * because the official client would add more than a hundred packages.
 */

export interface S3Request {
  readonly method: 'GET' | 'HEAD' | 'PUT';
  readonly url: URL;
  /** Additional headers to sign, by name in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** The SHA-256 hash of the body in hexadecimal. Default: the body isn't signed, so it can be sent while it is read. */
  readonly bodyHash?: string;
}

export interface SigningKeys extends S3Credentials {
  readonly region: string;
}

const UNSIGNED = 'UNSIGNED-PAYLOAD';
const ALGORITHM = 'AWS4-HMAC-SHA256';

/** Encodes all characters except letters, digits and `-._~`. */
const encode = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`);

const hmac = (key: string | Buffer, text: string): Buffer => createHmac('sha256', key).update(text).digest();
const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');

/** Returns the time in the form `20130524T000000Z`. */
const stampOf = (nowMs: number): string => new Date(nowMs).toISOString().replace(/[-:]|\.\d+/g, '');

const scopeOf = ({ region }: SigningKeys, stamp: string): string => `${stamp.slice(0, 8)}/${region}/s3/aws4_request`;

function signatureOf(
  { method, url, headers }: S3Request,
  keys: SigningKeys,
  { stamp, bodyHash }: { readonly stamp: string; readonly bodyHash: string },
): string {
  const names = Object.keys(headers).sort();
  const query = [...url.searchParams].map(([name, value]) => `${encode(name)}=${encode(value)}`).sort();
  const request = [
    method,
    url.pathname,
    query.join('&'),
    ...names.map((name) => `${name}:${headers[name]?.trim()}`),
    '',
    names.join(';'),
    bodyHash,
  ].join('\n');
  const scope = scopeOf(keys, stamp);
  const key = scope.split('/').reduce<string | Buffer>((last, part) => hmac(last, part), `AWS4${keys.secretKey}`);
  return hmac(key, [ALGORITHM, stamp, scope, sha256(request)].join('\n')).toString('hex');
}

/** Returns all headers of the request except `host`, which the HTTP client adds. */
export function signRequest(request: S3Request, keys: SigningKeys, nowMs: number): Readonly<Record<string, string>> {
  const { url, headers, bodyHash = UNSIGNED } = request;
  const stamp = stampOf(nowMs);
  const token = keys.sessionToken === '' ? {} : { 'x-amz-security-token': keys.sessionToken };
  const sent = { ...headers, ...token, 'x-amz-content-sha256': bodyHash, 'x-amz-date': stamp };
  const signed = { ...sent, host: url.host };
  const signature = signatureOf({ ...request, headers: signed }, keys, { stamp, bodyHash });
  const names = Object.keys(signed).sort().join(';');
  const credential = `${keys.accessKey}/${scopeOf(keys, stamp)}`;
  return {
    ...sent,
    authorization: `${ALGORITHM} Credential=${credential},SignedHeaders=${names},Signature=${signature}`,
  };
}

/** Returns a URL with which anyone can read the object for some time. */
export function createReadUrl(object: URL, keys: SigningKeys, nowMs: number, seconds: number): string {
  const url = new URL(object);
  const stamp = stampOf(nowMs);
  const parameters = {
    'X-Amz-Algorithm': ALGORITHM,
    'X-Amz-Credential': `${keys.accessKey}/${scopeOf(keys, stamp)}`,
    'X-Amz-Date': stamp,
    'X-Amz-Expires': String(seconds),
    'X-Amz-SignedHeaders': 'host',
    ...(keys.sessionToken === '' ? {} : { 'X-Amz-Security-Token': keys.sessionToken }),
  };
  for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
  const request = { method: 'GET', url, headers: { host: url.host } } as const;
  url.searchParams.set('X-Amz-Signature', signatureOf(request, keys, { stamp, bodyHash: UNSIGNED }));
  return url.href;
}

/** Returns the URL of the object that contains the output of an execution. */
export function outputUrl(
  { endpoint, bucket, isBucketInHost, prefix }: S3Account,
  job: string,
  executionId: string,
): URL {
  const folder = prefix.split('/').filter((part) => part !== '');
  const path = [...(isBucketInHost ? [] : [bucket]), ...folder, job, `${executionId}.log`].map(encode).join('/');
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
