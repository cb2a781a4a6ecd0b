import { Dialog, DialogDismiss } from '@ariakit/react';
import { useRef, useState } from 'react';
import { type ActiveRun, jobWords, type StartedRuns, startedIn } from '../../../api/active-runs.ts';
import { messageOf } from '../../../api/client.ts';
import { allows } from '../../../api/offers.ts';
import { usePlan } from '../../../api/plans.ts';
import { loadActiveRuns, type StopResult, stopRuns, useActiveRuns } from '../../../api/stop-runs.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { DialogTitle, Problem } from '../../../components/dialog-parts.tsx';
import { JobNames } from '../../../components/job-names.tsx';
import { Progress } from '../../../components/progress.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { countText, locale } from '../../../format/formats.ts';

/** The active runs of some jobs or, with `started`, only those that the user has started together. */
export interface RunChoice {
  readonly jobs: readonly string[];
  readonly started?: StartedRuns;
}

/** How often the active runs are loaded, in ms. */
const pollMs = 2_000;

interface StartedProps {
  readonly started: StartedRuns;
  readonly stop: (choice: RunChoice) => void;
}

/** Shows how many of the runs that the user has started together have ended, and offers to stop the others. */
export function StartedProgress({ started, stop }: StartedProps) {
  const { jobs, total } = started;
  const active = useActiveRuns(started);
  return (
    <>
      <span role="status">
        {active !== null && `${Math.max(0, total - active.length).toLocaleString(locale)} of `}
        {countText(total, 'run')} {active === null ? 'started' : 'finished'}
      </span>
      <ActionButton
        of={active?.find((run) => allows(run, 'stop'))}
        action="stop"
        className="button"
        onClick={() => stop({ jobs, started })}
      >
        Stop…
      </ActionButton>
    </>
  );
}

interface DialogProps {
  readonly choice: RunChoice;
  readonly onClose: () => void;
}

/** Shows which runs will be stopped, stops them if the user confirms it, and waits for their end. */
export function StopRuns({ choice: { jobs, started }, onClose }: DialogProps) {
  const close = useRef<HTMLButtonElement>(null);
  const [stopping, setStopping] = useState<readonly ActiveRun[] | null>(null);
  const [ended, setEnded] = useState(0);
  const [result, setResult] = useState<StopResult | null>(null);
  const { attempt, error } = useAttempt();
  const { plan: data, error: loadingError } = usePlan(
    ['runs to stop', jobs],
    (signal) => loadActiveRuns(jobs, signal),
    { pollMs },
  );
  const offered = (data ?? []).filter((run) => allows(run, 'stop'));
  const active = started === undefined ? offered : startedIn(offered, started);
  const runs = stopping ?? active;
  const stop = (): void => {
    // The button that has the focus disappears.
    close.current?.focus();
    setStopping(runs);
    attempt(async () => setResult(await stopRuns(runs, setEnded)));
  };
  const problem = error ?? (loadingError && messageOf(loadingError));
  return (
    <Dialog className="dialog" open onClose={onClose} backdrop={<div className="backdrop" />}>
      <DialogTitle>{titleOf(data === undefined ? null : runs.length, stopping !== null, result)}</DialogTitle>
      {stopping === null ? (
        <>
          <JobNames names={jobWords(runs)} />
          {runs.length > 0 && (
            <p className="quiet">
              Processes are asked to exit, and are killed if they don't. Runs that wait won't start, and neither will
              jobs that only follow successful runs.
            </p>
          )}
        </>
      ) : (
        <>
          <Progress share={ended / runs.length} label="Progress" isFull={false} />
          <p role="status">
            {ended.toLocaleString(locale)} of {countText(runs.length, 'run')} ended
          </p>
          {result === null && <p className="quiet">Keep this page open until all runs have ended.</p>}
        </>
      )}
      <Problem error={problem ?? refusalWords(result)} />
      <div className="dialog-buttons">
        <DialogDismiss ref={close} className="button">
          {stopping === null && runs.length > 0 ? 'Cancel' : 'Close'}
        </DialogDismiss>
        {stopping === null && runs.length > 0 && (
          <button className="button danger" type="button" onClick={stop}>
            Stop {countText(runs.length, 'run')}
          </button>
        )}
      </div>
    </Dialog>
  );
}

/** `count`: the number of active runs. Null if it isn't known yet. */
function titleOf(count: number | null, isStopping: boolean, result: StopResult | null): string {
  if (result !== null) return `${countText(result.stopped, 'run')} stopped`;
  if (count === null) return 'Stop runs?';
  if (isStopping) return `Stopping ${countText(count, 'run')}`;
  return count === 0 ? 'No runs to stop' : `Stop ${countText(count, 'run')}?`;
}

function refusalWords(result: StopResult | null): string | null {
  const [first, ...others] = result?.refusals ?? [];
  if (first === undefined) return null;
  const more = others.length === 0 ? '' : ` ${countText(others.length, 'other run')} could not be stopped either.`;
  return `${first.job} was not stopped: ${first.message}${more}`;
}
