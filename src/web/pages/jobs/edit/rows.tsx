import { type ReactNode, useState } from 'react';
import { textAt } from './draft.ts';
import { type Field, type Row, readRows, writeRows } from './fields.ts';
import type { FormState } from './form-state.ts';

interface Props {
  readonly field: Field;
  readonly kind: 'environment' | 'headers';
  readonly form: FormState;
  readonly children: ReactNode;
}

/**
 * A table of names and values, which always contains an additional empty row. If the text can't be displayed as rows,
 * `children` is shown instead.
 */
export function Rows({ field: { path, label }, kind, form, children }: Props) {
  const text = textAt(form.draft, path);
  const [typed, setTyped] = useState<readonly Row[]>(() => readRows(kind, text) ?? []);
  const rows = writeRows(kind, typed) === text ? typed : readRows(kind, text);
  if (rows === null) return children;
  const last = rows.at(-1);
  const shown: readonly Row[] = last === undefined || last.join('') !== '' ? [...rows, ['', '']] : rows;
  /** Rows are identified by their position, because their texts change while the user is typing. */
  const places = shown.map((row, place) => ({ place, row }));
  const change = (place: number, row: Row): void => {
    const next = shown.map((one, at) => (at === place ? row : one));
    setTyped(next);
    form.set(path, writeRows(kind, next));
  };
  return (
    <div className="rows">
      {places.map(({ place, row: [name, value] }) => (
        <div key={place}>
          <input
            className="input code"
            aria-label={`${label}, name ${place + 1}`}
            placeholder="Name"
            spellCheck={false}
            autoComplete="off"
            value={name}
            {...(place === 0 ? { 'data-path': path } : {})}
            onChange={({ target }) => change(place, [target.value, value])}
            onBlur={() => form.leave(path)}
          />
          <input
            className="input code"
            aria-label={`${label}, value ${place + 1}`}
            placeholder={kind === 'headers' ? 'Value' : 'Value, without commas'}
            spellCheck={false}
            autoComplete="off"
            value={value}
            onChange={({ target }) => change(place, [name, target.value])}
            onBlur={() => form.leave(path)}
          />
        </div>
      ))}
    </div>
  );
}
