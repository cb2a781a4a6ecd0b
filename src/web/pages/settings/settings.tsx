import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { useTitle } from '../../components/use-title.ts';
import { LoginGroups } from '../access/login-groups.tsx';
import { Tokens } from '../access/tokens.tsx';
import { Calendars } from '../calendars/calendars.tsx';
import { Notifications } from '../notifications/notifications.tsx';
import { Summaries } from '../notifications/summaries.tsx';
import { Webhooks } from '../notifications/webhooks.tsx';
import { Pools } from '../pools/pools.tsx';
import { Secrets } from '../secrets/secrets.tsx';
import { Variables } from '../variables/variables.tsx';

const parts: readonly (readonly [id: string, label: string, part: () => ReactNode])[] = [
  ['tokens', 'Tokens', Tokens],
  ['login-groups', 'Login groups', LoginGroups],
  ['pools', 'Pools', Pools],
  ['calendars', 'Calendars', Calendars],
  ['secrets', 'Secrets', Secrets],
  ['variables', 'Variables', Variables],
  ['webhooks', 'Webhooks', Webhooks],
  ['notifications', 'Notifications', Notifications],
  ['summaries', 'Summaries', Summaries],
];

/** The page for access rights and for settings that jobs share. */
export default function Settings() {
  useTitle('Settings');
  return (
    <>
      <div className="head">
        <h1>Settings</h1>
        <span className="quiet only-wide">Changes apply to all nodes immediately, without a restart</span>
      </div>
      <div className="settings">
        <nav aria-label="Settings">
          {parts.map(([id, label]) => (
            <a key={id} href={`${location.pathname}#${id}`}>
              {label}
            </a>
          ))}
          <Link href="/settings/audit">Audit log</Link>
          <Link href="/settings/backups">Backups</Link>
          <Link href="/docs/README">Documentation</Link>
        </nav>
        <div className="stack">
          {parts.map(([id, , Part]) => (
            <Part key={id} />
          ))}
        </div>
      </div>
    </>
  );
}
