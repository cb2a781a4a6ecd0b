/** A person who has proved to the provider who they are. */
export interface ProviderLogin {
  /** Identifies the person at the provider. */
  readonly subject: string;
  /** The email address or, if it is unknown, another name. */
  readonly name: string;
  readonly groups: readonly string[];
  /** Whether the provider has left out the groups, because the person is a member of too many. */
  readonly hasTooManyGroups: boolean;
  /** How long the provider's tokens are valid. Null if that isn't known. */
  readonly validMs: number | null;
  /**
   * A refresh token, with which this server can ask the provider to confirm the login again. Empty if the provider has
   * sent none.
   */
  readonly refreshToken: string;
  /** Sent to the provider at logout, so that it knows who logs out. */
  readonly idToken: string;
}

/**
 * Random values that belong to one login attempt. They prevent a login that began in one browser from being completed
 * in another.
 */
export interface LoginAttempt {
  readonly state: string;
  readonly nonce: string;
  /** The PKCE code verifier. */
  readonly verifier: string;
}

export interface DeviceLogin {
  readonly deviceCode: string;
  readonly userCode: string;
  /** The page on which the person enters the code. */
  readonly url: string;
  /** The same page, with the code already filled in. Empty if the provider has none. */
  readonly fullUrl: string;
  readonly expiresMs: number;
  readonly pollMs: number;
}

/**
 * Thrown if the provider refuses the login, or if its response is invalid. Any other error means that the provider
 * can't be reached.
 */
export class LoginRefused extends Error {
  override readonly name = 'LoginRefused';
}

/** The OpenID provider. All methods may throw `LoginRefused`, or another error if the provider can't be reached. */
export interface LoginProvider {
  /** Returns the URL to which the browser must be redirected. */
  loginUrl(returnUrl: string, attempt: LoginAttempt): Promise<string>;
  /** `url`: the URL to which the provider has redirected the browser. */
  finishLogin(url: string, attempt: LoginAttempt): Promise<ProviderLogin>;
  /** Asks the provider to confirm that a login is still valid. */
  refresh(login: Pick<ProviderLogin, 'subject' | 'refreshToken' | 'idToken'>): Promise<ProviderLogin>;
  beginDeviceLogin(): Promise<DeviceLogin>;
  /**
   * Returns `pending` if the person has not entered the code yet. With `slow_down`, the client must also wait longer
   * between its requests (RFC 8628).
   */
  finishDeviceLogin(deviceCode: string): Promise<ProviderLogin | 'pending' | 'slow_down'>;
  /** Revokes the tokens. Returns the URL at which the browser also logs out of the provider. Null if there is none. */
  logout(login: Pick<ProviderLogin, 'refreshToken' | 'idToken'>, returnUrl: string): Promise<string | null>;
}
