import { Dialog, DialogDismiss, DialogHeading } from '@ariakit/react';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { codeOf } from '../../api/client.ts';
import { Problem } from '../../components/dialog-parts.tsx';
import { Icon } from '../../components/icon.tsx';
import { Notice } from '../../components/notice.tsx';
import { Segments } from '../../components/segments.tsx';
import { toggled } from '../../components/toggled.ts';
import { useAttempt } from '../../components/use-attempt.ts';
import { countText } from '../../format/formats.ts';
import { withLocalTimes } from '../../format/time-of-day.ts';
import { detailsOf, followingText, limitedTo, rowsOf, summaryOf } from './plan-rows.ts';
import { RerunProgress, StopRerun, useRerun } from './progress.tsx';
import { type Asked, countRepeated, dialog, loadPlan, newRunsOf, type Plan, start, started } from './start.ts';

/** The dialog to start several runs, and afterwards their progress. Both are rendered on all pages. */
export function RerunDialog() {
  const asked = dialog.useQuestion();
  const id = started.useQuestion();
  return (
    <>
      {asked !== null && <Choice asked={asked} />}
      {id !== null && <Started key={id} id={id} />}
    </>
  );
}

/** A plan with more jobs is summarized. With many more, nobody would choose among them, so they aren't listed. */
const summarizedJobs = 20;
const listedJobs = 1_000;

const close = (): void => dialog.ask(null);

const usePlan = (asked: Asked, enabled = true) =>
  useQuery({
    queryKey: ['rerun plan', asked],
    queryFn: () => loadPlan(asked),
    enabled,
    gcTime: 0,
    placeholderData: keepPreviousData,
  });

function Choice({ asked }: { readonly asked: Asked }) {
  const [unchecked, setUnchecked] = useState<ReadonlySet<string>>(new Set());
  const [latest, setLatest] = useState(false);
  const { attempt, error, isBusy } = useAttempt();
  const whole = usePlan(asked);
  const scoped = latest ? { ...asked, latest } : asked;
  // The rows come from the plan for all jobs, so that they stay in place when the selection changes.
  const { data: all } = usePlan(scoped);
  const { own, followers } = rowsOf(asked, all);
  const checked = new Set(own.map(({ job }) => job).filter((job) => !unchecked.has(job)));
  const wanted = all === undefined || unchecked.size === 0 ? scoped : limitedTo(scoped, all, checked);
  const isEmpty = own.length > 0 && checked.size === 0;
  const current = usePlan(wanted, !isEmpty);
  const plan = isEmpty ? undefined : current.data;
  const count = plan === undefined ? checked.size : countRepeated(plan) + newRunsOf(wanted).length;
  const isListed = own.length + followers.length <= listedJobs;
  const isSummarized = own.length > summarizedJobs || !isListed;
  const details = all === undefined || !isListed ? undefined : detailsOf(asked, all);
  const starting = new Set(plan?.steps.map(({ job }) => job));
  const following = new Set(plan?.jobs.filter(({ follows }) => follows).map(({ job }) => job));
  const submit = async (shown: Plan): Promise<void> => {
    const id = await start(wanted, shown).catch(async (refusal: unknown) => {
      if (codeOf(refusal) !== 'plan_changed') throw refusal;
      await Promise.all([whole.refetch(), current.refetch()]);
      throw new Error('The runs have changed in the meantime. Check the list, and start them again.');
    });
    if (id !== null) started.ask(id);
    close();
  };
  return (
    <Dialog
      className="dialog wide"
      open
      onClose={close}
      hideOnInteractOutside={false}
      backdrop={<div className="backdrop" />}
    >
      <DialogHeading>Start {all === undefined && count === 0 ? 'runs' : countText(count, 'run')}?</DialogHeading>
      {!('runs' in asked) && (whole.data !== undefined || whole.isError || latest) && (
        <Extent whole={whole.data} latest={latest} setLatest={setLatest} />
      )}
      {isSummarized && plan !== undefined && (
        <ul aria-label="Summary">
          {summaryOf(plan).map((line) => (
            <li key={line}>{withLocalTimes(line)}</li>
          ))}
        </ul>
      )}
      <ul className="jobs-to-start" aria-label="Jobs to start" hidden={!isListed}>
        {(isListed ? own : []).map(({ job, owner }) => (
          <li key={job}>
            <label>
              <input
                className="pick"
                type="checkbox"
                checked={!unchecked.has(job)}
                onChange={() => setUnchecked(toggled(unchecked, job))}
              />
              {job}
            </label>
            <span className="quiet">{owner}</span>
            <span className="quiet">
              {unchecked.has(job) && starting.has(job) && !current.isPlaceholderData
                ? 'Starts anyway, because a blocked job waits for it'
                : details?.get(job)}
            </span>
          </li>
        ))}
      </ul>
      {followers.length > 0 && (
        <h2>{isListed ? 'Jobs that follow' : `Followed by ${countText(followers.length, 'job')}`}</h2>
      )}
      <ul className="jobs-to-start" aria-label="Jobs that follow" hidden={followers.length === 0 || !isListed}>
        {(isListed ? followers : []).map(({ job, owner }) => (
          <li key={job}>
            <span>{job}</span>
            <span className="quiet">{owner}</span>
            <span className="quiet">
              {plan !== undefined && following.has(job) ? followingText(plan, job) : "Won't start"}
            </span>
          </li>
        ))}
      </ul>
      {plan !== undefined && plan.hidden_runs > 0 && (
        <p>Followed by {countText(plan.hidden_runs, 'run')} of jobs that you may not see.</p>
      )}
      <Notes notes={isSummarized ? [] : (plan?.notes ?? [])} />
      <Problem error={error ?? current.error?.message ?? null} />
      <div className="dialog-buttons">
        <DialogDismiss className="button">Cancel</DialogDismiss>
        <button
          className="button main"
          type="button"
          disabled={isBusy || plan === undefined || current.isPlaceholderData || count === 0}
          onClick={() => plan !== undefined && attempt(() => submit(plan))}
        >
          Start
        </button>
      </div>
    </Dialog>
  );
}

interface ExtentProps {
  /** The plan for all runs. Undefined if the server has refused it, for example because they are too many. */
  readonly whole: Plan | undefined;
  readonly latest: boolean;
  readonly setLatest: (latest: boolean) => void;
}

/** Offers to repeat only the latest run of each job, if that makes a difference. */
function Extent({ whole, latest, setLatest }: ExtentProps) {
  if (whole !== undefined && whole.steps.length === new Set(whole.steps.map(({ job }) => job)).size) return null;
  const options = [
    [false, whole === undefined ? 'All runs' : `All ${countText(countRepeated(whole), 'run')}`],
    [true, 'Latest run of each job'],
  ] as const;
  return <Segments label="Runs to repeat" options={options} value={latest} onSelect={setLatest} />;
}

export const Notes = ({ notes }: Pick<Plan, 'notes'>) =>
  notes.length > 0 && (
    <Notice>
      <ul aria-label="Notes">
        {notes.map(({ job, message }) => (
          <li key={`${job} ${message}`}>
            <b>{job}</b>: {withLocalTimes(message)}
          </li>
        ))}
      </ul>
    </Notice>
  );

/** Floats above the page, so that no rows move. It disappears when all runs have ended. */
function Started({ id }: { readonly id: number }) {
  const { answer, renew } = useRerun(id);
  if (answer === undefined || answer.body.ended_at !== null) return null;
  return (
    <aside className="started" aria-label="Rerun in progress">
      <b>Rerun</b>
      <RerunProgress rerun={answer.body} />
      <StopRerun rerun={answer.body} title="Rerun" renew={renew} />
      <button className="button plain square" type="button" aria-label="Hide" onClick={() => started.ask(null)}>
        <Icon name="close" />
      </button>
    </aside>
  );
}
