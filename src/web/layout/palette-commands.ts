import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useLocation } from 'wouter';
import type { ListedJob } from '../../../dist/api-types.d.ts';
import { changeNow } from '../api/bulk-changes.ts';
import { request } from '../api/client.ts';
import type { Route } from '../api/offers.ts';
import { allows, useAllowedRoutes } from '../api/offers.ts';
import type { IconName } from '../components/icon.tsx';
import { runAfterAsking } from '../components/run-obstacles.tsx';
import { askToStop, askToStopJob } from '../components/stop-run.tsx';
import { countText, locale } from '../format/formats.ts';
import { jobPath, jobState, runPath, whyPath } from '../format/job-state.ts';
import { nodePath } from '../format/member.ts';
import type { StateName } from '../format/states.ts';
import { ownZone } from '../format/zone.ts';
import { isInternal, titleOf } from '../pages/docs/sections.ts';
import { useFoundSections } from '../pages/docs/use-sections.ts';
import { openPauseDialog } from '../pages/pauses/pause-selection.ts';
import { hasPage, problemPath, stateOfCause } from '../pages/problems/words.ts';
import { dialog } from '../pages/reruns/start.ts';
import { switchTheme } from './theme.ts';

export interface Command {
  readonly words: string;
  readonly kind: string;
  readonly icon: IconName | { readonly state: StateName };
  readonly run: () => unknown;
  /** The role that the command requires. Undefined if everyone may use it. */
  /** The route that the user must be allowed to use. */
  readonly needs?: Route;
  /** Further words by which the command is found. */
  readonly also?: string;
  /** Only needed if several commands can have the same words. */
  readonly key?: string;
}

type Go = (path: string) => () => void;

/** Number of results of each kind. */
const shownJobs = 6;
const shownOthers = 3;
/** More jobs are loaded than shown, because the server sorts them by name, and not by how well they match. */
const loadedJobs = 50;

interface Findings {
  readonly commands: readonly Command[];
  /** Whether results for the current text are still missing, so that the first one may change. */
  readonly isOld: boolean;
}

/** Finds the user's own things and actions first, then pages, and then help. */
export function useCommands(search: string): Findings {
  const [, navigate] = useLocation();
  const go: Go = (path) => () => navigate(path);
  const allowed = useAllowedRoutes();
  const jobs = useJobCommands(search, go);
  const run = useRunCommand(search, go);
  const things = useThings(search !== '', go);
  const help = (useFoundSections(search) ?? [])
    .filter((section) => !isInternal(section))
    .slice(0, shownOthers)
    .map((one): Command => ({ words: titleOf(one), kind: 'Help', icon: 'help', run: go(`/${one.address}`) }));
  const words = search.toLowerCase().split(/\s+/);
  const matching = (commands: readonly Command[]): readonly Command[] =>
    commands.filter(
      ({ words: own, also = '', needs }) =>
        words.every((word) => `${own} ${also}`.toLowerCase().includes(word)) &&
        (needs === undefined || allowed?.includes(needs)),
    );
  const found = things.lists.flatMap((list) => matching(list).slice(0, shownOthers));
  return {
    commands: [...run.commands, ...jobs.commands, ...found, ...matching(pagesOf(go)), ...jobs.others, ...help],
    isOld: jobs.isOld || run.isOld || (things.isOld && jobs.commands.length === 0),
  };
}

function pagesOf(go: Go): readonly Command[] {
  const page = (words: string, icon: IconName, path: string, more: Partial<Command> = {}): Command => ({
    words,
    kind: 'Page',
    icon,
    run: go(path),
    ...more,
  });
  const setting = (words: string, more: Partial<Command> = {}): Command =>
    page(words, 'settings', `/settings#${words.toLowerCase()}`, { kind: 'Settings', ...more });
  return [
    page('Jobs', 'jobs', '/jobs'),
    page('Problems', 'problems', '/problems', { also: 'acknowledge outage' }),
    page('Runs', 'runs', '/runs'),
    page('Work that is not done', 'notDone', '/jobs?work=not_repeated', { also: 'rerun' }),
    page('Activity: undo changes, reruns and audit log', 'undo', '/activity', { also: 'restore history' }),
    page('Schedule', 'schedule', '/schedule'),
    page('Move jobs', 'schedule', '/schedule?plan=true', { kind: 'Action' }),
    page('Nodes', 'nodes', '/nodes', { also: 'servers agents drain cordon' }),
    page('Crontabs', 'nodes', '/crontabs', { needs: 'GET /v1/crontabs', also: 'import' }),
    page('Settings', 'settings', '/settings'),
    setting('Secrets', { also: 'new create password' }),
    setting('Variables'),
    setting('Calendars', { also: 'holidays' }),
    setting('Pools'),
    page('Alerts', 'settings', '/settings#notifications', {
      kind: 'Settings',
      also: 'notifications channels email webhooks slack summaries',
    }),
    setting('Tokens', { needs: 'GET /v1/tokens' }),
    setting('Backups', { needs: 'POST /v1/restore', also: 'restore' }),
    page('Help', 'help', '/docs/README'),
    page('New job', 'plus', '/new', { kind: 'Action', needs: 'POST /v1/jobs', also: 'create add' }),
    page('Import a crontab', 'plus', '/import', { kind: 'Action', needs: 'POST /v1/jobs' }),
    {
      words: 'Pause schedules…',
      kind: 'Action',
      icon: 'paused',
      run: openPauseDialog,
      needs: 'POST /v1/schedule-pauses',
    },
    { words: 'Light or dark theme', kind: 'Action', icon: 'theme', run: switchTheme },
  ];
}

const briefly = { gcTime: 5_000, staleTime: 5_000 } as const;

/** Finds jobs, and the actions on the best one. `others`: jobs that only have the text in another field than their name. */
function useJobCommands(text: string, go: Go): Findings & { readonly others: readonly Command[] } {
  const client = useQueryClient();
  const [, verb, search = text] = /^(run|rerun|stop|enable|disable|why|edit)\s+(.+)$/.exec(text.toLowerCase()) ?? [];
  const { data, isPlaceholderData, isPending } = useQuery({
    queryKey: ['palette', search],
    queryFn: ({ signal }) =>
      request('GET /v1/jobs', { query: { search, _start: 0, _end: loadedJobs, runs: 1 }, signal }),
    enabled: search !== '',
    placeholderData: (before) => before,
    ...briefly,
  });
  const isOld = search !== '' && (isPending || isPlaceholderData);
  if (search === '' || data === undefined) return { commands: [], others: [], isOld };
  const rankOf = ({ name, displayname }: ListedJob): number =>
    name === search ? 0 : `${name} ${displayname}`.toLowerCase().includes(search.toLowerCase()) ? 1 : 2;
  const best = data.body.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, shownJobs);
  const jobs = best.map(
    (job): Command => ({ words: job.name, kind: 'Job', icon: { state: jobState(job) }, run: go(jobPath(job.name)) }),
  );
  const all: Command = {
    words: `Search jobs for ${search}`,
    kind: data.total.toLocaleString(locale),
    icon: 'search',
    run: go(`/jobs?q=${encodeURIComponent(search)}`),
  };
  const named = best.filter((job) => rankOf(job) < 2).length;
  const others = [...jobs.slice(named), ...(data.total > jobs.length ? [all] : [])];
  const [first] = best;
  if (first === undefined || named === 0) return { commands: [], others, isOld };
  const renew = (): void => void client.invalidateQueries().catch(() => undefined);
  const actions = actionsOn(first, renew, go).filter(
    ({ words }) => verb === undefined || words.toLowerCase().startsWith(`${verb} `),
  );
  // Enter selects the first result, so it only changes a job whose whole name the user has typed.
  const isMeant = verb !== undefined && first.name === search;
  const own = jobs.slice(0, named);
  return { commands: isMeant ? [...actions, ...own] : [...own, ...actions], others, isOld };
}

function actionsOn(job: ListedJob, renew: () => void, go: Go): readonly Command[] {
  const { name, disabled, not_repeated: notDone = 0, runs: [latest] = [] } = job;
  const action = (words: string, icon: IconName, run: () => unknown): Command => ({
    words,
    kind: 'Action',
    icon,
    run,
  });
  const rerun = (): void => dialog.ask({ selector: { names: [name] } });
  const toggle = () => changeNow(disabled ? 'enable' : 'disable', [name]).then(renew);
  return [
    allows(job, 'run') && action(`Run ${name} now`, 'run', () => runAfterAsking(name).then(renew)),
    allows(job, 'rerun') && action(`Rerun ${countText(notDone, 'run')} of ${name}…`, 'notDone', rerun),
    allows(job, 'stop') &&
      action(`Stop ${name}…`, 'stopped', () =>
        job.per_node || latest?.state !== 'running' ? askToStopJob(name) : askToStop({ job_name: name, ...latest }),
      ),
    allows(job, disabled ? 'enable' : 'disable') &&
      action(`${disabled ? 'Enable' : 'Disable'} ${name}`, disabled ? 'enable' : 'disabled', toggle),
    action(`Why did ${name} run, or not?`, 'clock', go(whyPath(name))),
    allows(job, 'edit') && action(`Edit ${name}`, 'more', go(`${jobPath(name)}/edit`)),
  ].filter((one) => one !== false);
}

/** Finds a run by its ID, or by that of its first attempt. */
function useRunCommand(search: string, go: Go): Findings {
  const [, run] = /^(?:run\s+)?(\d{19})(?:-\S+)?$/.exec(search) ?? [];
  const { data, isPending } = useQuery({
    queryKey: ['palette run', run],
    queryFn: async ({ signal }) => (await request('GET /v1/runs/{run}', { path: { run: run ?? '' }, signal })).body,
    enabled: run !== undefined,
    retry: false,
    ...briefly,
  });
  if (data === undefined) return { commands: [], isOld: run !== undefined && isPending };
  const { job, scheduled_at: at, attempts } = data;
  const ids = attempts.flatMap((one) => ('id' in one ? one.id : []));
  const attempt = ids.find((id) => search.endsWith(id)) ?? ids.at(-1);
  const path = attempt === undefined ? whyPath(job, at) : runPath(job, attempt);
  return { commands: [{ words: `Run ${run} of ${job}`, kind: 'Run', icon: 'runs', run: go(path) }], isOld: false };
}

/** Loads nodes, problems and secrets once. A list that the user may not see stays empty. */
function useThings(enabled: boolean, go: Go) {
  const { data, isPending } = useQuery({
    queryKey: ['palette things'],
    queryFn: ({ signal }) =>
      Promise.all([
        request('GET /v1/members', { signal }).catch(() => null),
        request('GET /v1/problems', { query: { _end: 100 }, signal }).catch(() => null),
        request('GET /v1/resolved-problems', { query: { timezone: ownZone }, signal }).catch(() => null),
        request('GET /v1/secrets', { signal }).catch(() => null),
      ]),
    enabled,
    retry: false,
    ...briefly,
  });
  if (!enabled || data === undefined) return { lists: [], isOld: enabled && isPending };
  const [members, open, resolved, secrets] = data;
  const problem = (
    { id, title }: { readonly id: string; readonly title: string },
    kind: string,
    state: StateName,
  ): Command => ({
    words: title,
    kind,
    icon: { state },
    run: go(problemPath(id)),
    also: id,
    key: id,
  });
  const lists: readonly (readonly Command[])[] = [
    (members?.body ?? []).map(({ Name }) => ({
      words: Name,
      kind: 'Node',
      icon: 'nodes',
      run: go(nodePath(Name)),
    })),
    [
      ...(open?.body.causes ?? []).filter(hasPage).map((cause) => problem(cause, 'Problem', stateOfCause(cause))),
      ...(open?.body.nodes ?? []).map((one) => problem(one, 'Problem', 'failed')),
      ...(resolved?.body ?? []).map((one) => problem(one, 'Resolved problem', 'fresh')),
    ],
    (secrets?.body ?? []).map(({ name }) => ({
      words: name,
      kind: 'Secret',
      icon: 'settings',
      run: go('/settings#secrets'),
    })),
  ];
  return { lists, isOld: false };
}
