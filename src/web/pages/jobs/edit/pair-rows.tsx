import { type ComponentProps, type ReactNode, useId, useState } from 'react';
import type { Row } from '../../../../state/jobs/spelling/rows.ts';
import { Suggestions } from '../../../components/dialog-parts.tsx';
import { Icon } from '../../../components/icon.tsx';
import { focusNow } from './parts.tsx';

export const isFilled = (row: Row): boolean => row.join('') !== '';

/**
 * Returns the rows as the user has typed them, including incomplete ones, as long as `isStored` confirms that the job
 * has their values. Otherwise the job was changed elsewhere, and its own rows are returned.
 */
export function useTypedRows(stored: readonly Row[], isStored: (rows: readonly Row[]) => boolean) {
  const [typed, setTyped] = useState<readonly Row[] | null>(null);
  return [typed !== null && isStored(typed) ? typed : stored, setTyped] as const;
}

interface Props {
  readonly label: string;
  /** Path of the setting in the job's JSON. */
  readonly path: string;
  readonly rows: readonly Row[];
  readonly onChange: (rows: readonly Row[]) => void;
  readonly onBlur: () => void;
  readonly placeholders?: Row;
  readonly names?: readonly string[];
  readonly valuesOf?: (name: string) => readonly string[];
  /** Stands between the name and the value. */
  readonly joint?: ReactNode;
}

/** Rows of a name and a value, each with a button that removes it. */
export function PairRows(props: Props) {
  const { label, path, rows, onChange, onBlur, placeholders = ['Name', 'Value'], names, valuesOf, joint } = props;
  /** Rows are identified by their position, because their texts change while the user is typing. */
  const places = rows.map((row, place) => ({ place, row }));
  return places.map(({ place, row: [name, value] }) => (
    <div key={place} className={joint === undefined ? 'pair-row' : 'pair-row joined'}>
      <Suggested
        ref={focusIfNew}
        aria-label={`${label}, name ${place + 1}`}
        data-path={place === 0 ? path : undefined}
        placeholder={placeholders[0]}
        suggestions={names}
        value={name}
        onChange={({ target }) => onChange(rows.with(place, [target.value, value]))}
        onBlur={onBlur}
      />
      {joint}
      <Suggested
        aria-label={`${label}, value ${place + 1}`}
        placeholder={placeholders[1]}
        suggestions={valuesOf?.(name)}
        value={value}
        onChange={({ target }) => onChange(rows.with(place, [name, target.value]))}
        onBlur={onBlur}
      />
      <button
        className="button plain square"
        type="button"
        aria-label={`Remove ${name || `row ${place + 1}`}`}
        onClick={() => onChange(rows.toSpliced(place, 1))}
      >
        <Icon name="close" />
      </button>
    </div>
  ));
}

function focusIfNew(input: HTMLInputElement | null): void {
  if (input?.value === '') focusNow(input);
}

type SuggestedProps = ComponentProps<'input'> & { readonly suggestions: readonly string[] | undefined };

/** A text field that may have a list of suggestions. Other values are allowed, too. */
function Suggested({ suggestions, ...others }: SuggestedProps) {
  const id = useId();
  const attributes = { className: 'input code', spellCheck: false, autoComplete: 'off', ...others };
  if (suggestions === undefined) return <input {...attributes} />;
  return (
    <div className="select-box">
      <input {...attributes} list={id} />
      <Icon name="down" />
      <Suggestions id={id} values={suggestions} />
    </div>
  );
}

export const AddRow = ({ label, onClick }: { readonly label: string; readonly onClick: () => void }) => (
  <button className="button plain add" type="button" onClick={onClick}>
    <Icon name="plus" />
    {label}
  </button>
);
