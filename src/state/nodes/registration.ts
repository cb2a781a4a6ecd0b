import type { StringMap } from '../../common/string-map.ts';
import type { WallMs } from '../../common/units.ts';
import type { RegistrationToken } from './records.ts';

export type TokenObjection = 'token_unknown' | 'token_used' | 'token_expired' | 'other_name';

/** Whether further agents can register with the token. */
export const isUsable = ({ uses, maxUses, expiresAtMs }: RegistrationToken, nowMs: WallMs): boolean =>
  uses < maxUses && nowMs < expiresAtMs;

/** Returns why an agent with this name can't register with the token. Null if it can. */
export function objectionTo(token: RegistrationToken | undefined, name: string, nowMs: WallMs): TokenObjection | null {
  if (token === undefined) return 'token_unknown';
  if (!isUsable(token, nowMs)) return token.uses < token.maxUses ? 'token_expired' : 'token_used';
  return (token.isPrefix ? name.startsWith(token.name) : name === token.name) ? null : 'other_name';
}

/**
 * Like `objectionTo`, for a short-lived host that returns with its key after it was removed for its absence. It has already
 * been counted, so the token may be used up.
 */
export function objectionToReturn(token: RegistrationToken | undefined, nowMs: WallMs): TokenObjection | null {
  if (token === undefined) return 'token_unknown';
  return nowMs < token.expiresAtMs ? null : 'token_expired';
}

/** Identifies a token in lists, and to revoke it. */
export const tokenIdOf = (hash: string): string => hash.slice(0, 10);

interface ListedNode {
  readonly status: string;
  readonly tags: StringMap;
}

/** Whether messages for an outbound agent could travel between servers without encryption. */
export const lacksEncryption = (members: readonly ListedNode[], isEncrypted: boolean): boolean =>
  !isEncrypted && members.filter(({ status, tags }) => tags.server === 'true' && status !== 'left').length > 1;

export const encryptionAdvice =
  'several servers only accept outbound agents if their own connections are encrypted: start all servers with the same --encrypt KEY, from `carillon keys generate`, or each with its own --join-token-file';

/** A fleet reaches this with about 2,000 agents. */
export const LONGEST_RETURN_SPREAD_MS = 10_000;

/** If a server fails, its idle agents return at random times within this period, so that the others aren't overloaded. */
export const returnSpreadMs = (agents: number): number => Math.min(LONGEST_RETURN_SPREAD_MS, 250 + 5 * agents);
