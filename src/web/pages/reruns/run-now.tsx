import type { Job, ListedJob } from '../../../../dist/api-types.d.ts';
import {
  describeRunAfterPause,
  describeRunWithoutParents,
  describeUndoneDueRun,
} from '../../../state/runs/explanations/manual-runs.ts';
import { Confirm } from '../../components/confirm.tsx';
import { createQuestion } from '../../components/question.ts';
import { type Follower, parentsOf } from '../../format/after.ts';
import { capital } from '../../format/formats.ts';
import { timeOfDay } from '../../format/time-of-day.ts';

type ChainedJob = Follower & Pick<Job, 'name' | 'dependent_jobs'> & Pick<ListedJob, 'runs_after_pause'>;

interface Asked {
  readonly job: ChainedJob;
  /** The latest due time, if its work is not done. */
  readonly dueTime?: string | undefined;
  readonly run: () => unknown;
}

const question = createQuestion<Asked>();

/** Starts a manual run, but asks first if it gets no values from the job's parents. Undefined if the user is asked. */
export function runOrAskIfChild<Result>(job: ChainedJob, run: () => Result): Result | undefined {
  if (parentsOf(job).length === 0) return run();
  question.ask({ job, run });
  return undefined;
}

/** A new run doesn't settle a due time. Whoever uses it as a repair would later be offered the same work again. */
export function runOrAsk<Result>(job: ListedJob, run: () => Result): Result | undefined {
  const dueTime = job.latest_only === true ? undefined : job.undone_due_time;
  if (dueTime === undefined && job.runs_after_pause !== true) return runOrAskIfChild(job, run);
  question.ask({ job, dueTime, run });
  return undefined;
}

export function RunNowQuestion() {
  const asked = question.useQuestion();
  if (asked === null) return null;
  const { job, dueTime, run } = asked;
  const parents = parentsOf(job);
  return (
    <Confirm
      isHarmless
      title={`Start an additional run of ${job.name}?`}
      label="Start an additional run"
      onConfirm={run}
      onClose={() => question.ask(null)}
    >
      {dueTime !== undefined && (
        <p>
          {capital(describeUndoneDueRun(timeOfDay(dueTime)))}. To do its work, cancel and use Rerun on the job's page.
        </p>
      )}
      {job.runs_after_pause === true && <p>{capital(describeRunAfterPause(job.name))}</p>}
      {parents.length > 0 && <p>{capital(describeRunWithoutParents(parents, job.dependent_jobs))}.</p>}
    </Confirm>
  );
}
