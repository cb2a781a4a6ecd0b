import { useQuery } from '@tanstack/react-query';
import { request } from '../../api/client.ts';
import type { RunToRepeat } from '../../api/reruns.ts';
import { Confirm } from '../../components/confirm.tsx';
import { createQuestion } from '../../components/question.ts';
import { countText, locale } from '../../format/formats.ts';
import { whenWords } from '../../format/time-of-day.ts';

/** Number of runs that are listed by name. */
const listed = 12;

interface Asked {
  readonly runs: readonly RunToRepeat[];
  /** Jobs for which a new run starts, because their latest one is no longer stored. */
  readonly newRuns: readonly string[];
  readonly start: () => void;
}

const { ask, useQuestion } = createQuestion<Asked>();

/** Shows which runs will start, and calls `start` if the user confirms it. */
export const askToRerun = (runs: readonly RunToRepeat[], start: () => void, newRuns: readonly string[] = []): void =>
  ask({ runs, newRuns, start });

/** The dialog that `askToRerun` opens. It is rendered on all pages. */
export function RerunDialog() {
  const shown = useQuestion();
  return shown && <Plan {...shown} />;
}

function Plan({ runs, newRuns, start }: Asked) {
  const wanted = runs.map(({ job, scheduled_at }) => ({ job, scheduled_at }));
  const { data } = useQuery({
    queryKey: ['rerun plan', wanted],
    queryFn: async ({ signal }) => (await request('POST /v1/reruns/plan', { body: { runs: wanted }, signal })).body,
    enabled: wanted.length > 0,
    gcTime: 0,
  });
  const steps = data?.steps ?? wanted.map((run) => ({ ...run, triggers: [] }));
  const leftOut = data?.left_out ?? [];
  const triggered = [...new Set(steps.flatMap(({ triggers }) => triggers))];
  const started = [
    ...steps.map(({ job, scheduled_at: at }) => ({ job, words: whenWords(Date.parse(at)) })),
    ...newRuns.map((job) => ({ job, words: 'new run' })),
  ];
  const more = started.length - listed;
  return (
    <Confirm
      title={`Start ${countText(started.length, 'run')}?`}
      label="Start"
      onConfirm={start}
      onClose={() => ask(null)}
      isHarmless
    >
      <ul className="planned-runs">
        {started.slice(0, listed).map(({ job, words }) => (
          <li key={`${job} ${words}`}>
            <span>{job}</span>
            <span className="quiet">{words}</span>
          </li>
        ))}
        {more > 0 && <li className="quiet">and {more.toLocaleString(locale)} more</li>}
      </ul>
      {triggered.length > 0 && (
        <p className="quiet">
          {steps.length === 1 ? 'If it succeeds' : 'If they succeed'}, these jobs also start: {named(triggered)}.
        </p>
      )}
      {leftOut.length > 0 && (
        <p className="quiet">
          Not started:{' '}
          {named(
            leftOut.map(({ job, reason }) => `${job}, because it ${reason}`),
            '; ',
          )}
          .
        </p>
      )}
    </Confirm>
  );
}

const named = (names: readonly string[], separator = ', '): string => {
  const more = names.length - listed;
  return names.slice(0, listed).join(separator) + (more > 0 ? ` and ${more.toLocaleString(locale)} more` : '');
};
