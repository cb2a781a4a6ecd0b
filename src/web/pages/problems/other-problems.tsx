import { Link } from 'wouter';
import type { Problems } from '../../../../dist/api-types.d.ts';
import { State } from '../../components/state.tsx';
import { countText } from '../../format/formats.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { useResolvedProblems } from './count.tsx';
import { problemPath } from './words.ts';

const LISTED_RESOLVED = 10;

interface Line {
  readonly id: string;
  readonly title: string;
  readonly detail: string;
}

const Lines = ({
  title,
  state,
  lines,
}: {
  readonly title: string;
  readonly state: 'lost' | 'succeeded';
  readonly lines: readonly Line[];
}) =>
  lines.length > 0 && (
    <section aria-label={title}>
      <div className="section-head">
        <h2>{title}</h2>
      </div>
      <ul>
        {lines.map(({ id, title, detail }) => (
          <li className="item" key={id}>
            <State state={state} iconOnly />
            <div>
              <h3>
                <Link href={problemPath(id)}>{title}</Link>
              </h3>
              <p>{detail}</p>
            </div>
          </li>
        ))}
      </ul>
    </section>
  );

/** Problems of nodes that affect no job. */
export const NodeProblems = ({ nodes }: Pick<Problems, 'nodes'>) => (
  <Lines
    title="Problems of nodes"
    state="lost"
    lines={nodes.map(({ id, title, since, acknowledged }) => ({
      id,
      title,
      detail: `Since ${timeOfDay(since)}. ${acknowledged === null ? 'No job is affected' : `Acknowledged by ${acknowledged.who}`}`,
    }))}
  />
);

export function Resolved({ owner }: { readonly owner: string }) {
  const { answer } = useResolvedProblems(owner);
  const lines = (answer?.body ?? [])
    .slice(0, LISTED_RESOLVED)
    .map(({ id, title, opened_at: first, reopened_at: again, resolved_at: to, job, job_count: count }) => ({
      id,
      title,
      detail: `${job ?? countText(count, 'job')}, ${again === undefined ? '' : `first ${timeOfDay(first)}, again `}from ${timeOfDay(again ?? first)} to ${timeOfDay(to ?? first)}`,
    }));
  return <Lines title="Recently resolved" state="succeeded" lines={lines} />;
}
