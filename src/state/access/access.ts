import type { WallMs } from '../../common/units.ts';
import { added, oneOf, record, type Shape, type Static, tagged, text } from '../../encoding/shapes.ts';
import type { BackedUpSettings } from '../backups/records.ts';
import type { Overlay, OverlayTable } from '../machine/overlay.ts';
import { AuditLedger } from './audit-log.ts';
import {
  type AccessToken,
  type AuditRange,
  type AuditRecord,
  accessToken,
  type Requester,
  type TokenRule,
  tokenRules,
} from './records.ts';

export const limits = {
  /**
   * Number of revoked tokens that are remembered, so that restoring a backup doesn't reactivate them. All are in one
   * record, which is rewritten at each revocation.
   */
  revokedTokens: 10_000,
} as const;

export const hasExpired = ({ expiresAtMs }: Pick<AccessToken, 'expiresAtMs'>, now: WallMs): boolean =>
  expiresAtMs !== null && expiresAtMs <= now;

/** Name of the token that a server creates for the command line on its own machine. */
export const ownTokenName = (node: string): string => `server:${node}`;
export const isOwnTokenName = (name: string): boolean => name.startsWith(ownTokenName(''));

/** File in the data directory that contains this token. The command line reads it. */
export const OWN_TOKEN_FILE = 'admin-token';

/** Name of the cookie that contains a browser's token. */
export const SESSION_COOKIE = 'carillon_token';

/**
 * Returns ` by` with the name of the user who made a change. Empty if no token was required, because the user is then
 * unknown.
 */
export const byWhom = ({ who }: Pick<Requester, 'who'>): string => (who === 'local' ? '' : ` by ${who}`);

/** Whether the action concerns a job. If so, `about` in the audit record contains the name of that job. */
export const isJobAction = (action: string): boolean => /^(?:job|executions?)_/.test(action);

/** Reads committed tokens and access settings. */
export interface AccessReads {
  token(hash: string): AccessToken | undefined;
  /** Returns all tokens in arbitrary order. */
  tokens(): readonly AccessToken[];
  /** Whether the time is over in which root and the node's user need no token. */
  hasEndedFirstSteps(): boolean;
  readonly audit: AuditReads;
}

export interface AuditReads {
  range(): AuditRange;
  record(number: number): AuditRecord | undefined;
}

export const accessChange = tagged({
  /** Replaces an existing token with the same hash. */
  setToken: ['setToken', record({ token: accessToken })],
  /**
   * Deletes a token without recording it as revoked. So if a backup contains the token, restoring the backup also
   * restores the token. Used for tokens that are never part of a backup, and as long as some servers don't support
   * `revokeToken` yet.
   */
  removeToken: ['removeToken', record({ hash: text(), name: added(text(), () => '') })],
  revokeToken: ['revokeToken', record({ hash: text(), name: added(text(), () => '') })],
  setRule: ['setRule', record({ rule: oneOf(...tokenRules) })],
});
export type AccessChange = Static<typeof accessChange>;
/** Encodes the change directly. `record({ change: accessChange })` would wrap it in an additional array. */
export const accessChangeFields: Shape<{ readonly change: AccessChange }> = {
  write: ({ change }, here) => accessChange.write(change, here),
  read: (plain, here) => ({ change: accessChange.read(plain, here) }),
};

/** Tokens of people and programs, and the setting `everywhere`, show that somebody wants to control the access. */
export const endsFirstSteps = (rule: TokenRule | undefined, tokens: readonly AccessToken[]): boolean =>
  rule === 'everywhere' || tokens.some(({ name }) => !isOwnTokenName(name));

/** Returns the first 16 characters of a token hash, which are enough to identify the token. */
const mark = (hash: string): string => hash.slice(0, 16);

/** `revoked` is the record of that name. */
export const isRevokedIn = (revoked: readonly string[] | undefined, hash: string): boolean =>
  revoked?.includes(mark(hash)) === true;

/** Stores the API tokens and the setting that determines where they are required. */
export class AccessLedger {
  readonly #overlay: Overlay;
  readonly #tokens: OverlayTable<AccessToken>;
  readonly audit: AuditLedger;

  constructor(overlay: Overlay) {
    this.#overlay = overlay;
    this.audit = new AuditLedger(overlay);
    this.#tokens = overlay.table('tokens');
  }

  /** Must be called before a change could remove what has ended the first steps, so that they don't begin again. */
  recordEndOfFirstSteps(change: AccessChange): void {
    const removed = 'hash' in change ? this.#tokens.get(change.hash) : undefined;
    if (endsFirstSteps(this.#overlay.single('tokens'), removed === undefined ? [] : [removed]))
      this.#overlay.setSingle('hasEndedFirstSteps', true);
  }

  apply(change: AccessChange): void {
    if (change.type === 'setToken') this.#tokens.put(change.token.hash, change.token);
    else if (change.type === 'setRule') this.#overlay.setSingle('tokens', change.rule);
    else this.#tokens.delete(change.hash);
    if (change.type === 'revokeToken') this.#revoke([mark(change.hash)]);
  }

  /**
   * Restores tokens and settings from a backup. Existing settings are not changed, and tokens that were revoked after
   * the backup remain revoked.
   */
  restore(settings: Omit<BackedUpSettings, 'untagged'>): void {
    const { tokenRule, tokens, revoked, loginGroups } = settings;
    if (loginGroups !== undefined && this.#overlay.single('loginGroups') === undefined)
      this.#overlay.setSingle('loginGroups', loginGroups);
    if (tokenRule !== null && this.#overlay.single('tokens') === undefined)
      this.#overlay.setSingle('tokens', tokenRule);
    if (revoked.length > 0) this.#revoke(revoked);
    const gone = new Set(this.#revoked);
    for (const token of tokens) {
      const isKnown = gone.has(mark(token.hash)) || this.#tokens.get(token.hash) !== undefined;
      if (!isKnown) this.#tokens.put(token.hash, token);
    }
  }

  /** Remembers that other credentials were revoked, so that restoring an older backup doesn't bring them back. */
  markRevoked(hashes: readonly string[]): void {
    this.#revoke(hashes.map(mark));
  }

  isRevoked(hash: string): boolean {
    return isRevokedIn(this.#revoked, hash);
  }

  /** Truncated hashes of revoked tokens, oldest first. */
  get #revoked(): readonly string[] {
    return this.#overlay.single('revoked') ?? [];
  }

  #revoke(marks: readonly string[]): void {
    this.#overlay.setSingle('revoked', [...new Set([...this.#revoked, ...marks])].slice(-limits.revokedTokens));
  }
}
