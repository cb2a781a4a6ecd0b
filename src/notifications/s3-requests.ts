import { createReadStream } from 'node:fs';
import request from 'undici/lib/api/api-request.js';
import { HttpClients } from '../http/client.ts';
import { throughProxy } from '../http/proxy.ts';
import { FileWork } from '../platform/file-work.ts';
import { systemTimers } from '../platform/timers.ts';
import { type S3Request, signRequest } from './s3.ts';
import type { S3Account } from './settings.ts';

export interface SentFile {
  readonly path: string;
  readonly bytes: number;
}

let clients: HttpClients | null = null;

/**
 * Signs and sends a request. The body is read from the file while it is sent. (`fetch` would read the whole file into
 * memory.) Uses the same proxy and certificates as notifications.
 */
export async function sendToS3(
  { method, url, headers }: S3Request,
  account: S3Account,
  { file, timeoutMs }: { readonly file?: SentFile; readonly timeoutMs: number },
): Promise<{ readonly status: number; readonly text: string }> {
  clients ??= new HttpClients(new FileWork(systemTimers));
  const { client, release } = clients.lease({}, new Map());
  const body = file === undefined || file.bytes === 0 ? null : createReadStream(file.path, { end: file.bytes - 1 });
  const signed = signRequest({ method, url, headers }, account, Date.now());
  try {
    const response = await request.call(throughProxy(client.agent), {
      origin: url.origin,
      path: `${url.pathname}${url.search}`,
      method,
      headers: { ...signed, ...(file === undefined ? {} : { 'content-length': String(file.bytes) }) },
      body,
      signal: AbortSignal.timeout(timeoutMs),
    });
    return { status: response.statusCode, text: await response.body.text() };
  } finally {
    body?.destroy();
    release();
  }
}
