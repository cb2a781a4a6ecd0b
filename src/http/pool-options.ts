import { httpLimits } from './limits.ts';

export const limits = {
  /**
   * Idle HTTP connections are closed after this time. If the server closed them first (after 2 s or more), a request
   * could fail.
   */
  httpIdleMs: 1_000,
} as const;

/** undici's own timeouts are disabled, because its callers limit the whole request. */
export const poolOptions = {
  keepAliveTimeout: limits.httpIdleMs,
  keepAliveMaxTimeout: limits.httpIdleMs,
  headersTimeout: 0,
  bodyTimeout: 0,
  maxHeaderSize: httpLimits.httpHeaderBytes,
} as const;
