import type { NodeMatches } from '../../../dist/api-types.d.ts';
import { countOnline, describeMatches, mostNames } from '../format/run-on.ts';
import { Icon } from './icon.tsx';

/** Shows how many nodes have the tags of a job. The user can expand this to see the names of the nodes. */
export function Matches({ matches }: { readonly matches: NodeMatches }) {
  const { words, nodes, isBad } = describeMatches(matches);
  const count = isBad ? (
    <span className="state late">
      <Icon name="warning" />
      {words}
    </span>
  ) : (
    words
  );
  if (nodes.length === 0) return count;
  const others = countOnline(matches) + matches.draining.count - mostNames;
  return (
    <details className="matches">
      <summary>
        {count}
        <Icon name="right" />
      </summary>
      <p>
        {nodes.slice(0, mostNames).join(', ')}
        {others > 0 && ` and ${others} more`}
      </p>
    </details>
  );
}
