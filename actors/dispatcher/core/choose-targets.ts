import type { NodeSelector } from '../../../src/state/nodes/node-selector.ts';
import { UNLIMITED } from '../../../src/state/nodes/tag-conditions.ts';
import type { Chooser, Worker } from '../../../src/state/nodes/targets.ts';
import type { Target } from '../../../src/state/runs/records.ts';

/**
 * Returns the nodes that match a job's tags. If more match than are needed, those with the lowest rank are chosen, and
 * ties are broken at random.
 */
export function chooseTargets(
  workers: readonly Worker[],
  selector: NodeSelector,
  chooser: Chooser,
  rankOf: (worker: Worker) => number | boolean = () => 0,
  order: ((workers: readonly Worker[]) => readonly Worker[]) | null = null,
  most = UNLIMITED,
): Target[] {
  const qualifying = workers.filter((worker) => selector.matches(worker.tags));
  const wanted = Math.max(0, Math.min(selector.count, most, qualifying.length));
  if (wanted === qualifying.length) return qualifying.map(targetOf);
  const take = (from: readonly Worker[], count: number): readonly Worker[] => {
    // Shuffled first, so that ties in `order` are broken at random.
    const drawn = pick(from, order === null ? count : from.length, chooser);
    return order === null ? drawn : order(drawn).slice(0, count);
  };
  const ranked = qualifying.map((worker) => ({ worker, rank: Number(rankOf(worker)) }));
  const chosen: Worker[] = [];
  for (const rank of [...new Set(ranked.map((each) => each.rank))].sort((a, b) => a - b)) {
    const equals = ranked.filter((each) => each.rank === rank).map(({ worker }) => worker);
    chosen.push(...take(equals, Math.min(wanted - chosen.length, equals.length)));
  }
  return chosen.map(targetOf);
}

const targetOf = ({ node, epoch }: Worker): Target => ({ node, epoch });

function pick(workers: readonly Worker[], wanted: number, chooser: Chooser): Worker[] {
  const shuffled = [...workers];
  for (let index = 0; index < wanted && index < shuffled.length - 1; index += 1) {
    const other = index + chooser.below(shuffled.length - index);
    const swapped = shuffled[other];
    const here = shuffled[index];
    if (swapped === undefined || here === undefined) break;
    shuffled[index] = swapped;
    shuffled[other] = here;
  }
  return shuffled.slice(0, wanted);
}
