import { useCallback, useEffect } from 'react';
import { useSearchParams } from 'wouter';
import { withParameters } from '../format/address.ts';

const storageKey = 'team';

/**
 * Returns the selected team, or an empty string for all teams, and a function that selects one. Jobs, Problems, Runs
 * and Schedule share the selection: the browser remembers it, and the address contains it, so that a copied link shows
 * the same jobs. A team in the address takes precedence. A selection in another tab doesn't change this one.
 */
export function useTeam(): [team: string, select: (team: string) => void] {
  const [parameters, setParameters] = useSearchParams();
  const inAddress = parameters.get('owner');
  const team = inAddress ?? rememberedTeam();
  const select = useCallback(
    (selected: string): void => {
      rememberTeam(selected);
      setParameters((before) => withParameters(before, { owner: selected }), { replace: true });
    },
    [setParameters],
  );
  useEffect(() => {
    if (inAddress === null && team !== '')
      setParameters((before) => withParameters(before, { owner: team }), { replace: true });
  }, [inAddress, team, setParameters]);
  return [team, select];
}

/**
 * Remembers a team, so that it is selected on all pages. Links to a team call this, because the team in their address
 * only applies to the page that they open.
 */
export function rememberTeam(team: string): void {
  sessionStorage.setItem(storageKey, team);
  localStorage.setItem(storageKey, team);
}

/** Returns the team that is selected in this tab. A new tab starts with the team that was last selected in any tab. */
function rememberedTeam(): string {
  const ofTab = sessionStorage.getItem(storageKey);
  if (ofTab !== null) return ofTab;
  const latest = localStorage.getItem(storageKey) ?? '';
  sessionStorage.setItem(storageKey, latest);
  return latest;
}
