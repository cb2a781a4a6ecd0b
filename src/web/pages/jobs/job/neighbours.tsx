import { Link } from 'wouter';
import type { ListedJob } from '../../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { State } from '../../../components/state.tsx';
import { parentsOf } from '../../../format/after.ts';
import { countText } from '../../../format/formats.ts';
import { definingJob, jobChainPath, jobPath, jobState, nightsPath } from '../../../format/job-state.ts';

/** Number of parents, and of children, that are shown. Each takes a request, and the graph has all of them. */
const shownJobs = 5;

/** The jobs directly before and after this one. */
export function Neighbours({ job }: { readonly job: ListedJob }) {
  const parents = parentsOf(job);
  const children = job.dependent_jobs ?? [];
  if (parents.length + children.length === 0) return null;
  const hidden = parents.slice(shownJobs).length + children.slice(shownJobs).length;
  return (
    <section className="card" aria-label="Chain">
      <div className="section-head">
        <h2>Chain</h2>
        <span className="push" />
        <Link className="button plain" href={jobChainPath(job.name)}>
          Graph
        </Link>
        {job.per_node !== true && (
          <Link className="button plain" href={nightsPath(job.name)}>
            Nights
          </Link>
        )}
      </div>
      <div className="tree">
        {parents.slice(0, shownJobs).map((name) => (
          <Neighbour key={name} name={name} />
        ))}
        <b className="node here">This job</b>
        <ul>
          {children.slice(0, shownJobs).map((name) => (
            <li key={name}>
              <Neighbour name={name} />
            </li>
          ))}
        </ul>
      </div>
      {hidden > 0 && <p className="quiet">The graph has {countText(hidden, 'more job')}.</p>}
    </section>
  );
}

function Neighbour({ name }: { readonly name: string }) {
  const { answer } = useLiveQuery(
    'GET /v1/jobs/{job}',
    { runs: 1 },
    { path: { job: name }, concerns: ({ job }) => job === definingJob(name), restMs: 2_000 },
  );
  return (
    <Link className="node" href={jobPath(name)}>
      <span className="one-line">{name}</span>
      <span className="push" />
      {answer && <State state={jobState(answer.body)} />}
    </Link>
  );
}
