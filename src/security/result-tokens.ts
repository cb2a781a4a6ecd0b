import { createHmac } from 'node:crypto';
import { isSameSecret } from './standard-webhooks.ts';

/*
 * The last part of the URL at which an application reports the result of one attempt. It names the attempt, and is signed
 * with the job's key, so the servers don't have to store it.
 */

export interface ReportedAttempt {
  readonly job: string;
  readonly id: string;
}

const SIGNATURE_CHARACTERS = 32;

export function resultToken(key: Uint8Array, { job, id }: ReportedAttempt): string {
  const attempt = Buffer.from(`${job}\n${id}`).toString('base64url');
  // The signed texts of calls contain dots, so none of their signatures can be used here.
  const signature = createHmac('sha256', key).update(`result ${attempt}`).digest('base64url');
  return `${attempt}.${signature.slice(0, SIGNATURE_CHARACTERS)}`;
}

/** Returns the attempt that a token names, without checking its signature. Null if it is malformed. */
export function readResultToken(token: string): ReportedAttempt | null {
  const [attempt = '', signature = ''] = token.split('.', 2);
  if (signature.length !== SIGNATURE_CHARACTERS) return null;
  const [job = '', id = ''] = Buffer.from(attempt, 'base64url').toString().split('\n', 2);
  return /^[0-9]{1,19}-.{1,255}$/.test(id) ? { job, id } : null;
}

export const isResultTokenOf = (token: string, attempt: ReportedAttempt, keys: readonly Uint8Array[]): boolean =>
  keys.some((key) => isSameSecret(token, resultToken(key, attempt)));
