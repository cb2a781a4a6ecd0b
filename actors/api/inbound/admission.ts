import { openStoredSecret } from '../../../src/security/secret-keys.ts';
import { writeCodes } from '../server/documentation.ts';
import type { ApiError } from '../server/errors.ts';
import { type Done, failure, type Result } from '../server/outcomes.ts';
import type { Services } from '../server/services.ts';

export type InboundServices = Pick<
  Services,
  | 'state'
  | 'writes'
  | 'inbound'
  | 'refusedDeliveries'
  | 'count'
  | 'nowMs'
  | 'whenConsistent'
  | 'secretKeys'
  | 'node'
  | 'hasCapacity'
>;

/** Requests are checked with the state of this server, so that they don't cost the leader anything. */
export const inboundOptions = { access: 'inbound', tag: 'default', needsLatestState: () => false } as const;

export const isUuid = (text: string): boolean => /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(text);

/**
 * Authenticates a request. If that fails, this server may not know a new URL or secret yet, so it catches up and tries
 * again. During a flood of wrong requests, it doesn't.
 */
export function authenticate<Value>(services: InboundServices, check: () => Result<Value>, done: Done<Value>): void {
  const result = check();
  if (result.ok || !services.inbound.rechecks.tryTake(1, services.nowMs())) done(result);
  else services.whenConsistent((isReached) => done(isReached ? check() : failure('no_leader')));
}

export function openSecret({ state, secretKeys, node }: InboundServices, name: string): Result<string> {
  const opened = openStoredSecret(secretKeys, name, state.get('secrets', name), node.name);
  return opened.ok ? opened : failure('secret_unavailable', opened.problem);
}

/** Senders that repeat a request do so after 429 and 503, so these are the statuses for all that can't be stored. */
export function errorForSender(code: ApiError): ApiError {
  if (code === 'limit_reached') return 'too_many_requests';
  return code === 'storage_full' || code === 'job_too_large' || code === 'servers_too_old' ? 'not_stored' : code;
}

/** The errors of storing a request, as its sender gets them. */
export const storingCodes = [...new Set(writeCodes.map(errorForSender))];

export const TOO_MANY_REQUESTS = 'the URL has received too many requests';
export const TOO_MANY_BYTES = 'the URL has received too many bytes';
