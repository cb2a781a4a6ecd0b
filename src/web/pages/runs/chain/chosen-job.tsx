import { Link } from 'wouter';
import { jobPath } from '../../../format/job-state.ts';
import { timeOfDay } from '../../../format/time-of-day.ts';
import type { GraphJob } from './links.ts';
import type { Graph } from './load-graph.ts';
import type { ChainStates } from './rows.ts';
import { ChainState } from './run-state.tsx';

/** Number of parents, and of children, that are named. More would cover the graph. */
const namedJobs = 4;

interface Props {
  readonly jobs: Graph['jobs'];
  readonly name: string;
  readonly states: ChainStates;
}

/** Describes the job in the graph that has the pointer or the focus: its state, its parents and its children. */
export function ChosenJob({ jobs, name, states }: Props) {
  const chosen = jobs.get(name);
  if (chosen === undefined) return null;
  const { parents, children, expected } = chosen;
  const conditionOf = (child: string): string => conditions[jobs.get(child)?.job.after?.on ?? 'success'];
  return (
    <section className="graph-foot only-wide" aria-label="The chosen job">
      <div>
        <h2 className="name one-line">{name}</h2>
        <p>
          <ChainState job={name} states={states} hasWords />
          {expected !== null && `, expected to end around ${timeOfDay(expected.endsMs)}`}
        </p>
      </div>
      <Related title={parentsTitle(chosen)} names={parents} states={states} noteOf={() => ''} />
      <Related title="Followed by" names={children} states={states} noteOf={conditionOf} />
      <Link className="button" href={jobPath(name)}>
        Open
      </Link>
    </section>
  );
}

const conditions = { success: '', failure: 'on failure', end: 'on any result' } as const;

function parentsTitle({ parents, job: { after } }: GraphJob): string {
  const ofSeveral = after?.when === 'any' ? 'Starts after any of these' : 'Starts after all of these';
  const title = parents.length > 1 ? ofSeveral : 'Starts after';
  const condition = conditions[after?.on ?? 'success'];
  return condition === '' ? title : `${title}, ${condition}`;
}

interface RelatedProps extends Pick<Props, 'states'> {
  readonly title: string;
  readonly names: readonly string[];
  readonly noteOf: (name: string) => string;
}

const Related = ({ title, names, states, noteOf }: RelatedProps) => (
  <div>
    {names.length > 0 && (
      <>
        <h3>{title}</h3>
        <ul>
          {names.slice(0, namedJobs).map((name) => (
            <li key={name}>
              <ChainState job={name} states={states} />
              <span className="one-line">{name}</span>
              <span className="quiet">{noteOf(name)}</span>
            </li>
          ))}
          {names.length > namedJobs && <li className="quiet">and {names.length - namedJobs} more</li>}
        </ul>
      </>
    )}
  </div>
);
