import type { LoginProvider, ProviderLogin } from '../../../actors/api/access/sso/provider.ts';
import { Sessions } from '../../../actors/api/access/sso/sessions.ts';
import type { RequestHeaders } from '../../../actors/api/server/http.ts';
import type { Role } from '../../../src/state/access/records.ts';
import type { ApiHarness } from './api-harness.ts';

/** A promise that calls its listeners immediately, so that a request gets its response in the same turn. */
const settled = <Value>(give: () => Value): Promise<Value> =>
  ({
    // biome-ignore lint/suspicious/noThenProperty: this object stands in for a promise.
    then: (done: (value: Value) => void, failed: (error: unknown) => void) => {
      try {
        const value = give();
        done(value);
      } catch (error) {
        failed(error);
      }
    },
  }) as unknown as Promise<Value>;

/** A simulated OpenID provider, whose responses are defined by the test. */
export class FakeLoginProvider implements LoginProvider {
  login: ProviderLogin = {
    subject: '1',
    name: 'ann@example.com',
    groups: ['staff'],
    hasTooManyGroups: false,
    validMs: null,
    refreshToken: 'r',
    idToken: 'i',
  };
  /** Thrown by every request, if set. */
  error: Error | null = null;
  /** If this is true, requests get no response. */
  isSilent = false;
  refreshes = 0;
  /** The provider's response while a login from the command line is pending. Null if the user has confirmed it. */
  pending: 'pending' | 'slow_down' | null = null;

  readonly #answer = <Value>(value: Value): Promise<Value> => {
    if (this.isSilent) return new Promise(() => undefined);
    return settled(() => {
      if (this.error !== null) throw this.error;
      return value;
    });
  };

  loginUrl = () => this.#answer('https://login.example/auth');
  finishLogin = () => this.#answer(this.login);
  refresh = () => {
    this.refreshes += 1;
    return this.#answer(this.login);
  };
  beginDeviceLogin = () =>
    this.#answer({
      deviceCode: 'd',
      userCode: 'u',
      url: 'https://login.example',
      fullUrl: '',
      expiresMs: 1,
      pollMs: 1,
    });
  finishDeviceLogin = () => this.#answer(this.pending ?? this.login);
  logout = () => this.#answer('https://login.example/end');
}

/** Configures single sign-on, and a role for the group `staff`. */
export function withSingleSignOn(api: ApiHarness): FakeLoginProvider {
  const provider = new FakeLoginProvider();
  const { state, writes, nowMs, after, cluster, warn } = api.services;
  const { newSecret } = api.services.access;
  const enter = (turn: () => void): void => turn();
  Object.assign(api.services, {
    sessions: new Sessions({ provider, state, writes, nowMs, after, cluster, warn, newSecret, enter }),
  });
  api.send('PUT', '/v1/login/groups', { body: '[{"group":"staff","role":"operator","jobs":"a-"}]' });
  return provider;
}

/**
 * Gives a person several roles, each for jobs with a name prefix. Returns the headers of their requests, which arrive
 * through a trusted proxy. Requests without these headers have all permissions.
 */
export function personWithRoles(
  api: ApiHarness,
  ...roles: readonly (readonly [role: Role, jobs: string])[]
): Partial<RequestHeaders> {
  api.trustedProxy = '127.0.0.1';
  const groups = roles.map(([role, jobs]) => ({ group: 'staff', role, jobs }));
  api.send('PUT', '/v1/login/groups', { body: JSON.stringify(groups) });
  return { forwardedUser: 'ann', forwardedGroups: 'staff' };
}
