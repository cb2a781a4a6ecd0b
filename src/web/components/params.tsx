import { pairTexts } from '../format/formats.ts';

/** The parameters of a run. The tooltip has all of them, because a cell may cut them off. */
export function Params({ params }: { readonly params: Readonly<Record<string, string>> | undefined }) {
  const pairs = pairTexts(params ?? null);
  if (pairs.length === 0) return null;
  return (
    <span title={pairs.join('\n')}>
      {pairs.map((pair) => (
        <span key={pair} className="tag">
          {pair}
        </span>
      ))}
    </span>
  );
}
