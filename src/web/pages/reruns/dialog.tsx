import { Dialog, DialogDismiss, DialogHeading } from '@ariakit/react';
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { Problem } from '../../components/dialog-parts.tsx';
import { Icon } from '../../components/icon.tsx';
import { toggled } from '../../components/toggled.ts';
import { useAttempt } from '../../components/use-attempt.ts';
import { countText } from '../../format/formats.ts';
import { whenWords } from '../../format/time-of-day.ts';
import { RerunProgress, StopRerun, useRerun } from './progress.tsx';
import { type Asked, dialog, loadPlan, start, started } from './start.ts';

/** The dialog to start several jobs, and afterwards their progress. Both are rendered on all pages. */
export function RerunDialog() {
  const asked = dialog.useQuestion();
  const id = started.useQuestion();
  return (
    <>
      {asked !== null && <Choice {...asked} />}
      {id !== null && <Started key={id} id={id} />}
    </>
  );
}

const close = (): void => dialog.ask(null);

const usePlan = (runs: Asked['runs']) =>
  useQuery({ queryKey: ['rerun plan', runs], queryFn: () => loadPlan(runs), enabled: runs.length > 0, gcTime: 0 });

function Choice(asked: Asked) {
  const [unchecked, setUnchecked] = useState<ReadonlySet<string>>(new Set());
  const { attempt, error, isBusy } = useAttempt();
  const runs = asked.runs.filter(({ job }) => !unchecked.has(job));
  // The rows come from the plan for all jobs, so that they stay in place when the selection changes.
  const all = usePlan(asked.runs).data?.jobs ?? [];
  const { data: plan, error: planError } = usePlan(runs);
  const owners = new Map(all.map(({ job, owner }) => [job, owner]));
  const listed = new Set(asked.runs.map(({ job }) => job));
  const followers = all.filter(({ job }) => !listed.has(job));
  const following = new Set(plan?.jobs.filter(({ follows }) => follows).map(({ job }) => job));
  const reasons = new Map(plan?.left_out.map(({ job, reason }) => [job, `The run ${reason}`]));
  const count = runs.filter(({ job }) => !reasons.has(job)).length;
  const toggle = (job: string): void => setUnchecked(toggled(unchecked, job));
  const submit = async (): Promise<void> => {
    const id = await start({ ...asked, runs: runs.filter(({ job }) => !reasons.has(job)) });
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
      <DialogHeading>Start {countText(count, 'run')}?</DialogHeading>
      <ul className="jobs-to-start" aria-label="Jobs to start">
        {asked.runs.map(({ job, scheduled_at: at }) => (
          <li key={job}>
            <label>
              <input className="pick" type="checkbox" checked={!unchecked.has(job)} onChange={() => toggle(job)} />
              {job}
            </label>
            <span className="quiet">{owners.get(job)}</span>
            <span className="quiet">
              {reasons.get(job) ?? (at === undefined ? 'New run' : whenWords(Date.parse(at)))}
            </span>
          </li>
        ))}
      </ul>
      {followers.length > 0 && <h2>Jobs that follow</h2>}
      <ul className="jobs-to-start" aria-label="Jobs that follow" hidden={followers.length === 0}>
        {followers.map(({ job, owner }) => (
          <li key={job}>
            <span>{job}</span>
            <span className="quiet">{owner}</span>
            <span className="quiet">{following.has(job) ? 'Starts after a success' : "Won't start"}</span>
          </li>
        ))}
      </ul>
      <Problem error={error ?? planError?.message ?? null} />
      <div className="dialog-buttons">
        <DialogDismiss className="button">Cancel</DialogDismiss>
        <button
          className="button main"
          type="button"
          disabled={isBusy || plan === undefined || count === 0}
          onClick={() => attempt(submit)}
        >
          Start
        </button>
      </div>
    </Dialog>
  );
}

/** Floats above the page, so that no rows move. It disappears when all runs have ended. */
function Started({ id }: { readonly id: number }) {
  const { answer, renew } = useRerun(id);
  if (answer === undefined || answer.body.ended_at !== null) return null;
  return (
    <aside className="started" aria-label="Rerun in progress">
      <b>Rerun</b>
      <RerunProgress rerun={answer.body} />
      <StopRerun rerun={answer.body} title="Rerun" renew={renew} />
      <button className="button low plain square" type="button" aria-label="Hide" onClick={() => started.ask(null)}>
        <Icon name="close" />
      </button>
    </aside>
  );
}
