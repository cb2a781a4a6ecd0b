import { Menu, MenuButton, MenuItem, MenuProvider } from '@ariakit/react';
import { useTeamNames } from '../api/team-names.ts';
import { Icon } from './icon.tsx';
import { useTeam } from './use-team.ts';

/** A menu of all teams, which are the owners of jobs. */
export function TeamFilter() {
  const [team, select] = useTeam();
  return (
    <MenuProvider>
      <MenuButton className={team === '' ? 'chip' : 'chip set'}>
        {team === '' ? 'Owner' : team} <Icon name="down" />
      </MenuButton>
      <Menu className="menu" gutter={4} portal unmountOnHide aria-label="Owner">
        <Teams select={select} />
      </Menu>
    </MenuProvider>
  );
}

/**
 * The items of the menu. They are a separate component, so that the names of the teams are only loaded when the menu is
 * opened.
 */
const Teams = ({ select }: { readonly select: (team: string) => void }) =>
  ['', ...useTeamNames()].map((team) => (
    <MenuItem key={team} className="menu-item" onClick={() => select(team)}>
      {team === '' ? 'All owners' : team}
    </MenuItem>
  ));
