import { useQueryClient } from '@tanstack/react-query';
import { lazy, Suspense, useState } from 'react';
import { request } from '../../api/client.ts';
import type { JobSelection } from '../../api/job-selection.ts';
import { allows } from '../../api/offers.ts';
import { type Pause, usePauses } from '../../api/pauses.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { Confirm } from '../../components/confirm.tsx';
import { Icon } from '../../components/icon.tsx';
import { JobNames } from '../../components/job-names.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { countText } from '../../format/formats.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { closePauseDialog, openPauseDialog, usePauseSelection } from './pause-selection.ts';

const PauseDialog = lazy(() => import('./pause-dialog.tsx'));

/** A button that opens the dialog to pause schedules. Hidden from users who may not pause any. */
export function PauseButton({ selection }: { readonly selection?: JobSelection }) {
  return (
    <ActionButton
      route="POST /v1/schedule-pauses"
      className="button"
      aria-label="Pause schedules…"
      onClick={() => openPauseDialog(selection)}
    >
      <Icon name="paused" />
      <span>
        Pause<span className="only-wide"> schedules</span>…
      </span>
    </ActionButton>
  );
}

/** Number of pauses that are listed until the user asks for all. */
const few = 3;

/** Shows the active pauses on all pages, and the dialog to start one. */
export function Pauses() {
  const selection = usePauseSelection();
  const pauses = usePauses();
  const [isWhole, setWhole] = useState(false);
  /** The pauses that still hold some jobs of the one that the user has ended. */
  const [remaining, setRemaining] = useState<readonly string[]>([]);
  const hidden = isWhole || remaining.length > 0 ? 0 : Math.max(0, pauses.length - few);
  return (
    <>
      {pauses.length > 0 && (
        <aside className="banner" aria-label="Paused schedules">
          <ul>
            {pauses.slice(0, pauses.length - hidden).map((pause) => (
              <Entry
                key={pause.id}
                pause={pause}
                holdsResumedJobs={remaining.includes(pause.id)}
                onResumed={setRemaining}
              />
            ))}
          </ul>
          {hidden > 0 && (
            <button className="row-button link" type="button" onClick={() => setWhole(true)}>
              Show {hidden} more
            </button>
          )}
        </aside>
      )}
      <Suspense fallback={null}>
        {selection !== null && <PauseDialog selection={selection} onClose={closePauseDialog} />}
      </Suspense>
    </>
  );
}

interface Plan {
  /** The names of the first jobs. */
  readonly jobs: readonly string[];
  readonly total: number;
  /** When the last instance with `H` starts. */
  readonly lastStartAt: string | undefined;
}

interface EntryProps {
  readonly pause: Pause;
  readonly holdsResumedJobs: boolean;
  readonly onResumed: (stillPausedBy: readonly string[]) => void;
}

function Entry({ pause, holdsResumedJobs, onResumed }: EntryProps) {
  const { id, reason, on_resume: rule } = pause;
  // Without tokens, the server doesn't know who started the pause.
  const by = pause.by === 'local' ? '' : pause.by;
  const { attempt, error, isBusy } = useAttempt();
  const client = useQueryClient();
  /** The jobs that will start if the user confirms it. Null if the dialog is closed. */
  const [plan, setPlan] = useState<Plan | null>(null);
  const resume = async (): Promise<void> => {
    const { body } = await request('DELETE /v1/schedule-pauses/{pause}', { path: { pause: id } });
    onResumed(body.still_paused_by ?? []);
    await client.invalidateQueries();
  };
  const ask = async (): Promise<void> => {
    const { body: jobs, total } = await request('GET /v1/schedule-pauses/{pause}/jobs', { path: { pause: id } });
    if (jobs.length === 0) return await resume();
    const { body } = await request('GET /v1/schedule-pauses/{pause}/spread', { path: { pause: id } });
    setPlan({ jobs, total, lastStartAt: body.last_start_at });
  };
  return (
    <li>
      <Icon name="paused" />
      <p>
        <b>{sentence(pause)}</b>{' '}
        <span className="quiet">
          {[by, reason].filter((part) => part !== '').join(': ')}
          <span className="only-wide">
            {by + reason === '' ? '' : '. '}
            {rule === 'skip'
              ? 'Runs that are due during the pause are skipped'
              : 'When resumed, each job that was due runs once'}
            {pause.hold_planned && '. Planned runs wait too'}
          </span>
        </span>
        {holdsResumedJobs && (
          <span className="refused" role="alert">
            This pause still holds jobs that you have resumed.
          </span>
        )}
        {error !== null && (
          <span className="refused" role="alert">
            {error}
          </span>
        )}
      </p>
      {allows(pause, 'resume') && (
        <button className="button" type="button" disabled={isBusy} onClick={() => attempt(ask)}>
          Resume<span className="only-reader"> {pause.jobs}</span>
        </button>
      )}
      {plan !== null && (
        <Confirm
          title={`Start ${countText(plan.total, 'job')}?`}
          label="Resume"
          isHarmless
          onConfirm={() => attempt(resume)}
          onClose={() => setPlan(null)}
        >
          <p>These jobs were due during the pause. Each of them now runs once:</p>
          <JobNames names={plan.jobs} total={plan.total} />
          {plan.lastStartAt !== undefined && (
            <p>
              Nodes with H in their schedule keep their order. The last one starts at {timeOfDay(plan.lastStartAt)}.
            </p>
          )}
          <p className="quiet">
            The Activity page shows their progress, and can cancel those that have not started yet.
          </p>
        </Confirm>
      )}
    </li>
  );
}

function sentence({ jobs, selector, until }: Pause): string {
  const [only, ...others] = Object.keys(selector);
  const end = timeOfDay(until);
  if (only === undefined) return `All schedules are paused until ${end}.`;
  if (only === 'owner' && others.length === 0) return `Schedules of ${selector.owner} are paused until ${end}.`;
  return `Schedules are paused until ${end} for ${jobs}.`;
}
