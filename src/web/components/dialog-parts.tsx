import type { ComponentProps } from 'react';
import { Icon } from './icon.tsx';

/** Shows the server's error message. */
export const Problem = ({ error }: { readonly error: string | null }) =>
  error !== null && (
    <p className="state failed wraps" role="alert">
      <Icon name="failed" />
      <span>{error}</span>
    </p>
  );

interface SelectProps extends Omit<ComponentProps<'select'>, 'onChange'> {
  /** These options follow those in `children`. */
  readonly options?: readonly (readonly [value: string | number, label: string])[];
  readonly onChange: (value: string) => void;
}

export const Select = ({ options = [], onChange, children, ...others }: SelectProps) => (
  <div className="select-box">
    <select className="select" onChange={({ target }) => onChange(target.value)} {...others}>
      {children}
      {options.map(([value, label]) => (
        <option key={value} value={value}>
          {label}
        </option>
      ))}
    </select>
    <Icon name="down" />
  </div>
);

/** Suggestions for the field whose `list` is this `id`. */
export const Suggestions = ({ id, values }: { readonly id: string; readonly values: readonly string[] }) => (
  <datalist id={id}>
    {values.map((value) => (
      <option key={value} value={value} />
    ))}
  </datalist>
);
