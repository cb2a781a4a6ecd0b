import { findClosest } from '../../../common/nearest-word.ts';
import type { StringMap } from '../../../common/string-map.ts';
import { describeNames } from '../../../encoding/name-ranges.ts';
import type { NodeSelector } from '../../nodes/node-selector.ts';
import { hasWords, type TagCondition, UNLIMITED } from '../../nodes/tag-conditions.ts';
import { suggestSpelling, valuesOfTag } from '../../nodes/tag-spellings.ts';
import { nodeTag, outboundTag } from '../../nodes/targets.ts';
import type { UntaggedRule } from '../../settings/records.ts';

/* Notes about `or` and `except`. A mistake in them causes no problem later, because the job still finds nodes. */

/** Maximum number of unknown values of one tag that get a note. Each is compared with the values of all nodes. */
const MAX_UNKNOWN_VALUES = 5;

/** Names the alternatives and exclusions that match none of these nodes. */
export const unknownValueNotes = ({ conditions }: NodeSelector, nodes: readonly StringMap[]): readonly string[] =>
  conditions.filter(hasWords).flatMap((condition) => notesAbout(condition, nodes));

function notesAbout(condition: TagCondition, nodes: readonly StringMap[]): readonly string[] {
  const { key, text, values, isExclusion } = condition;
  const known = valuesOfTag(key, nodes);
  if (known.has(text)) return [];
  const spelling = suggestSpelling(condition, nodes);
  const others = [...known].filter((value) => !values.includes(value)).sort();
  const unknown = values.filter((value) => !known.has(value));
  return unknown.slice(0, MAX_UNKNOWN_VALUES).map((value) => {
    const nearest = findClosest(value, others) ?? findClosest(value, known);
    const hint = spelling ?? (nearest === undefined ? null : `the nearest value is ${nearest}`);
    const kind = isExclusion ? 'exclusion' : 'alternative';
    return `the ${kind} ${key}=${value} matches no running node${hint === null ? '' : `; ${hint}`}`;
  });
}

/** People expect that `except s1` means all other nodes. So this says where the job runs, unless a tag of their own decides. */
export function exclusionNotes(
  selector: NodeSelector,
  nodes: readonly StringMap[],
  untagged: UntaggedRule | undefined,
): readonly string[] {
  if (!selector.hasExclusions || selector.reachesOutbound) return [];
  const names = nodes.filter((own) => selector.matches(own)).map((own) => own[nodeTag] ?? '');
  if (names.length === 0 || (untagged === undefined && selector.isUntagged)) return [];
  const count = selector.maxNodes(untagged ?? 'all');
  const some = count === UNLIMITED ? 'each' : count === 1 ? 'one' : count;
  const place = names.length === 1 ? names[0] : `${some} of ${describeNames(names)}`;
  const agents = nodes.some((own) => own[outboundTag] !== undefined) ? ', and on no outbound agent' : '';
  return [`except only removes nodes from those that the job gets without it, so the job runs on ${place}${agents}`];
}
