import { Dialog, DialogDismiss } from '@ariakit/react';
import { useState } from 'react';
import { codeOf } from '../../api/client.ts';
import { usePlan } from '../../api/plans.ts';
import { DialogTitle, Problem } from '../../components/dialog-parts.tsx';
import { Icon } from '../../components/icon.tsx';
import { Notice } from '../../components/notice.tsx';
import { Segments } from '../../components/segments.tsx';
import { toggled } from '../../components/toggled.ts';
import { useAttempt } from '../../components/use-attempt.ts';
import { countText, locale } from '../../format/formats.ts';
import { definingJob } from '../../format/job-state.ts';
import { timeOfDay, withLocalTimes } from '../../format/time-of-day.ts';
import { ClosedJobs, closedJobsOf, StretchedEnd } from './closed-jobs.tsx';
import { detailsOf, followingText, limitedTo, type PlanRow, rowsOf, summaryOf } from './plan-rows.ts';
import { type PlanSum, runsByJob, sumOf } from './plan-sum.ts';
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

const useRerunPlan = (asked: Asked, isOff = false) => usePlan(['rerun', asked], () => loadPlan(asked), { isOff });

/** Only a selection from the list of runs that are not done has a sum. Runs that the user has chosen have none. */
function tally(asked: Asked, whole: Plan | undefined, chosen: Plan | undefined) {
  if ('runs' in asked || whole === undefined) return { sum: null, counts: undefined };
  return { sum: sumOf(whole, chosen, asked), counts: runsByJob(whole) };
}

function acknowledgedAmong(asked: Asked, rows: readonly PlanRow[]): ReadonlySet<string> {
  const names = new Set('runs' in asked ? [] : asked.acknowledged);
  return new Set(rows.map(({ job }) => job).filter((job) => names.has(job) || names.has(definingJob(job))));
}

/** Without a list, nobody could select the acknowledged jobs again. If there are no others, the user means them. */
const initiallyUnchecked = (acknowledged: ReadonlySet<string>, rows: readonly PlanRow[], isListed: boolean) =>
  isListed && acknowledged.size < rows.length ? acknowledged : new Set<string>();

function Choice({ asked }: { readonly asked: Asked }) {
  const [uncheckedByUser, setUnchecked] = useState<ReadonlySet<string> | null>(null);
  const [latest, setLatest] = useState(false);
  const [isAnyway, setAnyway] = useState(false);
  const { attempt, error, isBusy } = useAttempt();
  const whole = useRerunPlan(asked);
  const scoped = latest ? { ...asked, latest } : asked;
  // The rows come from the plan for all jobs, so that they stay in place when the selection changes.
  const { latest: all } = useRerunPlan(scoped);
  const { own, followers } = rowsOf(asked, all);
  const acknowledged = acknowledgedAmong(asked, own);
  const isListed = own.length + followers.length <= listedJobs;
  const unchecked = uncheckedByUser ?? initiallyUnchecked(acknowledged, own, isListed);
  const checked = new Set(own.map(({ job }) => job).filter((job) => !unchecked.has(job)));
  const wanted = all === undefined || unchecked.size === 0 ? scoped : limitedTo(scoped, all, checked);
  const isEmpty = own.length > 0 && checked.size === 0;
  const current = useRerunPlan(wanted, isEmpty);
  const plan = isEmpty ? undefined : current.latest;
  const count = plan === undefined ? checked.size : countRepeated(plan) + newRunsOf(wanted).length;
  const isSummarized = own.length > summarizedJobs || !isListed;
  const details = all === undefined || !isListed ? undefined : detailsOf(asked, all);
  const starting = new Set(plan?.steps.map(({ job }) => job));
  const { sum, counts } = tally(asked, whole.latest, plan);
  const closed = closedJobsOf(plan);
  const submit = async (shown: Plan): Promise<void> => {
    const id = await start(wanted, shown, isAnyway && closed.length > 0).catch(async (refusal: unknown) => {
      if (codeOf(refusal) !== 'plan_changed') throw refusal;
      await Promise.all([whole.renew(), current.renew()]);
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
      <DialogTitle>{titleOf(asked, sum, all === undefined && count === 0 ? null : count)}</DialogTitle>
      {sum !== null && <p className="quiet">Choose what to rerun. Each run keeps its date and parameters.</p>}
      {!('runs' in asked) && (whole.latest !== undefined || whole.error !== null || latest) && (
        <Extent whole={whole.latest} latest={latest} setLatest={setLatest} />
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
              {unchecked.has(job) && starting.has(job) && current.plan !== undefined
                ? 'Starts anyway, because a blocked job waits for it'
                : [acknowledged.has(job) && 'Acknowledged', details?.get(job)].filter(Boolean).join('. ')}
            </span>
            <span className="number">{counts?.get(job)?.toLocaleString(locale)}</span>
          </li>
        ))}
      </ul>
      <Followers followers={followers} isListed={isListed} plan={plan} counts={counts} />
      {plan !== undefined && plan.hidden_runs > 0 && (
        <p>Followed by {countText(plan.hidden_runs, 'run')} of jobs that you may not see.</p>
      )}
      {sum !== null && <Total sum={sum} closed={isAnyway ? [] : closed} />}
      <Notes notes={isSummarized ? [] : (plan?.notes ?? [])} />
      {!isAnyway && <StretchedEnd plan={plan} />}
      <ClosedJobs closed={closed} isAnyway={isAnyway} setAnyway={setAnyway} />
      <Problem error={error ?? current.error?.message ?? null} />
      <div className="dialog-buttons">
        <DialogDismiss className="button plain">Cancel</DialogDismiss>
        <button
          className="button main"
          type="button"
          disabled={isBusy || plan === undefined || current.plan === undefined || count === 0}
          onClick={() => plan !== undefined && attempt(() => submit(plan))}
        >
          {labelOf(sum)}
        </button>
      </div>
    </Dialog>
  );
}

interface FollowersProps {
  readonly followers: readonly PlanRow[];
  readonly isListed: boolean;
  readonly plan: Plan | undefined;
  /** Number of each job's runs that are not done. */
  readonly counts: ReadonlyMap<string, number> | undefined;
}

function Followers({ followers, isListed, plan, counts }: FollowersProps) {
  const following = new Set(plan?.jobs.filter(({ follows }) => follows).map(({ job }) => job));
  return (
    <>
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
            <span className="number">{counts?.get(job)?.toLocaleString(locale)}</span>
          </li>
        ))}
      </ul>
    </>
  );
}

/** `count`: the number of runs that start. Null while it isn't known. */
function titleOf(asked: Asked, sum: PlanSum | null, count: number | null): string {
  if (sum === null) return `Start ${count === null ? 'runs' : countText(count, 'run')}?`;
  const isEarlier = !('runs' in asked) && asked.earlier === true;
  return `${countText(sum.total, isEarlier ? 'earlier run' : 'run')} not done`;
}

function labelOf(sum: PlanSum | null): string {
  if (sum === null) return 'Start';
  const runs = sum.starting + sum.following;
  if (runs === sum.total) return `Rerun ${countText(runs, 'run')}`;
  return `Rerun ${runs.toLocaleString(locale)} of ${sum.total.toLocaleString(locale)}`;
}

function Total({
  sum,
  closed: [first, second],
}: {
  readonly sum: PlanSum;
  readonly closed: ReturnType<typeof closedJobsOf>;
}) {
  const waiting = first === undefined ? 0 : sum.waiting;
  const parts = [
    [
      first === undefined || second !== undefined ? 'Start in their hours' : `Wait until ${timeOfDay(first.opensMs)}`,
      waiting,
    ],
    ['Start after their parents', sum.following],
    ['Left out', sum.leftOut],
    ['Not selected', sum.unselected],
  ] as const;
  const lines = [
    ['Start now', sum.starting - waiting],
    ...parts.filter(([, runs]) => runs > 0),
    ['Runs not done', sum.total],
  ] as const;
  return (
    <>
      {sum.ofOtherOwners > 0 && (
        <p>The rerun also starts {countText(sum.ofOtherOwners, 'run')} of other owners, which the sum leaves out.</p>
      )}
      <dl className="total">
        {lines.map(([label, runs]) => (
          <div key={label}>
            <dt>{label}</dt>
            <dd>{runs.toLocaleString(locale)}</dd>
          </div>
        ))}
      </dl>
    </>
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

/** Floats above the page, so that no rows move. The result stays until the user closes it. */
function Started({ id }: { readonly id: number }) {
  const { answer, renew } = useRerun(id);
  if (answer === undefined) return null;
  const hasEnded = answer.body.ended_at !== null;
  return (
    <aside className="started" aria-label={hasEnded ? 'Result of the rerun' : 'Rerun in progress'}>
      <b>Rerun</b>
      <RerunProgress rerun={answer.body} />
      <StopRerun rerun={answer.body} title="Rerun" renew={renew} />
      <button
        className="button plain square"
        type="button"
        aria-label={hasEnded ? 'Close' : 'Hide'}
        onClick={() => started.ask(null)}
      >
        <Icon name="close" />
      </button>
    </aside>
  );
}
