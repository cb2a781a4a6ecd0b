import { Dialog, DialogDescription, DialogHeading } from '@ariakit/react';
import { type FormEvent, useId, useState } from 'react';
import { uiBase } from '../api/client.ts';
import { useLogin, useWho } from '../api/session.ts';
import { Icon } from '../components/icon.tsx';
import { useAttempt } from '../components/use-attempt.ts';

/** Returns the URL that starts a login with single sign-on. After the login, the user returns to the current page. */
function singleSignOnUrl(): string {
  const url = new URL('../v1/login/sso', uiBase);
  url.searchParams.set('page', location.href.slice(uiBase.href.length));
  return url.href;
}

/** A login form that covers the page until the user is authenticated. */
export function Login() {
  const id = useId();
  const login = useLogin();
  const { single_sign_on: hasSingleSignOn = false, refusal } = useWho() ?? {};
  const [token, setToken] = useState('');
  const { attempt, error, isBusy } = useAttempt();
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    attempt(async () => {
      if (token.trim() === '') throw new Error('Enter a token');
      await login(token.trim());
    });
  };

  return (
    <Dialog className="login-page" open hideOnEscape={false} hideOnInteractOutside={false} backdrop={false}>
      <header>
        <span className="brand">
          <Icon name="brand" />
        </span>
        <DialogHeading>Log in to Carillon</DialogHeading>
        <DialogDescription className="quiet">{location.host}</DialogDescription>
      </header>
      <form className="card" onSubmit={submit}>
        {refusal !== undefined && (
          <div className="field">
            <p className="error" role="alert">
              <Icon name="failed" />
              <span>{refusal}</span>
            </p>
          </div>
        )}
        {hasSingleSignOn && (
          <a className="button main" href={singleSignOnUrl()}>
            Continue with single sign-on
          </a>
        )}
        {hasSingleSignOn && <p className="or">or</p>}
        <div className="field">
          <label htmlFor={id}>Token</label>
          <input
            className="input"
            id={id}
            type="password"
            autoComplete="current-password"
            placeholder="carillon_…"
            spellCheck={false}
            value={token}
            aria-invalid={error !== null || undefined}
            aria-describedby={error === null ? undefined : `${id}-error`}
            onChange={({ target }) => setToken(target.value)}
          />
          {error !== null && (
            <p className="error" id={`${id}-error`} role="alert">
              <Icon name="failed" />
              <span>{error}</span>
            </p>
          )}
        </div>
        <button className={hasSingleSignOn ? 'button' : 'button main'} type="submit" disabled={isBusy}>
          {hasSingleSignOn ? 'Log in with a token' : 'Log in'}
        </button>
      </form>
      <details>
        <summary>
          No access yet?
          <Icon name="right" />
        </summary>
        <p>Ask an administrator for a token. They can create one in Settings, or with:</p>
        <pre className="code">carillon tokens create ann --role operator</pre>
        <p>
          The first token is in the file <code>admin-token</code> in the server's data directory. With a token, you stay
          logged in on this browser for 30 days.
        </p>
      </details>
    </Dialog>
  );
}
