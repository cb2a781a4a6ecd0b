import type { Operations } from '../../../../../dist/api-types.d.ts';
import { countText } from '../../../format/formats.ts';
import { RerunOfList, useAskedFor } from '../../reruns/not-done.tsx';

type Undone = Operations['GET /v1/not-repeated-runs']['answer'];

interface WordsProps {
  readonly undone: Undone;
  readonly isListed: boolean;
  readonly toggle: () => void;
}

/** Counts the runs of a job that are not done, and opens their list, where they can be dismissed. */
export function UndoneWords({ undone: { total, earlier = 0 }, isListed, toggle }: WordsProps) {
  if (total + earlier === 0) return null;
  return (
    <>
      <button className="row-button link" type="button" aria-expanded={isListed} onClick={toggle}>
        {total > 0 ? countText(total + earlier, 'run') : countText(earlier, 'earlier run')} not done
      </button>
      {'. '}
    </>
  );
}

/** Repeats the runs since the job's last success. */
export function Repair({ job, undone }: { readonly job: string; readonly undone: Undone }) {
  const all = { ...useAskedFor({ job, earlier: false }), others: undone.earlier };
  return <RerunOfList list={undone} all={all} className="button main" />;
}
