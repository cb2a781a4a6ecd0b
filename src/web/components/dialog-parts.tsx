import { DialogDismiss, DialogHeading } from '@ariakit/react';
import type { ComponentProps, ReactNode } from 'react';
import { Icon } from './icon.tsx';

/**
 * The title of a dialog, and a button that closes it. That button is only for pointers: Escape and Cancel do the same,
 * and as the first stop of Tab, it would take the initial focus from the first field.
 */
export const DialogTitle = ({ children }: { readonly children: ReactNode }) => (
  <>
    <DialogHeading>{children}</DialogHeading>
    <DialogDismiss className="button plain square dialog-close" title="Close (Esc)" tabIndex={-1} aria-hidden="true">
      <Icon name="close" />
    </DialogDismiss>
  </>
);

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
