import { openStoredSecret } from '../../../src/security/secret-keys.ts';
import type { ApiError } from '../server/errors.ts';
import { type Done, failure, type Result } from '../server/outcomes.ts';
import type { Services } from '../server/services.ts';

export type InboundServices = Pick<
  Services,
  'state' | 'writes' | 'inbound' | 'nowMs' | 'whenConsistent' | 'secretKeys' | 'node' | 'hasCapacity'
>;

/** Requests are checked with the state of this server, so that they don't cost the leader anything. */
export const inboundOptions = { access: 'inbound', tag: 'default', needsLatestState: () => false } as const;

export const isUuid = (text: string): boolean => /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(text);

/**
 * Authenticates a request. If that fails, this server may not know a new URL or secret yet, so it catches up and tries
 * again. During a flood of wrong requests, it doesn't. Only right requests use up the capacity of the server, so that a
 * flood doesn't cause their refusal.
 */
export function authenticate<Value>(services: InboundServices, check: () => Result<Value>, done: Done<Value>): void {
  const result = check();
  if (result.ok && !services.hasCapacity()) done(failure('overloaded'));
  else if (result.ok || !services.inbound.rechecks.tryTake(1, services.nowMs())) done(result);
  else services.whenConsistent((isReached) => done(isReached ? check() : failure('no_leader')));
}

export function openSecret({ state, secretKeys, node }: InboundServices, name: string): Result<string> {
  const opened = openStoredSecret(secretKeys, name, state.get('secrets', name), node.name);
  return opened.ok ? opened : failure('secret_unavailable', opened.problem);
}

/** Senders only repeat a request after 429, so that is the status of all limits of a URL. */
export const errorForSender = (code: ApiError): ApiError => (code === 'limit_reached' ? 'too_many_requests' : code);

export const TOO_MANY_REQUESTS = 'the URL has received too many requests';
export const TOO_MANY_BYTES = 'the URL has received too many bytes';
