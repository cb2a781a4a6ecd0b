import { Combobox, ComboboxItem, ComboboxPopover, useComboboxStore } from '@ariakit/react';
import { type KeyboardEvent, useRef, useState } from 'react';
import { withoutUrlPath } from '../../../state/notifications/channels.ts';
import { Icon } from '../../components/icon.tsx';
import { useChannels } from './channels.ts';
import { recipientWords } from './recipient-words.ts';

/** An entry of the list. `to` is written as in `notify.to`. */
export interface RecipientChoice {
  readonly to: string;
  readonly name: string;
  readonly detail: string;
}

interface Props {
  readonly label: string;
  readonly chosen: readonly string[];
  readonly onChange: (recipients: readonly string[]) => void;
  /** Entries that are offered before the channels. */
  readonly extras?: readonly RecipientChoice[];
  /** Only in a form: the path of the setting. There, leaving the field adds the typed text, so that it is saved. */
  readonly path?: string;
  readonly isInvalid?: boolean;
}

/** A field with several recipients. Channels are picked from a list, and addresses are typed. */
export function RecipientPicker({ label, chosen, onChange, extras = [], path, isInvalid = false }: Props) {
  const [text, setText] = useState('');
  const store = useComboboxStore({ value: text, setValue: setText });
  const input = useRef<HTMLInputElement>(null);
  const channels = (useChannels().answer?.body ?? [])
    .filter(({ kind }) => kind === 'named_webhook' || kind === 'slack')
    .map(({ to, name, service }) => ({ to, name, detail: service }));
  const choices = [...extras, ...channels];
  const search = text.trim().toLowerCase();
  const offered = choices.filter(({ to, name }) => !chosen.includes(to) && name.toLowerCase().includes(search));
  const nameOf = (to: string): string =>
    choices.find((choice) => choice.to === to)?.name ?? recipientWords(withoutUrlPath(to)).replace(/^Email to /, '');
  const add = (recipients: readonly string[]): void => {
    setText('');
    store.hide();
    onChange([...chosen, ...recipients.filter((to) => !chosen.includes(to))]);
  };
  const addTyped = (): void => {
    const words = text.trim().split(/,?\s+/);
    add(words.map((word) => channels.find(({ name }) => name === word)?.to ?? word));
  };
  const pressed = (event: KeyboardEvent): void => {
    const { open, activeId } = store.getState();
    if (event.key !== 'Enter' || search === '' || (open && activeId)) return;
    // Enter would also submit the form.
    event.preventDefault();
    event.stopPropagation();
    const [only] = offered;
    if (only !== undefined && offered.length === 1) add([only.to]);
    else addTyped();
  };
  const remove = (place: number): void => {
    onChange(chosen.toSpliced(place, 1));
    input.current?.focus();
  };
  // Two recipients can look the same if their secret parts are hidden.
  const places = chosen.map((to, place) => ({ to, place }));
  return (
    <div className={isInvalid ? 'tokens invalid' : 'tokens'}>
      {places.map(({ to, place }) => (
        <button key={place} className="token" type="button" title="Remove" onClick={() => remove(place)}>
          <span className="only-reader">Remove </span>
          <span className="one-line">{nameOf(to)}</span>
          <Icon name="close" />
        </button>
      ))}
      <Combobox
        ref={input}
        store={store}
        aria-label={label}
        aria-invalid={isInvalid || undefined}
        data-path={path}
        placeholder="Add a channel or email…"
        spellCheck={false}
        onKeyDown={pressed}
        onBlur={() => path !== undefined && search !== '' && addTyped()}
      />
      <Icon name="down" />
      {offered.length > 0 && (
        <ComboboxPopover store={store} className="menu" aria-label="Channels" gutter={8} unmountOnHide>
          {offered.map(({ to, name, detail }) => (
            <ComboboxItem key={to} className="menu-item" focusOnHover onClick={() => add([to])}>
              {name}
              <span className="quiet push">{detail}</span>
            </ComboboxItem>
          ))}
        </ComboboxPopover>
      )}
    </div>
  );
}
