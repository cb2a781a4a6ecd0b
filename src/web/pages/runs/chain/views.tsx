import { Link } from 'wouter';
import { jobChainPath, nightsPath } from '../../../format/job-state.ts';

/** Switches between the two pages of a chain. */
export const ChainViews = ({ job, current }: { readonly job: string; readonly current: 'graph' | 'nights' }) => (
  <nav className="segments" aria-label="View">
    <Link href={jobChainPath(job)} aria-current={current === 'graph' ? 'page' : undefined}>
      Graph
    </Link>
    <Link href={nightsPath(job)} aria-current={current === 'nights' ? 'page' : undefined}>
      Nights
    </Link>
  </nav>
);
