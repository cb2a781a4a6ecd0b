import { Combobox, ComboboxItem, ComboboxList, ComboboxProvider, Dialog } from '@ariakit/react';
import {
  type KeyboardEvent,
  useDeferredValue,
  useEffect,
  useEffectEvent,
  useRef,
  useState,
  useSyncExternalStore,
} from 'react';
import { messageOf } from '../api/client.ts';
import { Icon } from '../components/icon.tsx';
import { State } from '../components/state.tsx';
import { type Command, useCommands } from './palette-commands.ts';

const focusNow = (field: HTMLElement | null): void => field?.focus();

/** The command palette, which shows the results of `useCommands`. */
export function Palette() {
  const [text, setText] = useState('');
  // The field and the typed text are painted before the results. Null while the palette opens.
  const search = useDeferredValue<string | null>(text.trim(), null);
  const [error, setError] = useState<string | null>(null);
  const found = useCommands(search ?? '');
  const commands = search === null ? [] : found.commands;
  const isOld = found.isOld || search !== text.trim();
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
            // Ariakit passes Enter to the selected item while the event is captured.
            onKeyDownCapture={pressed}
            placeholder="Job, node, run, page or action"
            aria-label="Job, page or action"
          />
          <kbd>Esc</kbd>
        </div>
        <ComboboxList alwaysVisible aria-label="Results">
          {commands.map((command) => (
            <ComboboxItem
              key={command.key ?? `${command.kind} ${command.words}`}
              className="palette-item"
              focusOnHover
              hideOnClick={false}
              setValueOnClick={false}
              onClick={() => select(command)}
            >
              {typeof command.icon === 'string' ? <Icon name={command.icon} /> : <State {...command.icon} iconOnly />}
              <span className="one-line">
                <Found text={command.words} search={search ?? ''} />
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
        {!isOld && commands.length === 0 && <p className="palette-note quiet">No results</p>}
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
