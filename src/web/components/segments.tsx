import { useId } from 'react';
import { locale } from '../format/formats.ts';

interface SegmentsProps<Value> {
  readonly label: string;
  /** `count`: the number of entries that the option shows. */
  readonly options: readonly (readonly [value: Value, label: string, count?: number | undefined])[];
  /** The selected value. Null if none is selected. */
  readonly value: Value | null;
  readonly onSelect: (value: Value) => void;
  /** Whether to use two columns on phones, because there are too many options for one line. */
  readonly isGrid?: boolean;
  readonly disabled?: boolean;
}

/** Radio buttons next to each other. */
export function Segments<Value extends string | number | boolean>(props: SegmentsProps<Value>) {
  const { label, options, value, onSelect, isGrid = false, disabled = false } = props;
  const name = useId();
  return (
    <fieldset className={isGrid ? 'segments grid' : 'segments'} aria-label={label}>
      {options.map(([option, words, count]) => (
        <label key={String(option)}>
          <input
            type="radio"
            name={name}
            checked={option === value}
            disabled={disabled && option !== value}
            onChange={() => onSelect(option)}
          />
          {count === undefined ? words : <span>{words}</span>}
          {count !== undefined && <b> {count.toLocaleString(locale)}</b>}
        </label>
      ))}
    </fieldset>
  );
}
