import { Icon } from '../../components/icon.tsx';

const paths = {
  secrets: 'M3.5 7.5h9v6h-9zM5.5 7.5V5a2.5 2.5 0 0 1 5 0v2.5',
  variables: 'M5.5 4.5L2 8l3.5 3.5M10.5 4.5L14 8l-3.5 3.5',
  pools: 'M2 5.5L8 2.5l6 3-6 3zM2 10l6 3 6-3',
  tokens: 'M7.5 8.5L13.5 2.5M11.5 4.5l2 2M8.3 10.7a3 3 0 1 1-6 0a3 3 0 0 1 6 0',
  documentation: 'M3.5 2.5h9v11h-9zM6 6h4M6 9h4',
} as const;

const sharedIcons = {
  cluster: 'nodes',
  notifications: 'brand',
  summaries: 'clock',
  backups: 'download',
  calendars: 'schedule',
  'login-groups': 'person',
  activity: 'clock',
} as const;

export type Subject = keyof typeof paths | keyof typeof sharedIcons;

const hasPath = (subject: Subject): subject is keyof typeof paths => subject in paths;

/** The icon of a section of Settings. */
export const SubjectIcon = ({ subject }: { readonly subject: Subject }) =>
  hasPath(subject) ? (
    <svg className="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={paths[subject]} />
    </svg>
  ) : (
    <Icon name={sharedIcons[subject]} />
  );
