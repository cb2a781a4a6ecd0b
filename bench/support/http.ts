import { setTimeout as pause } from 'node:timers/promises';
import { Pool, request } from 'undici';
import type { Scope } from '../frame/scope.ts';

export interface Answer {
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: string;
}

export interface Ask {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  readonly path: string;
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The header `Idempotency-Key`. Only `LeanClient` sends it. */
  readonly key?: string;
  /** The expected status. */
  readonly status: number;
}

export function openPool(scope: Scope, url: string, connections: number): Pool {
  const pool = new Pool(url, { connections, pipelining: 1 });
  scope.defer(() => pool.destroy());
  return pool;
}

/** Sends `body` with POST. Without one, the method is GET. */
export async function call<Body>({ url }: { readonly url: string }, path: string, body?: object): Promise<Body> {
  const response = await request(url + path, body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) });
  const text = await response.body.text();
  if (response.statusCode >= 300) throw new Error(`${path}: ${response.statusCode} ${text}`);
  return JSON.parse(text);
}

const busyStatus = 503;
const secondMs = 1_000;

/** Reads the complete response. Throws if it has a different status. */
export async function ask(pool: Pool, question: Ask): Promise<Answer> {
  const { status, ...answer } = await send(pool, question);
  if (status === question.status) return answer;
  const { method, path } = question;
  throw new Error(`${method} ${path}: ${status} instead of ${question.status}: ${answer.body.slice(0, 200)}`);
}

/** Like `ask`, but while the node is overloaded, repeats the request after the time in `Retry-After`. */
export async function askUntilTaken(pool: Pool, question: Ask): Promise<void> {
  for (;;) {
    const { status, headers } = await send(pool, question);
    if (status === question.status) return;
    const retryAfterSeconds = Number(headers['retry-after']);
    if (status !== busyStatus || Number.isNaN(retryAfterSeconds)) throw new Error(`${question.path}: ${status}`);
    await pause(retryAfterSeconds * secondMs);
  }
}

async function send(
  pool: Pool,
  { method, path, body, headers = {} }: Ask,
): Promise<Answer & { readonly status: number }> {
  const response = await pool.request({ method, path, headers, body: body ?? null });
  return { status: response.statusCode, headers: response.headers, body: await response.body.text() };
}
