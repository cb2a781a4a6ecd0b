import type { ReactNode } from 'react';
import { Icon, type IconName } from './icon.tsx';

interface Props {
  readonly icon: IconName;
  readonly title: string;
  /** What the list is for, or why it is empty. */
  readonly children?: ReactNode;
  readonly action?: ReactNode;
}

/** Takes the place of an empty list. */
export const Nothing = ({ icon, title, children, action }: Props) => (
  <div className={icon === 'succeeded' ? 'nothing succeeded' : 'nothing'}>
    <Icon name={icon} />
    <b>{title}</b>
    {children !== undefined && <p>{children}</p>}
    {action}
  </div>
);
