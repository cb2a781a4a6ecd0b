import { Popover, PopoverDisclosure, PopoverProvider } from '@ariakit/react';
import { useId, useState } from 'react';
import { Suggestions } from './dialog-parts.tsx';
import { Icon } from './icon.tsx';

interface TextChipProps {
  readonly label: string;
  readonly hint: string;
  readonly value: string;
  readonly set: (value: string) => void;
  /** Is only called while the filter is open, so it may load its values. */
  readonly useSuggestions: (typed: string) => readonly string[];
}

/** A filter for which the user enters a text. */
export function TextChip({ label, hint, value, set, useSuggestions }: TextChipProps) {
  const [isOpen, setOpen] = useState(false);
  const close = (text: string): void => {
    setOpen(false);
    set(text.trim());
  };
  return (
    <PopoverProvider open={isOpen} setOpen={setOpen} placement="bottom-start">
      <PopoverDisclosure className={value === '' ? 'chip' : 'chip set'}>
        {label}
        {value !== '' && <>: {value}</>} <Icon name="down" />
      </PopoverDisclosure>
      <Popover className="popover" gutter={4} portal unmountOnHide aria-label={`Filter by ${label.toLowerCase()}`}>
        <form action={(data) => close(String(data.get('value')))}>
          <Field label={label} hint={hint} value={value} useSuggestions={useSuggestions} />
          <div className="dialog-buttons">
            {value !== '' && (
              <button className="button plain" type="button" onClick={() => close('')}>
                Any {label.toLowerCase()}
              </button>
            )}
            <button className="button" type="submit">
              Filter
            </button>
          </div>
        </form>
      </Popover>
    </PopoverProvider>
  );
}

function Field({ label, hint, value, useSuggestions }: Omit<TextChipProps, 'set'>) {
  const id = useId();
  const [typed, setTyped] = useState(value);
  const suggestions = useSuggestions(typed);
  return (
    <>
      <input
        className="input"
        name="value"
        list={id}
        autoComplete="off"
        value={typed}
        onChange={({ target }) => setTyped(target.value)}
        placeholder={hint}
        aria-label={label}
      />
      <Suggestions id={id} values={suggestions} />
    </>
  );
}
