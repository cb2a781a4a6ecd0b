import { Menu, MenuButton, MenuItem, MenuProvider, MenuSeparator } from '@ariakit/react';
import { useLayoutEffect, useRef, useState } from 'react';
import { useLocation } from 'wouter';
import { isInstanceName } from '../../../../state/jobs/instances/names.ts';
import { useRefusal } from '../../../api/session.ts';
import { Icon } from '../../../components/icon.tsx';
import { activityPath, jobPath, whyPath } from '../../../format/job-state.ts';

interface Props {
  readonly name: string;
  readonly onDelete: () => void;
  /** Undefined in lists, and if the job is disabled. */
  readonly onDisable?: (() => void) | undefined;
  /** Opens the dialog to pause the job. Undefined in lists, and if the job is disabled. */
  readonly onPause?: (() => void) | undefined;
  /** Opens the dialog to run the job with options. */
  readonly onRunWith?: (() => void) | undefined;
  /** Opens the dialog for a backfill. Undefined if the job has no schedule. */
  readonly onBackfill?: (() => void) | undefined;
  /** Opens the dialog to rename the job. Undefined in lists. */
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
      aria-label={`More for ${props.name}`}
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
  const { name, onDelete, onDisable, onPause, onRunWith, onBackfill, onRename, isLarge = false } = props;
  const [, navigate] = useLocation();
  const mayChange = useRefusal('operator', name) === null && !isInstanceName(name);
  const mayRun = useRefusal('runner', name) === null;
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
  return (
    <MenuProvider placement="bottom-end">
      <MenuButton ref={button} className={buttonClass(props)} aria-label={`More for ${name}`} title="More">
        <Icon name="more" />
      </MenuButton>
      {/* In a list, the menu has to be rendered outside of its row, where it would be cut off. */}
      <Menu className="menu" gutter={4} portal={!isLarge} unmountOnHide>
        {mayChange && !isLarge && (
          <MenuItem className="menu-item" onClick={() => navigate(`${path}/edit`)}>
            Edit
          </MenuItem>
        )}
        {mayRun && onRunWith !== undefined && (
          <MenuItem className="menu-item" onClick={() => fromButton(onRunWith)}>
            Run with options…
          </MenuItem>
        )}
        {mayRun && onBackfill !== undefined && (
          <MenuItem className="menu-item" onClick={() => fromButton(onBackfill)}>
            Backfill…
          </MenuItem>
        )}
        <MenuItem className="menu-item" onClick={() => navigate(whyPath(name))}>
          Why didn't it run?
        </MenuItem>
        <MenuItem className="menu-item" onClick={() => navigate(activityPath(name))}>
          Activity
        </MenuItem>
        {mayChange && (
          <>
            <MenuItem className="menu-item" onClick={() => navigate(`/new?from=${encodeURIComponent(name)}`)}>
              Duplicate
            </MenuItem>
            {onRename !== undefined && (
              <MenuItem className="menu-item" onClick={() => fromButton(onRename)}>
                Rename…
              </MenuItem>
            )}
            <MenuSeparator className="menu-line" />
            {onPause !== undefined && (
              <MenuItem className="menu-item" onClick={() => fromButton(onPause)}>
                Pause…
              </MenuItem>
            )}
            {onDisable !== undefined && (
              <MenuItem className="menu-item" onClick={onDisable}>
                Disable
              </MenuItem>
            )}
            <MenuItem className="menu-item failed" onClick={() => fromButton(onDelete)}>
              Delete…
            </MenuItem>
          </>
        )}
      </Menu>
    </MenuProvider>
  );
}
