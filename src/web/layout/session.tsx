import { Menu, MenuButton, MenuItem, MenuProvider } from '@ariakit/react';
import type { ReactNode } from 'react';
import { jobPrefixes } from '../api/job-selection.ts';
import { logout, showJobs, useAskedWho, useWho, WhoContext } from '../api/session.ts';
import { Icon } from '../components/icon.tsx';
import { Notice } from '../components/notice.tsx';
import { Login } from './login.tsx';

/** Shows the login form if the server requires a token. The page remains below it, so that unsaved input isn't lost. */
export function Session({ children }: { readonly children: ReactNode }) {
  const who = useAskedWho();
  return (
    <WhoContext value={who}>
      {children}
      {who?.tokens_needed === true && who.name === null && <Login />}
    </WhoContext>
  );
}

/** Shows the current user, with a menu to log out. */
export function WhoMenu() {
  const who = useWho();
  // A session also limits a user of a server that requires none, so it must be possible to end it.
  if (who === null || who.name === null || (!who.tokens_needed && who.name === 'local')) return null;
  const { name, role, jobs, proxied: isProxied = false } = who;
  return (
    <MenuProvider placement="bottom-end">
      <MenuButton className="button plain" aria-label={`Logged in as ${name}, ${role}`}>
        <Icon name="person" />
        <span className="only-broad who">
          {name}, {role}
        </span>
      </MenuButton>
      <Menu className="menu" gutter={4} unmountOnHide>
        <p className="menu-words quiet">
          {name}, {role}
          {jobs !== null && jobs !== '' && <>, for jobs whose names begin with {jobs}</>}
        </p>
        {jobPrefixes(who)
          .filter((prefix) => prefix !== jobs)
          .map((prefix) => (
            <MenuItem key={prefix} className="menu-item" onClick={() => void showJobs(prefix)}>
              Show jobs that begin with {prefix}
            </MenuItem>
          ))}
        {!isProxied && (
          <MenuItem className="menu-item" onClick={() => void logout()}>
            Log out
          </MenuItem>
        )}
      </Menu>
    </MenuProvider>
  );
}

/** A warning on all pages if everyone on the network can use the server without a token. */
export function OpenNotice() {
  if (useWho()?.open_to_network !== true) return null;
  return (
    <Notice isBad title="Anyone who can reach this server can run commands on your machines.">
      It accepts requests from the network without a token. To require tokens, start the server without{' '}
      <code>--insecure-open</code>.
    </Notice>
  );
}
