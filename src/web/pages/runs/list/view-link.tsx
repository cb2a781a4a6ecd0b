import type { ReactNode } from 'react';
import { Link, useSearchParams } from 'wouter';
import { rememberTeam } from '../../../components/use-team.ts';
import { changeView, type Result } from './view.ts';

interface ViewLinkProps {
  readonly className?: string;
  readonly team?: string;
  readonly result?: Result;
  readonly children: ReactNode;
}

/** A link that limits the list of runs to a team, to a result, or to both. */
export function ViewLink({ className = '', team, result, children }: ViewLinkProps) {
  const [parameters] = useSearchParams();
  const after = changeView(parameters, result === undefined ? {} : { result });
  if (team !== undefined) after.set('owner', team);
  const showList = (): void => {
    if (team !== undefined) rememberTeam(team);
    if (result !== undefined) requestAnimationFrame(() => document.getElementById('runs')?.scrollIntoView());
  };
  return (
    <Link className={className} href={`/runs?${after}`} onClick={showList}>
      {children}
    </Link>
  );
}
