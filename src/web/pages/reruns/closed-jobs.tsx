import { Notice } from '../../components/notice.tsx';
import { countText } from '../../format/formats.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import type { Plan } from './start.ts';

/** Returns the jobs whose steps would wait for their hours. The one that opens first comes first. */
export const closedJobsOf = (plan: Plan | undefined) =>
  (plan?.jobs ?? [])
    .flatMap(({ job, opens_at: at }) => (at === undefined ? [] : { job, opensMs: Date.parse(at) }))
    .sort((a, b) => a.opensMs - b.opensMs);

interface Props {
  readonly closed: ReturnType<typeof closedJobsOf>;
  readonly isAnyway: boolean;
  readonly setAnyway: (isAnyway: boolean) => void;
}

export function ClosedJobs({ closed, isAnyway, setAnyway }: Props) {
  const [first] = closed;
  if (first === undefined) return null;
  const opening = timeOfDay(first.opensMs);
  return (
    <Notice>
      <p>
        {closed.length === 1
          ? `${first.job} is outside its hours, and waits until ${opening}.`
          : `${countText(closed.length, 'job')} are outside their hours, and wait at least until ${opening}.`}
      </p>
      <label className="flag">
        <input
          className="pick"
          type="checkbox"
          checked={isAnyway}
          onChange={({ target }) => setAnyway(target.checked)}
        />
        <span>Start now anyway</span>
      </label>
    </Notice>
  );
}

/** Names the chain that ends last, if hours stretch the rerun. */
export function StretchedEnd({ plan }: { readonly plan: Plan | undefined }) {
  const [last] = (plan?.jobs ?? [])
    .flatMap(({ job, ends_at: at }) => (at === undefined ? [] : { job, endsMs: Date.parse(at) }))
    .sort((a, b) => b.endsMs - a.endsMs);
  if (last === undefined) return null;
  return (
    <p>
      Because of hours, the cycles of {last.job} last until about {timeOfDay(last.endsMs)}.
    </p>
  );
}
