import { type ReactNode, type RefCallback, useId, useRef, useState } from 'react';
import { flushSync } from 'react-dom';
import { Suggestions } from '../../../components/dialog-parts.tsx';
import { Icon } from '../../../components/icon.tsx';

/** The card for one question of the form. */
export function Line({ label, children }: { readonly label: string; readonly children: ReactNode }) {
  const id = useId();
  return (
    <fieldset className="card line" aria-labelledby={id}>
      <h2 id={id}>{label}</h2>
      {children}
    </fieldset>
  );
}

interface RowProps {
  readonly label: string;
  /** ID of the field. Undefined if the row contains several fields. */
  readonly field?: string;
  readonly children: ReactNode;
}

/** A row within a `Line`, with its own label. */
export const Row = ({ label, field, children }: RowProps) => (
  <div className="row">
    {field === undefined ? <span>{label}</span> : <label htmlFor={field}>{label}</label>}
    <div className="inline">{children}</div>
  </div>
);

interface ChipsProps {
  readonly items: readonly string[];
  readonly onRemove: (item: string) => void;
  /** Label of the button that adds a value, for example "Add tag". */
  readonly label: string;
  /** Called with the text that the user has entered. It is never empty. */
  readonly onAdd: (text: string) => void;
  readonly placeholder?: string;
  readonly suggestions: readonly string[];
  readonly onType?: (text: string) => void;
  /** Returns the value that is added if the user presses Enter after this text. Default: its only suggestion. */
  readonly complete?: (text: string) => Promise<string>;
  /**
   * Path of the setting in the job's JSON. It is used to find the field and move the focus to it if the setting has an
   * error.
   */
  readonly path: string;
  readonly error?: string | null;
}

/** A list of values that can be removed, and a button to add another one. */
export function Chips(props: ChipsProps) {
  const { items, onRemove, label, path, error = null } = props;
  const [isAdding, setAdding] = useState(false);
  const button = useRef<HTMLButtonElement>(null);
  const close = (hasFocus: boolean): void => {
    flushSync(() => setAdding(false));
    if (hasFocus) button.current?.focus();
  };
  return (
    <>
      {items.map((item) => (
        <button
          key={item}
          className="chip set"
          type="button"
          title="Remove"
          onClick={() => {
            onRemove(item);
            button.current?.focus();
          }}
        >
          <span className="only-reader">Remove </span>
          <span className="one-line">{item}</span>
          <Icon name="close" />
        </button>
      ))}
      {isAdding ? (
        <NewChip {...props} close={close} />
      ) : (
        <button
          ref={button}
          className="button plain add"
          type="button"
          data-path={path}
          aria-invalid={error !== null || undefined}
          onClick={() => setAdding(true)}
        >
          <Icon name="plus" />
          {label}
        </button>
      )}
    </>
  );
}

/** A `ref` for a field that gets the focus when it is added to the page. */
export const focusNow: RefCallback<HTMLElement> = (field) => field?.focus();

/** Returns the only name that contains the typed text. If there are several or none, returns the text. */
export function onlyMatch(typed: string, names: readonly string[]): string {
  const matches = names.filter((name) => name.includes(typed));
  return typed !== '' && matches.length === 1 ? (matches[0] ?? typed) : typed;
}

function NewChip(props: ChipsProps & { readonly close: (hasFocus: boolean) => void }) {
  const { items, label, onAdd, placeholder, suggestions, onType, complete, path, close } = props;
  const id = useId();
  const [text, setText] = useState('');
  const isFinished = useRef(false);
  // Other fields can change while a name is being completed, and an earlier `onAdd` would undo that.
  const latestOnAdd = useRef(onAdd);
  latestOnAdd.current = onAdd;
  const finish = (hasFocus: boolean, value: string): void => {
    // When the field is removed from the page, it loses the focus, which calls this function a second time.
    if (isFinished.current) return;
    isFinished.current = true;
    if (value !== '') latestOnAdd.current(value);
    onType?.('');
    close(hasFocus);
  };
  return (
    <>
      <input
        ref={focusNow}
        className="input new-chip"
        aria-label={label}
        placeholder={placeholder}
        autoComplete="off"
        spellCheck={false}
        data-path={path}
        list={id}
        value={text}
        onChange={({ target }) => {
          setText(target.value);
          onType?.(target.value);
        }}
        onBlur={() => finish(false, text.trim())}
        onKeyDown={(event) => {
          if (event.key !== 'Enter' && event.key !== 'Escape') return;
          // Without this, Enter would also submit the form.
          event.preventDefault();
          event.stopPropagation();
          const typed = event.key === 'Enter' ? text.trim() : '';
          if (typed === '' || complete === undefined) finish(true, onlyMatch(typed, suggestions));
          else void complete(typed).then((value) => finish(true, value));
        }}
      />
      <Suggestions id={id} values={suggestions.filter((one) => !items.includes(one))} />
    </>
  );
}

/** An error below the fields that it is about. */
export const FieldError = ({ children, id }: { readonly children: string | null; readonly id?: string }) =>
  children === null ? null : (
    <p className="error" id={id}>
      {children}
    </p>
  );
