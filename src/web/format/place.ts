import type { ListedJob, NodeMatches } from '../../../dist/api-types.d.ts';
import { selectorOf } from '../../state/nodes/node-selector.ts';
import { pairTexts } from './formats.ts';
import { countOnline, type Placement, readRunOn } from './run-on.ts';

type Placed = Pick<ListedJob, 'tags' | 'placement' | 'heartbeat'>;

/** Says in a few words where a job runs: the node if only one matches, and otherwise the tags. */
export function placeOf(job: Placed, matches: NodeMatches, placement: Placement): string {
  if (job.heartbeat !== undefined) return 'Elsewhere';
  if (job.placement === 'parent') return 'With its parent';
  const { count, tags } = readRunOn(job.tags, placement);
  const named = selectorOf(tags).pinnedNode;
  if (named !== undefined) return named;
  const [only] = [...matches.ready.names, ...matches.cordoned.names];
  if (only !== undefined && countOnline(matches) === 1) return only;
  const wanted = pairTexts(tags).join(', ');
  if (wanted !== '') return wanted;
  if (count === null) return 'Every node';
  return count === 1 ? 'Any node' : `${count} nodes`;
}
