import { createHash } from 'node:crypto';
import { createReadStream, type ReadStream } from 'node:fs';
import request from 'undici/lib/api/api-request.js';
import { HttpClients } from '../http/client.ts';
import { throughProxy } from '../http/proxy.ts';
import { FileWork } from '../platform/file-work.ts';
import { systemTimers } from '../platform/timers.ts';
import type { S3Request, SigningKeys } from './s3.ts';
import { type CredentialsRequest, MachineCredentials } from './s3-credentials.ts';
import type { S3Account } from './settings.ts';

export interface SentFile {
  readonly path: string;
  readonly bytes: number;
}

interface Answer {
  readonly status: number;
  readonly text: string;
}

const CREDENTIALS_MS = 5_000;

const clients = new HttpClients(new FileWork(systemTimers));

/** Uses the same proxy and certificates as notifications. (`fetch` would read a whole file into memory.) */
async function send(
  { method, url, headers, isLocal }: Omit<CredentialsRequest, 'method'> & { readonly method: string },
  body: ReadStream | string | null,
  timeoutMs: number,
): Promise<Answer> {
  const { client, release } = clients.lease({}, new Map());
  try {
    const response = await request.call(isLocal ? client.agent : throughProxy(client.agent), {
      origin: url.origin,
      path: `${url.pathname}${url.search}`,
      method,
      headers,
      body,
      signal: AbortSignal.timeout(timeoutMs),
    });
    return { status: response.statusCode, text: await response.body.text() };
  } finally {
    release();
  }
}

const machineCredentials = new MachineCredentials({
  environment: process.env,
  send: (asked) => send(asked, asked.body ?? null, CREDENTIALS_MS),
  nowMs: () => Date.now(),
});

const contentOf = ({ path, bytes }: SentFile): ReadStream | null =>
  bytes === 0 ? null : createReadStream(path, { end: bytes - 1 });

/** Buckets with Object Lock refuse uploads without a checksum. MD5 is the one that every storage knows. */
async function checksumOf(file: SentFile): Promise<string> {
  const hash = createHash('md5');
  for await (const chunk of contentOf(file) ?? []) hash.update(chunk);
  return hash.digest('base64');
}

/** Signs and sends a request. The body is read from the file while it is sent. Also returns the keys that it used. */
export async function sendToS3(
  { method, url, headers }: S3Request,
  { region, credentials }: S3Account,
  { file, timeoutMs }: { readonly file?: SentFile; readonly timeoutMs: number },
): Promise<Answer & { readonly keys: SigningKeys }> {
  const keys = { ...(credentials ?? (await machineCredentials.get(region))), region };
  const checksum = file === undefined ? {} : { 'content-md5': await checksumOf(file) };
  const { signRequest } = await import('./s3-signatures.ts');
  const signed = signRequest({ method, url, headers: { ...headers, ...checksum } }, keys, Date.now());
  const length = file === undefined ? {} : { 'content-length': String(file.bytes) };
  const body = file === undefined ? null : contentOf(file);
  try {
    const answer = await send({ method, url, headers: { ...signed, ...length }, isLocal: false }, body, timeoutMs);
    return { ...answer, keys };
  } finally {
    body?.destroy();
  }
}
