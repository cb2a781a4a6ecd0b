import type { ComponentProps } from 'react';
import { Icon } from './icon.tsx';

interface Props extends Omit<ComponentProps<'input'>, 'onChange'> {
  /** For screen readers. */
  readonly label: string;
  readonly onChange: (value: string) => void;
}

/** `children` are shown at the end of the field. */
export const SearchField = ({ label, onChange, children, ...others }: Props) => (
  <div className="search">
    <Icon name="search" />
    <input
      className="input"
      type="search"
      aria-label={label}
      onChange={({ target }) => onChange(target.value)}
      {...others}
    />
    {children}
  </div>
);
