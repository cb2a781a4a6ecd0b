import type { Member } from '../../../../../dist/api-types.d.ts';
import type { Row } from '../../../../state/jobs/spelling/rows.ts';
import { Icon } from '../../../components/icon.tsx';
import { countText } from '../../../format/formats.ts';
import { tagsOf } from '../../../format/member.ts';
import {
  labelOf,
  matchesOf,
  matchingMembers,
  obstacleOf,
  type Placement,
  readRunOn,
  type Tags,
} from '../../../format/run-on.ts';
import { AddRow, isFilled, PairRows, useTypedRows } from './pair-rows.tsx';
import { FieldError } from './parts.tsx';

interface Props {
  readonly tags: Tags;
  readonly members: readonly Member[];
  readonly placement: Placement;
}

interface ConditionsProps extends Props {
  readonly onChange: (tags: Tags) => void;
  readonly onBlur: () => void;
}

const tagsIn = (rows: readonly Row[]): Tags =>
  Object.fromEntries(rows.filter(isFilled).map(([key, value]) => [key.trim(), value.trim()]));

/** The tags that a node must have, each in a row. */
export function TagConditions({ tags, members, placement, onChange, onBlur }: ConditionsProps) {
  // Every node has the region of the servers, so the job doesn't store it as its only condition.
  const textOf = (all: Tags): string => JSON.stringify(readRunOn(all, placement).tags);
  const [rows, setTyped] = useTypedRows(Object.entries(tags), (typed) => textOf(tagsIn(typed)) === textOf(tags));
  const change = (next: readonly Row[]): void => {
    // In a stored tag, a colon is followed by the number of nodes.
    const plain = next.map(([key, value]): Row => [key, value.replaceAll(':', '')]);
    setTyped(plain);
    onChange(tagsIn(plain));
  };
  const known = members.flatMap((member) => [`node=${member.Tags.node ?? member.Name}`, ...tagsOf(member)]);
  const pairs = [...new Set(known)].sort();
  const valuesOf = (key: string): readonly string[] =>
    pairs.filter((pair) => pair.startsWith(`${key}=`)).map((pair) => pair.slice(key.length + 1));
  const isRepeated = rows.filter(isFilled).length > Object.keys(tagsIn(rows)).length;
  return (
    <>
      <PairRows
        label="Conditions"
        path="tags"
        rows={rows}
        onChange={change}
        onBlur={onBlur}
        placeholders={['Tag, or node', 'Value']}
        names={[...new Set(pairs.map((pair) => pair.replace(/=.*/, '')))]}
        valuesOf={valuesOf}
        joint={<span>is</span>}
      />
      <FieldError>
        {isRepeated
          ? 'A tag can only have one condition. The last one applies. To allow several values, write: web or api'
          : null}
      </FieldError>
      <AddRow label="Add condition" onClick={() => change([...rows, ['', '']])} />
    </>
  );
}

/** Maximum number of nodes whose names are listed. */
const maxNames = 50;

export function MatchingNodes({ tags, members, placement }: Props) {
  const { words, isBad } = matchesOf(tags, members, placement);
  const matching = matchingMembers(tags, members, placement)
    .toSorted((a, b) => a.Name.localeCompare(b.Name))
    .map((member) => ({ name: labelOf(member), isUnavailable: obstacleOf(member) !== null }));
  return (
    <p className="matching-nodes">
      <b className={isBad ? 'state late' : undefined}>
        {isBad && <Icon name="warning" />}
        {isBad ? words : `Matches ${matching.length} of ${countText(members.length, 'node')}`}
      </b>
      {matching.slice(0, maxNames).map(({ name, isUnavailable }) => (
        <span key={name} className={isUnavailable ? 'state disabled' : 'state succeeded'}>
          <Icon name={isUnavailable ? 'disabled' : 'succeeded'} />
          {name}
        </span>
      ))}
      {matching.length > maxNames && <span className="quiet">and {matching.length - maxNames} more</span>}
    </p>
  );
}
