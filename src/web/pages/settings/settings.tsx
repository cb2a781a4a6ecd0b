import { type ReactNode, useEffect } from 'react';
import { Link } from 'wouter';
import { useLocationProperty } from 'wouter/use-browser-location';
import { useLiveQuery } from '../../api/live.ts';
import { useWho } from '../../api/session.ts';
import { useTitle } from '../../components/use-title.ts';
import { LoginGroups } from '../access/login-groups.tsx';
import { Tokens } from '../access/tokens.tsx';
import { Backups } from '../backups/backups.tsx';
import { Calendars } from '../calendars/calendars.tsx';
import { Notifications } from '../notifications/notifications.tsx';
import { Pools } from '../pools/pools.tsx';
import { Secrets } from '../secrets/secrets.tsx';
import { Variables } from '../variables/variables.tsx';
import { ClusterDefaults } from './cluster.tsx';

const allParts: readonly (readonly [id: string, label: string, part: () => ReactNode])[] = [
  ['notifications', 'Alerts', Notifications],
  ['cluster', 'Cluster', ClusterDefaults],
  ['tokens', 'Tokens', Tokens],
  ['login-groups', 'Login groups', LoginGroups],
  ['pools', 'Pools', Pools],
  ['calendars', 'Calendars', Calendars],
  ['secrets', 'Secrets', Secrets],
  ['variables', 'Variables', Variables],
  ['backups', 'Backups', Backups],
];

/** The page for access rights and for settings that jobs share. */
export default function Settings() {
  useTitle('Settings');
  // Groups may exist without single sign-on on this server, for example while it is being set up.
  const groups = useLiveQuery('GET /v1/login/groups', {}, { concerns: () => false }).answer?.body ?? [];
  const hasGroups = useWho()?.single_sign_on === true || groups.length > 0;
  const parts = allParts.filter(([, , part]) => part !== LoginGroups || hasGroups);
  // The sections didn't exist yet when the browser looked for the one in the address. A former one has another name.
  const hash = useLocationProperty(() => location.hash);
  useEffect(() => {
    document.getElementById(hash.slice(1).replace(/^webhooks$/, 'notifications'))?.scrollIntoView();
  }, [hash]);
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
          <Link href="/activity">Activity</Link>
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
