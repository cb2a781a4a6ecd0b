import { Fragment, type ReactNode } from 'react';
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
import { type Subject, SubjectIcon } from './icons.tsx';

interface Entry {
  readonly id: Subject;
  readonly label: string;
  readonly Content: () => ReactNode;
  /** The title of the group in the navigation that begins with this entry. */
  readonly group?: string;
}

const cluster: Entry = { id: 'cluster', label: 'Cluster', Content: ClusterDefaults };

const entries: readonly Entry[] = [
  cluster,
  { id: 'notifications', label: 'Alerts', Content: Notifications },
  { id: 'backups', label: 'Backups', Content: Backups },
  { id: 'secrets', label: 'Secrets', Content: Secrets, group: 'For jobs' },
  { id: 'variables', label: 'Variables', Content: Variables },
  { id: 'calendars', label: 'Calendars', Content: Calendars },
  { id: 'pools', label: 'Pools', Content: Pools },
  { id: 'tokens', label: 'Tokens', Content: Tokens, group: 'Access' },
  { id: 'login-groups', label: 'Login groups', Content: LoginGroups },
];

/** The page for access rights and for settings that jobs share. The fragment of the address selects one section. */
export default function Settings() {
  const hash = useLocationProperty(() => location.hash);
  const wanted = hash.slice(1).replace(/^(?:alerts|webhooks|summaries)$/, 'notifications');
  const current = entries.find(({ id }) => id === wanted) ?? cluster;
  useTitle('Settings');
  // Groups may exist without single sign-on on this server, for example while it is being set up.
  const groups = useLiveQuery('GET /v1/login/groups', {}, { concerns: () => false }).answer?.body ?? [];
  const hasGroups = useWho()?.single_sign_on === true || groups.length > 0 || current.id === 'login-groups';
  const offered = entries.filter(({ id }) => id !== 'login-groups' || hasGroups);
  return (
    <div className="settings-page">
      <div className="head">
        <h1>Settings</h1>
      </div>
      <div className="settings">
        <nav aria-label="Settings">
          {offered.map(({ id, label, group }) => (
            <Fragment key={id}>
              {group !== undefined && <p>{group}</p>}
              <Link href={`/settings#${id}`} aria-current={id === current.id ? 'page' : undefined}>
                <SubjectIcon subject={id} />
                {label}
              </Link>
            </Fragment>
          ))}
          <p>More</p>
          <Link href="/activity">
            <SubjectIcon subject="activity" />
            Activity
          </Link>
          <Link href="/docs/README">
            <SubjectIcon subject="documentation" />
            Documentation
          </Link>
        </nav>
        <current.Content />
      </div>
    </div>
  );
}
