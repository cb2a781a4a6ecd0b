import { Menu, MenuButton, MenuItem, MenuProvider } from '@ariakit/react';
import { type ReactNode, useRef, useState } from 'react';
import type { Route } from '../../api/offers.ts';
import { useAllowedRoutes } from '../../api/offers.ts';
import { Confirm } from '../../components/confirm.tsx';
import { Icon } from '../../components/icon.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { withoutRepetition } from '../../components/without-repetition.ts';

export interface RowAction {
  readonly verb: string;
  /** Follows the verb for screen readers. Default: the name of the row. */
  readonly object?: string;
  /** The route that it uses. Undefined if it changes nothing, or if the server has offered it for this row. */
  readonly route: Route | undefined;
  /** Whether it never gets the button of the row. */
  readonly isMinor?: boolean;
  /** If it returns a promise that is rejected, the row shows the error. */
  readonly run: () => unknown;
  /** The consequences of an action that can't be undone. The user has to confirm them. */
  readonly question?: ReactNode;
  /** Whether the row waits for this action, so that its button stands out. */
  readonly isExpected?: boolean;
  readonly hint?: string;
}

interface Props {
  readonly name: string;
  /** Actions that the user may not take are left out. */
  readonly actions: readonly (RowAction | false)[];
  /** Whether the first action is in the menu too, instead of having a button. */
  readonly isMenuOnly?: boolean;
}

/** A button for the first action on a row of a table, and a menu with the others. */
export function RowActions({ name, actions, isMenuOnly = false }: Props) {
  const routes = useAllowedRoutes() ?? [];
  const allowed = actions
    .filter((action) => action !== false)
    .filter(({ route }) => route === undefined || routes.includes(route));
  const first = isMenuOnly || allowed[0]?.isMinor ? undefined : allowed[0];
  const others = allowed.filter((action) => action !== first);
  const [asked, setAsked] = useState<RowAction | null>(null);
  const { attempt, error, isBusy } = useAttempt();
  const menuButton = useRef<HTMLButtonElement>(null);
  const run = (action: RowAction): void => attempt(async () => await action.run());
  const choose = (action: RowAction): void => (action.question === undefined ? run(action) : setAsked(action));
  const chooseInMenu = (action: RowAction): void => {
    // A dialog returns the focus to where it was, and the menu item no longer exists then.
    menuButton.current?.focus();
    choose(action);
  };
  const labelOf = ({ verb, object = name }: RowAction): string => `${verb} ${object}`;
  const wordsOf = ({ verb, question }: RowAction): string => (question === undefined ? verb : `${verb}…`);
  return (
    <div className="row-commands">
      {error !== null && (
        <span className="failed" role="alert">
          {error}
        </span>
      )}
      {first !== undefined && (
        <button
          type="button"
          className={first.isExpected === true ? 'button' : 'button plain'}
          aria-label={labelOf(first)}
          aria-busy={isBusy}
          title={first.hint}
          {...withoutRepetition({ onClick: () => choose(first) })}
        >
          {wordsOf(first)}
        </button>
      )}
      {others.length > 0 && (
        <MenuProvider placement="bottom-end">
          <MenuButton
            ref={menuButton}
            className={isMenuOnly ? 'button square' : 'button square plain'}
            aria-label={`More for ${name}`}
            title="More"
          >
            <Icon name="more" />
          </MenuButton>
          <Menu className="menu" gutter={4} unmountOnHide>
            {others.map((action) => (
              <MenuItem key={action.verb} className="menu-item" onClick={() => chooseInMenu(action)}>
                {wordsOf(action)}
              </MenuItem>
            ))}
          </Menu>
        </MenuProvider>
      )}
      {asked !== null && (
        <Confirm
          title={`${labelOf(asked)}?`}
          label={labelOf(asked)}
          onConfirm={() => run(asked)}
          onClose={() => setAsked(null)}
        >
          {asked.question}
        </Confirm>
      )}
    </div>
  );
}
