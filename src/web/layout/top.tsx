import { Link, useLocation } from 'wouter';
import { useConnection } from '../api/live.ts';
import { Icon, type IconName } from '../components/icon.tsx';
import { ownZone } from '../format/zone.ts';
import { NodeDot, ProblemCount, useProblemCounts } from '../pages/problems/count.tsx';
import { openPalette } from './palette.tsx';
import { WhoMenu } from './session.tsx';
import { switchTheme } from './theme.ts';

const pages: readonly (readonly [path: string, label: string, icon: IconName])[] = [
  ['/jobs', 'Jobs', 'jobs'],
  ['/problems', 'Problems', 'problems'],
  ['/runs', 'Runs', 'runs'],
  ['/schedule', 'Schedule', 'schedule'],
  ['/nodes', 'Nodes', 'nodes'],
];

/**
 * Returns the navigation entry to highlight for a page. Pages about a job belong to Jobs, except that pages about a run
 * belong to Runs, and explanations why the job ran or didn't run belong to Schedule.
 */
function sectionOf(location: string): string {
  if (/^\/jobs\/[^/]+\/runs\//.test(location)) return '/runs';
  if (/^\/jobs\/[^/]+\/why/.test(location)) return '/schedule';
  return ['/new', '/import', '/activity'].some((path) => location.startsWith(path)) ? '/jobs' : location;
}

const goToKeys = /Mac|iPhone|iPad/.test(navigator.userAgent) ? '⌘ K' : 'Ctrl K';

export function Top() {
  const [location] = useLocation();
  return (
    <>
      <button className="skip-link" type="button" onClick={() => document.getElementById('main')?.focus()}>
        Skip to content
      </button>
      <header className="top">
        <Link className="brand" href="/jobs">
          <Icon name="brand" />
          Carillon
        </Link>
        <nav aria-label="Main">
          {pages.map(([path, label, icon]) => (
            <Link key={path} href={path} aria-current={sectionOf(location).startsWith(path) ? 'page' : undefined}>
              <Icon name={icon} />
              {label}
              {path === '/problems' && <ProblemCount />}
              {path === '/nodes' && <NodeDot />}
            </Link>
          ))}
        </nav>
        <span className="push" />
        <button className="button plain go" type="button" title={`Go to (${goToKeys})`} onClick={openPalette}>
          <Icon name="search" />
          <span className="only-broad go-to">
            Go to <kbd>{goToKeys}</kbd>
          </span>
        </button>
        <span className="quiet only-broad" title="All pages show times in this time zone">
          {ownZone.replaceAll('_', ' ')}
        </span>
        <LiveMark />
        <Link
          className="button plain square only-wide"
          href="/docs/README"
          aria-label="Documentation"
          title="Documentation"
          aria-current={location.startsWith('/docs') ? 'page' : undefined}
        >
          <Icon name="help" />
        </Link>
        <Link
          className="button plain square"
          href="/settings"
          aria-label="Settings"
          title="Settings"
          aria-current={location.startsWith('/settings') ? 'page' : undefined}
        >
          <Icon name="settings" />
        </Link>
        <WhoMenu />
        <button
          className="button plain square"
          type="button"
          aria-label="Light or dark theme"
          title="Light or dark theme"
          onClick={switchTheme}
        >
          <Icon name="theme" />
        </button>
      </header>
    </>
  );
}

const marks = {
  connecting: ['live off', 'Connecting', 'Connecting to the server'],
  live: ['live', 'Live', 'Connected: updates arrive live'],
  offline: ['live off', 'Offline', 'No connection to the server: this page may be out of date'],
  leaderless: ['live off', 'No leader', 'There is no leader, so no jobs start'],
} as const;

function LiveMark() {
  const { state } = useConnection();
  const { answer } = useProblemCounts();
  const isLeaderless = state === 'live' && (answer?.body.no_leader_since ?? null) !== null;
  const [className, label, title] = marks[isLeaderless ? 'leaderless' : state];
  return (
    <Link className={className} href="/nodes" title={title}>
      {label}
    </Link>
  );
}
