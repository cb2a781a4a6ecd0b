import aws4 from 'aws4';
import type { S3Request, SigningKeys } from './s3.ts';

const sign = (request: aws4.Request, { region, accessKey, secretKey, sessionToken }: SigningKeys): aws4.Request =>
  aws4.sign(
    { ...request, service: 's3', region },
    { accessKeyId: accessKey, secretAccessKey: secretKey, sessionToken },
  );

/** Returns the time in the form `20130524T000000Z`. */
const stampOf = (nowMs: number): string => new Date(nowMs).toISOString().replace(/[-:]|\.\d+/g, '');

/** Returns all headers except `Host`, which the HTTP client adds. The body isn't signed, so it can be sent while it is read. */
export function signRequest(
  { method, url, headers }: S3Request,
  keys: SigningKeys,
  nowMs: number,
): Readonly<Record<string, string>> {
  const sent = { 'x-amz-content-sha256': 'UNSIGNED-PAYLOAD', ...headers, 'x-amz-date': stampOf(nowMs) };
  const signed = sign({ method, host: url.host, path: url.pathname + url.search, headers: sent }, keys);
  const entries = Object.entries(signed.headers ?? {}).filter(([name]) => name !== 'Host');
  return Object.fromEntries(entries.map(([name, value]) => [name.toLowerCase(), String(value)]));
}

/** Returns a URL with which anyone can read the object for some time. */
export function createReadUrl(object: URL, keys: SigningKeys, nowMs: number, seconds: number): string {
  const path = `${object.pathname}?X-Amz-Date=${stampOf(nowMs)}&X-Amz-Expires=${seconds}`;
  return object.origin + sign({ host: object.host, path, signQuery: true }, keys).path;
}
