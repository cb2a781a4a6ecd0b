import type { ListedJob } from '../../../../dist/api-types.d.ts';
import { Confirm } from '../../components/confirm.tsx';
import { createQuestion } from '../../components/question.ts';
import { timeOfDay } from '../../format/time-of-day.ts';

const question = createQuestion<{ readonly job: string; readonly dueTime: string; readonly run: () => unknown }>();

/** A new run doesn't settle a due time. Whoever uses it as a repair would later be offered the same work again. */
export function runOrAsk<Result>(
  { name, undone_due_time: dueTime, latest_only: isLatestOnly }: ListedJob,
  run: () => Result,
): Result | undefined {
  if (dueTime === undefined || isLatestOnly === true) return run();
  question.ask({ job: name, dueTime, run });
  return undefined;
}

export function RunNowQuestion() {
  const asked = question.useQuestion();
  if (asked === null) return null;
  return (
    <Confirm
      isHarmless
      title={`Start an additional run of ${asked.job}?`}
      label="Start an additional run"
      onConfirm={asked.run}
      onClose={() => question.ask(null)}
    >
      The run that was due at {timeOfDay(asked.dueTime)} is not done, and stays listed. To do its work, cancel and use
      Rerun on the job's page.
    </Confirm>
  );
}
