import { useLocation } from 'wouter';
import { usePlacement } from '../../../api/targets.ts';
import { Notice } from '../../../components/notice.tsx';
import { useTitle } from '../../../components/use-title.ts';
import { jobPath } from '../../../format/job-state.ts';
import type { Draft } from './draft.ts';
import { writeYaml } from './job-yaml.ts';

interface Props {
  readonly name: string;
  readonly job: Draft;
  /** Why the user isn't allowed to change the job. */
  readonly refusal: string;
}

/** Shows the definition of a job to users who aren't allowed to change it. */
export default function ReadOnly({ name, job, refusal }: Props) {
  useTitle(name);
  const [, navigate] = useLocation();
  const placement = usePlacement();
  return (
    <>
      <div className="head">
        <h1 className="one-line">{name}</h1>
      </div>
      <Notice title="You can't change this job." action={{ label: 'Show job', run: () => navigate(jobPath(name)) }}>
        {refusal}.
      </Notice>
      <section className="definition" tabIndex={0} aria-label="Job definition">
        <pre>{placement !== null && writeYaml(job, placement)}</pre>
      </section>
    </>
  );
}
