import { Combobox, ComboboxItem, ComboboxList, ComboboxProvider, Dialog } from '@ariakit/react';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { type KeyboardEvent, useEffect, useEffectEvent, useRef, useState, useSyncExternalStore } from 'react';
import { useLocation } from 'wouter';
import type { ListedJob } from '../../../dist/api-types.d.ts';
import { jobActions } from '../api/actions.ts';
import { messageOf, request } from '../api/client.ts';
import { type Role, refusalOf, useWho } from '../api/session.ts';
import { Icon, type IconName } from '../components/icon.tsx';
import { State } from '../components/state.tsx';
import { askToStop } from '../components/stop-run.tsx';
import { locale } from '../format/formats.ts';
import { jobPath, jobState, whyPath } from '../format/job-state.ts';
import type { StateName } from '../format/states.ts';
import { titleOf } from '../pages/docs/sections.ts';
import { useFoundSections } from '../pages/docs/use-sections.ts';
import { openPauseDialog } from '../pages/pauses/pause-selection.ts';
import { switchTheme } from './theme.ts';

interface Command {
  readonly words: string;
  readonly kind: string;
  readonly icon: IconName | { readonly state: StateName };
  readonly run: () => unknown;
  /** The role that the command requires. Undefined if everyone may use it. */
  readonly needs?: Role;
}

const shownJobs = 6;
const shownSections = 4;
const focusNow = (field: HTMLElement | null): void => field?.focus();

/** The command palette, which finds jobs, pages and actions by a part of their name, and help by its text. */
export function Palette() {
  const [text, setText] = useState('');
  const search = text.trim();
  const [error, setError] = useState<string | null>(null);
  const { commands, isOld } = useCommands(search);
  const [isEntered, setEntered] = useState(false);
  const isChosen = useRef(false);
  const isActing = useRef(false);
  const select = async ({ run }: Command): Promise<void> => {
    // The user may press Enter again before the server has responded. Without this check, some actions would then undo
    // themselves.
    if (isActing.current) return;
    isActing.current = true;
    try {
      await run();
      closePalette();
    } catch (refusal) {
      setError(messageOf(refusal));
    } finally {
      isActing.current = false;
    }
  };
  const pressed = (event: KeyboardEvent): void => {
    // If Enter is pressed before the results arrive, the first result will be opened, unless the user has selected an
    // item.
    const isEarly = event.key === 'Enter' && isOld && !isChosen.current;
    if (isEarly) event.preventDefault();
    setEntered(isEarly);
    isChosen.current = event.key.startsWith('Arrow');
  };
  const selectFirst = useEffectEvent(() => {
    setEntered(false);
    if (commands[0] !== undefined) void select(commands[0]);
  });
  useEffect(() => {
    if (isEntered && !isOld) selectFirst();
  }, [isEntered, isOld]);
  return (
    <Dialog
      className="palette-box"
      open
      onClose={closePalette}
      backdrop={<div className="backdrop" />}
      aria-label="Go to"
    >
      <ComboboxProvider value={text} setValue={setText} open focusLoop defaultActiveId={undefined}>
        <div className="palette-field">
          <Icon name="search" />
          <Combobox
            // Sets the focus immediately, so that text typed right after the shortcut isn't lost.
            ref={focusNow}
            autoSelect="always"
            onKeyDown={pressed}
            placeholder="Job, page or action"
            aria-label="Job, page or action"
          />
          <kbd>Esc</kbd>
        </div>
        <ComboboxList alwaysVisible aria-label="Results">
          {commands.map((command) => (
            <ComboboxItem
              key={`${command.kind} ${command.words}`}
              className="palette-item"
              focusOnHover
              hideOnClick={false}
              setValueOnClick={false}
              onClick={() => select(command)}
            >
              {typeof command.icon === 'string' ? <Icon name={command.icon} /> : <State {...command.icon} iconOnly />}
              <span className="one-line">
                <Found text={command.words} search={search} />
              </span>
              <span className="push quiet">{command.kind}</span>
            </ComboboxItem>
          ))}
        </ComboboxList>
        {error !== null && (
          <p className="palette-note failed" role="alert">
            {error}
          </p>
        )}
        {commands.length === 0 && <p className="palette-note quiet">No results</p>}
      </ComboboxProvider>
    </Dialog>
  );
}

function Found({ text, search }: { readonly text: string; readonly search: string }) {
  const at = search === '' ? -1 : text.toLowerCase().indexOf(search.toLowerCase());
  if (at < 0) return text;
  const end = at + search.length;
  return (
    <>
      {text.slice(0, at)}
      <b>{text.slice(at, end)}</b>
      {text.slice(end)}
    </>
  );
}

interface Findings {
  readonly commands: readonly Command[];
  /**
   * Whether the displayed results belong to the previous search text, because those for the current text haven't
   * arrived yet.
   */
  readonly isOld: boolean;
}

function useCommands(search: string): Findings {
  const [, navigate] = useLocation();
  const client = useQueryClient();
  const { data, isPlaceholderData, isPending } = useQuery({
    queryKey: ['palette', search],
    queryFn: ({ signal }) =>
      request('GET /v1/jobs', { query: { search, _start: 0, _end: shownJobs, runs: 1 }, signal }),
    enabled: search !== '',
    gcTime: 5_000,
    staleTime: 5_000,
    placeholderData: (before) => before,
  });
  const go = (path: string) => () => navigate(path);
  const who = useWho();
  const isAllowed =
    (job?: string) =>
    ({ needs }: Command): boolean =>
      needs === undefined || refusalOf(who, needs, job) === null;
  const pages: readonly Command[] = [
    { words: 'Jobs', kind: 'Page', icon: 'jobs', run: go('/jobs') },
    { words: 'Problems', kind: 'Page', icon: 'problems', run: go('/problems') },
    { words: 'Runs', kind: 'Page', icon: 'runs', run: go('/runs') },
    { words: 'Activity: changes, reruns and audit log', kind: 'Page', icon: 'undo', run: go('/activity') },
    { words: 'Schedule', kind: 'Page', icon: 'schedule', run: go('/schedule') },
    { words: 'Move jobs', kind: 'Action', icon: 'schedule', run: go('/schedule?plan=true') },
    { words: 'Nodes', kind: 'Page', icon: 'nodes', run: go('/nodes') },
    { words: 'Crontabs', kind: 'Page', icon: 'nodes', run: go('/crontabs'), needs: 'admin' },
    { words: 'Settings', kind: 'Page', icon: 'settings', run: go('/settings') },
    { words: 'Backups', kind: 'Page', icon: 'download', run: go('/settings#backups'), needs: 'admin' },
    { words: 'Help', kind: 'Page', icon: 'help', run: go('/docs/README') },
    { words: 'New job', kind: 'Action', icon: 'plus', run: go('/new'), needs: 'operator' },
    { words: 'Pause schedules…', kind: 'Action', icon: 'paused', run: openPauseDialog, needs: 'operator' },
    { words: 'Light or dark theme', kind: 'Action', icon: 'theme', run: switchTheme },
  ];
  const matching = pages.filter(isAllowed()).filter(({ words }) => words.toLowerCase().includes(search.toLowerCase()));
  const isOld = search !== '' && (isPending || isPlaceholderData);
  const help = (useFoundSections(search) ?? [])
    .slice(0, shownSections)
    .map(
      (section): Command => ({ words: titleOf(section), kind: 'Help', icon: 'help', run: go(`/${section.address}`) }),
    );
  if (search === '' || data === undefined) return { commands: matching, isOld };
  const jobs: readonly Command[] = data.body.map((job) => ({
    words: job.name,
    kind: 'Job',
    icon: { state: jobState(job) },
    run: go(jobPath(job.name)),
  }));
  const [first] = data.body;
  const all: Command = {
    words: `Search jobs for ${search}`,
    kind: data.total.toLocaleString(locale),
    icon: 'search',
    run: go(`/jobs?q=${encodeURIComponent(search)}`),
  };
  const renew = (): void => {
    client.invalidateQueries().catch(() => undefined);
  };
  const actions = first === undefined ? [] : actionsOn(first, renew, go).filter(isAllowed(first.name));
  return { commands: [...jobs, ...actions, ...(data.total > jobs.length ? [all] : []), ...matching, ...help], isOld };
}

const actionsOn = (
  { name, disabled, runs: [latest] = [] }: ListedJob,
  renew: () => void,
  go: (path: string) => () => void,
): readonly Command[] => [
  {
    words: `Run ${name} now`,
    kind: 'Action',
    icon: 'run',
    run: () => jobActions.run(name).then(renew),
    needs: 'runner',
  },
  ...(latest?.state === 'running' ? [stopAction(name, latest)] : []),
  {
    words: `${disabled ? 'Enable' : 'Disable'} ${name}`,
    kind: 'Action',
    icon: disabled ? 'enable' : 'disabled',
    run: () => jobActions.setDisabled(name, !disabled).then(renew),
    needs: 'operator',
  },
  { words: `Why did ${name} run, or not?`, kind: 'Action', icon: 'clock', run: go(whyPath(name)) },
  {
    words: `Edit ${name}`,
    kind: 'Action',
    icon: 'more',
    run: go(`${jobPath(name)}/edit`),
    needs: 'operator',
  },
];

const stopAction = (name: string, run: { readonly id: string; readonly started_at: string }): Command => ({
  words: `Stop ${name}…`,
  kind: 'Action',
  icon: 'stopped',
  run: () => askToStop({ job_name: name, ...run }),
  needs: 'runner',
});

let isOpen = false;
const watchers = new Set<() => void>();

function set(next: boolean): void {
  isOpen = next;
  for (const changed of watchers) changed();
}

export const openPalette = (): void => set(true);
export const closePalette = (): void => set(false);

export const useIsPaletteOpen = (): boolean =>
  useSyncExternalStore(
    (changed) => {
      watchers.add(changed);
      return () => watchers.delete(changed);
    },
    () => isOpen,
  );
