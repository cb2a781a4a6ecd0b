import { Link } from 'wouter';
import { plannedRunsPath, runPath, whyPath } from '../../format/job-state.ts';

interface Props {
  readonly job: string;
  readonly at: string | undefined;
  readonly execution: string | undefined;
  /** Whether the problem is about planned runs. It then covers many keys, and a time identifies none of them. */
  readonly isOfPlans: boolean;
}

function targetOf({ job, at, execution, isOfPlans }: Props): readonly [label: string, path: string] {
  if (isOfPlans) return ['Keys', plannedRunsPath(job, 'not_done')];
  return execution === undefined ? ['Why?', whyPath(job, at)] : ['Log', runPath(job, execution)];
}

/** Leads from a job in a problem to the page that explains its part. */
export function DetailsLink(props: Props) {
  const [label, path] = targetOf(props);
  return (
    <Link className="link" href={path}>
      {label}
      <span className="only-reader">: {props.job}</span>
    </Link>
  );
}
