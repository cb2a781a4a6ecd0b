import type { ListedJob, Member } from '../../../dist/api-types.d.ts';
import { selectorOf } from '../../state/nodes/node-selector.ts';
import { pairTexts } from './formats.ts';
import { type Placement, readRunOn } from './run-on.ts';

type Placed = Pick<ListedJob, 'tags' | 'placement' | 'heartbeat'>;

/** Says in a few words where a job runs: the node if only one matches, and otherwise the tags. */
export function placeOf(job: Placed, targets: readonly Pick<Member, 'Name'>[], placement: Placement): string {
  if (job.heartbeat !== undefined) return 'Elsewhere';
  if (job.placement === 'parent') return 'With its parent';
  const { count, tags } = readRunOn(job.tags, placement);
  const named = selectorOf(tags).pinnedNode;
  if (named !== undefined) return named;
  const [only] = targets;
  if (only !== undefined && targets.length === 1) return only.Name;
  const wanted = pairTexts(tags).join(', ');
  if (wanted !== '') return wanted;
  if (count === null) return 'Every node';
  return count === 1 ? 'Any node' : `${count} nodes`;
}
