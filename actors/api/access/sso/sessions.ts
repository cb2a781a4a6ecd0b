import { type WallMs, wallMs } from '../../../../src/common/units.ts';
import type { LoginSession } from '../../../../src/state/access/records.ts';
import { grantsOf, type SessionChange } from '../../../../src/state/access/sessions.ts';
import type { StateReads } from '../../../../src/state/machine/state-reader.ts';
import type { ClusterView } from '../../nodes/cluster-view.ts';
import type { Done, Failure } from '../../server/outcomes.ts';
import type { Writes } from '../../server/writes.ts';
import { hashOf, isConfirmed, isSessionSecret, sessionSecretOf, withoutRole } from '../authentication.ts';
import { loginLimits } from '../limits.ts';
import { type LoginProvider, LoginRefused, type ProviderLogin } from './provider.ts';
import { openTokens, sealTokens } from './sealed-tokens.ts';

export const limits = {
  /** Maximum number of people who are logged in with single sign-on. Each login reads all sessions. */
  sessions: 5_000,
  /**
   * Interval at which the single sign-on provider must confirm a session. This way, changed groups and blocked people
   * are noticed.
   */
  sessionRefreshMs: 15 * 60_000,
  /** Time limit for all requests that are needed to refresh a session. */
  sessionRefreshTimeoutMs: 25_000,
  /**
   * If the provider doesn't respond, it isn't contacted for this time, and sessions stay valid without its
   * confirmation.
   */
  providerRetryMs: 30_000,
  /** Maximum number of concurrent requests to the provider. */
  providerRequests: 64,
} as const;

export interface SessionServices {
  readonly provider: LoginProvider;
  readonly state: Pick<StateReads, 'get' | 'list' | 'single'>;
  readonly cluster: Pick<ClusterView, 'leader'>;
  /** Makes changes on behalf of the server itself. They are not recorded in the audit log. */
  readonly writes: Pick<Writes, 'propose'>;
  readonly nowMs: () => WallMs;
  readonly after: (delayMs: number, turn: () => void) => () => void;
  readonly newSecret: () => string;
  /** Queues `turn` like a message to the `api` actor, so that it may use the actor's data. */
  readonly enter: (turn: () => void) => void;
  readonly warn: (message: string, fields: Readonly<Record<string, string>>) => void;
}

export interface StartedSession {
  readonly secret: string;
  readonly name: string;
}

/** How often to check whether another server has refreshed a session. */
const LOOK_MS = 200;

const failed = (code: Failure['code'], message: string): { readonly ok: false; readonly failure: Failure } => ({
  ok: false,
  failure: { code, message },
});

/**
 * Starts, refreshes and ends the sessions of people who have logged in at the OpenID provider. Sessions are part of the
 * replicated state, so all servers accept them.
 *
 * The provider must confirm a session regularly, but only while it is in use. So when a confirmation is due, the next
 * request of the client waits until the provider has confirmed the session. Most providers accept a refresh token only
 * once, and block the person if it is used again. So the server first records in the state that it refreshes the
 * session, and other servers wait for the result.
 */
export class Sessions {
  readonly #services: SessionServices;
  /**
   * The sessions that this server is refreshing, by the hash of their secret. The value contains the requests that wait
   * for the result.
   */
  readonly #refreshing = new Map<string, (() => void)[]>();
  #requests = 0;
  /**
   * If the provider has not responded to the latest request, sessions are not confirmed again before this time. Null if
   * the provider has responded.
   */
  #pausedUntilMs: WallMs | null = null;

  constructor(services: SessionServices) {
    this.#services = services;
  }

  /** Sends a request to the provider, and passes the result to `done`. */
  ask<Value>(request: (provider: LoginProvider) => Promise<Value>, done: Done<Value>): void {
    if (this.#requests >= limits.providerRequests) {
      done(failed('overloaded', 'Too many people are logging in: try again in a moment.'));
      return;
    }
    const { provider, enter } = this.#services;
    this.#requests += 1;
    const ended = (turn: () => void): void =>
      enter(() => {
        this.#requests -= 1;
        turn();
      });
    request(provider).then(
      (value) => ended(() => done({ ok: true, value })),
      (error: unknown) => ended(() => done(this.#failureOf(error))),
    );
  }

  #failureOf(error: unknown): { readonly ok: false; readonly failure: Failure } {
    const reason = error instanceof Error ? error.message : String(error);
    if (error instanceof LoginRefused) return failed('login_refused', `The login was refused: ${reason}`);
    const cause = error instanceof Error && error.cause instanceof Error ? ` (${error.cause.message})` : '';
    this.#services.warn('the OpenID provider does not respond as expected', { reason: reason + cause });
    return failed(
      'provider_unavailable',
      `The login is not possible at the moment, because the provider does not respond as expected: ${reason}${cause}. Try again later, or log in with a token.`,
    );
  }

  /** Starts a session for a person who has logged in at the provider. */
  start(login: ProviderLogin, writes: (name: string) => Pick<Writes, 'propose'>, done: Done<StartedSession>): void {
    const { state, newSecret, nowMs } = this.#services;
    if (grantsOf(login.groups, state.single('loginGroups') ?? []).length === 0) {
      done(failed('no_login_group', withoutRole(login.name, login.groups, login.hasTooManyGroups)));
      return;
    }
    if (login.hasTooManyGroups)
      this.#services.warn(
        'the OpenID provider has not sent the groups of a person, because there are too many: this person only has the role of *',
        { person: login.name, mend: 'let the provider send roles instead of groups, and set --oidc-groups-claim' },
      );
    const secret = sessionSecretOf(newSecret());
    const session = this.#sessionOf(secret, login);
    const expired = expiredSessions(state.list('sessions'), nowMs());
    const change: SessionChange = { type: 'start', session, expired };
    writes(session.name).propose({ type: 'changeSession', change }, (outcome) =>
      done(outcome.ok ? { ok: true, value: { secret, name: session.name } } : outcome),
    );
  }

  #sessionOf(secret: string, login: ProviderLogin): LoginSession {
    const now = this.#services.nowMs();
    const table = new Set((this.#services.state.single('loginGroups') ?? []).map(({ group }) => group));
    const groups = login.groups.filter((group) => group.length <= loginLimits.groupCharacters);
    const [known, others] = [groups.filter((group) => table.has(group)), groups.filter((group) => !table.has(group))];
    // Without a refresh token, the provider can't confirm the login, so the person has to log in again.
    const refreshMs =
      login.refreshToken === ''
        ? loginLimits.unconfirmedSessionMs
        : Math.min(login.validMs ?? limits.sessionRefreshMs, limits.sessionRefreshMs);
    return {
      hash: hashOf(secret),
      name: login.name.replace(/\p{Cc}/gu, ' ').slice(0, loginLimits.groupCharacters),
      groups: [...known, ...others].slice(0, loginLimits.groupsPerPerson),
      confirmedAtMs: now,
      refreshAtMs: wallMs(now + refreshMs),
      sealed: sealTokens(secret, login),
      refresh: '',
      refreshEndsMs: wallMs(0),
    };
  }

  /**
   * Whether the provider must confirm the session before it is used. If there is no leader, the result could not be
   * stored, so the session is used without a new confirmation.
   */
  isDue(secret: string): boolean {
    const { state, cluster, nowMs } = this.#services;
    if (!isSessionSecret(secret) || nowMs() < (this.#pausedUntilMs ?? 0) || cluster.leader() === null) return false;
    const session = state.get('sessions', hashOf(secret));
    return session !== undefined && session.refreshAtMs <= nowMs();
  }

  /**
   * Asks the provider to confirm the session, and calls `done` afterwards. If the provider refuses, the session has
   * ended. If the provider doesn't respond, the session remains valid for a limited time. During that time, requests
   * don't wait while the server tries again, because each attempt may time out.
   */
  refresh(secret: string, done: () => void): void {
    const hash = hashOf(secret);
    const { state, newSecret, nowMs } = this.#services;
    const before = state.get('sessions', hash);
    const mustWait = this.#pausedUntilMs === null || before === undefined || !isConfirmed(before, nowMs());
    if (!mustWait) done();
    const waiting = this.#refreshing.get(hash);
    if (mustWait) waiting?.push(done);
    if (waiting !== undefined) return;
    this.#refreshing.set(hash, mustWait ? [done] : []);
    const refresh = hashOf(newSecret());
    const endsMs = wallMs(nowMs() + limits.sessionRefreshTimeoutMs);
    this.#change({ type: 'claim', hash, refresh, nowMs: nowMs(), endsMs }, (isDone) => {
      const session = state.get('sessions', hash);
      if (!isDone || session === undefined) this.#refreshed(hash);
      else if (session.refresh === refresh) this.#confirm(secret, session);
      else this.#awaitOther(hash);
    });
  }

  #confirm(secret: string, session: LoginSession): void {
    const { hash, name } = session;
    const tokens = openTokens(secret, session.sealed);
    const ended = (): void => this.#refreshed(hash);
    if (tokens === null || tokens.refreshToken === '') {
      this.#change({ type: 'end', hash, name }, ended);
      return;
    }
    this.ask(
      (provider) => provider.refresh(tokens),
      (outcome) => {
        const isDown = !outcome.ok && outcome.failure.code !== 'login_refused';
        this.#pausedUntilMs = isDown ? wallMs(this.#services.nowMs() + limits.providerRetryMs) : null;
        // The person was in fewer groups before. At the next login, a message explains what has happened.
        const hasLostGroups = outcome.ok && outcome.value.hasTooManyGroups && session.groups.length > 0;
        if (outcome.ok && !hasLostGroups)
          this.#change({ type: 'renew', session: this.#sessionOf(secret, outcome.value) }, ended);
        else if (!isDown) this.#change({ type: 'end', hash, name }, ended);
        // Other servers may be able to reach the provider. So this server records that it has stopped trying. Another
        // server can then refresh the session immediately.
        else this.#change({ type: 'renew', session: { ...session, refresh: '', refreshEndsMs: wallMs(0) } }, ended);
      },
    );
  }

  /** Waits until another server has refreshed the session, or until the time limit for that has passed. */
  #awaitOther(hash: string): void {
    const { state, nowMs, after } = this.#services;
    const session = state.get('sessions', hash);
    const isPending = session !== undefined && session.refreshEndsMs > nowMs();
    if (isPending) after(LOOK_MS, () => this.#awaitOther(hash));
    else this.#refreshed(hash);
  }

  #refreshed(hash: string): void {
    const waiting = this.#refreshing.get(hash) ?? [];
    this.#refreshing.delete(hash);
    for (const done of waiting) done();
  }

  #change(change: SessionChange, done: (isDone: boolean) => void): void {
    this.#services.writes.propose({ type: 'changeSession', change }, ({ ok }) => done(ok));
  }

  /**
   * Ends the session. `done` receives the URL that the browser must open to log out of the provider too, or null if
   * there is none.
   */
  end(secret: string, returnUrl: string, writes: Pick<Writes, 'propose'>, done: (url: string | null) => void): void {
    const hash = hashOf(secret);
    const session = this.#services.state.get('sessions', hash);
    const tokens = session === undefined ? null : openTokens(secret, session.sealed);
    if (session === undefined || tokens === null) {
      done(null);
      return;
    }
    // If the session can't be ended here or at the provider, the browser still deletes its cookie. A session that
    // nobody uses is not confirmed again, so it becomes invalid.
    writes.propose({ type: 'changeSession', change: { type: 'end', hash, name: session.name } }, () =>
      this.ask(
        (provider) => provider.logout(tokens, returnUrl),
        (outcome) => done(outcome.ok ? outcome.value : null),
      ),
    );
  }
}

/** Returns the hashes of sessions to remove: those that are too old and, if there are too many, the oldest ones. */
export function expiredSessions(sessions: readonly LoginSession[], now: WallMs): readonly string[] {
  const byAge = sessions.toSorted((a, b) => a.confirmedAtMs - b.confirmedAtMs);
  const surplus = sessions.length + 1 - limits.sessions;
  return byAge
    .filter(({ confirmedAtMs }, at) => at < surplus || confirmedAtMs < now - loginLimits.sessionMs)
    .map(({ hash }) => hash);
}
