import type { ReactNode } from 'react';
import { Icon } from './icon.tsx';

interface Props {
  /** Whether the message reports an error. Otherwise, it is a warning. */
  readonly isBad?: boolean;
  readonly title?: string;
  /** Whether the notice replaces the content of a page. Its title is then the page's heading. */
  readonly isPage?: boolean;
  readonly children?: ReactNode;
  /** An action that solves the problem. */
  readonly action?: { readonly label: string; readonly run: () => void };
}

/** A message across the whole page, with an optional button. */
export function Notice({ isBad = false, isPage = false, title, children, action }: Props) {
  const Title = isPage ? 'h1' : 'b';
  return (
    <div className={isBad ? 'notice bad' : 'notice'} role={isBad ? 'alert' : 'status'}>
      <Icon name={isBad ? 'failed' : 'warning'} />
      <div>
        {title !== undefined && <Title>{title}</Title>} {children}
      </div>
      <span className="push" />
      {action !== undefined && (
        <button className="button" type="button" onClick={action.run}>
          {action.label}
        </button>
      )}
    </div>
  );
}
