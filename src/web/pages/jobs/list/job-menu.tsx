import { Menu, MenuButton, MenuItem, MenuProvider, MenuSeparator } from '@ariakit/react';
import { useLayoutEffect, useRef, useState } from 'react';
import { useLocation } from 'wouter';
import type { ListedJob } from '../../../../../dist/api-types.d.ts';
import type { JobAction } from '../../../api/offers.ts';
import { allows } from '../../../api/offers.ts';
import { Icon } from '../../../components/icon.tsx';
import { activityPath, jobPath, whyPath } from '../../../format/job-state.ts';

/** Lists leave out the optional actions. */
interface Props {
  readonly job: ListedJob;
  readonly onDelete: () => void;
  readonly onDisable?: () => void;
  readonly onPause?: () => void;
  readonly onRunWith?: () => void;
  readonly onBackfill?: () => void;
  readonly onRename?: () => void;
  /** Whether the menu is next to other buttons on a page, and not in a table row. */
  readonly isLarge?: boolean;
}

/**
 * A menu with less common actions on a job. There is one in each row, so its contents are only rendered when it is
 * opened.
 */
export function JobMenu(props: Props) {
  const [isWanted, setIsWanted] = useState(false);
  if (isWanted) return <OpenedMenu {...props} />;
  const want = (): void => setIsWanted(true);
  return (
    <button
      type="button"
      className={buttonClass(props)}
      aria-label={`More for ${props.job.name}`}
      aria-haspopup="menu"
      aria-expanded={false}
      title="More"
      onClick={want}
      onKeyDown={(event) => event.key === 'ArrowDown' && want()}
    >
      <Icon name="more" />
    </button>
  );
}

const buttonClass = ({ isLarge = false }: Props): string => (isLarge ? 'button square' : 'button square plain');

function OpenedMenu(props: Props) {
  const { job, onDelete, onDisable, onPause, onRunWith, onBackfill, onRename, isLarge = false } = props;
  const [, navigate] = useLocation();
  const { name } = job;
  const path = jobPath(name);
  const button = useRef<HTMLButtonElement>(null);
  /**
   * Opens a dialog from a menu item. When the dialog is closed, the focus returns to the element that had it before.
   * The menu item no longer exists then, so the focus is first moved to the menu's button.
   */
  const fromButton = (open: () => void): void => {
    button.current?.focus();
    open();
  };
  useLayoutEffect(() => {
    // The user has clicked a simple button, which this one has replaced. So this button gets the focus, and is clicked
    // again to open the menu.
    button.current?.focus();
    button.current?.click();
  }, []);
  const item = (action: JobAction, label: string, open: (() => void) | undefined) =>
    allows(job, action) &&
    open !== undefined && (
      <MenuItem className={action === 'delete' ? 'menu-item failed' : 'menu-item'} onClick={() => fromButton(open)}>
        {label}
      </MenuItem>
    );
  return (
    <MenuProvider placement="bottom-end">
      <MenuButton ref={button} className={buttonClass(props)} aria-label={`More for ${name}`} title="More">
        <Icon name="more" />
      </MenuButton>
      {/* In a list, the menu has to be rendered outside of its row, where it would be cut off. */}
      <Menu className="menu" gutter={4} portal={!isLarge} unmountOnHide>
        {!isLarge && item('edit', 'Edit', () => navigate(`${path}/edit`))}
        {item('run', 'Run with options…', onRunWith)}
        {item('backfill', 'Backfill…', onBackfill)}
        <MenuItem className="menu-item" onClick={() => navigate(whyPath(name))}>
          Why didn't it run?
        </MenuItem>
        <MenuItem className="menu-item" onClick={() => navigate(activityPath(name))}>
          Activity
        </MenuItem>
        {item('duplicate', 'Duplicate', () => navigate(`/new?from=${encodeURIComponent(name)}`))}
        {item('rename', 'Rename…', onRename)}
        {allows(job, 'delete') && <MenuSeparator className="menu-line" />}
        {item('pause', 'Pause…', onPause)}
        {item('disable', 'Disable', onDisable)}
        {item('delete', 'Delete…', onDelete)}
      </Menu>
    </MenuProvider>
  );
}
