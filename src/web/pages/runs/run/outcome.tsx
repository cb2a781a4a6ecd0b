import { Link } from 'wouter';
import type { RecentExecution } from '../../../../../dist/api-types.d.ts';
import { UNEXPECTED_STATUS } from '../../../../state/runs/explanations/shown-failure.ts';
import { useNow } from '../../../components/use-now.ts';
import { duration, elapsedMs, roughly } from '../../../format/duration.ts';
import { awaitedWords } from '../../../format/elsewhere.ts';
import { repetitionWords } from '../../../format/follow-up.ts';
import { statusWords } from '../../../format/http-status.ts';
import { runPath } from '../../../format/job-state.ts';
import { endWords, lostWords, timeLimitOf } from '../../../format/problem.ts';
import { runState, shownRun } from '../../../format/shown-run.ts';
import { whenWords } from '../../../format/time-of-day.ts';
import { startWords } from '../../../format/trigger.ts';
import { useWholeRun } from './rerun-run.tsx';

export interface RunProps {
  readonly run: RecentExecution;
  /** All runs of the job, latest first. */
  readonly runs: readonly RecentExecution[];
}

/** Returns the latest successful attempt before this one. */
export const lastGood = (run: RecentExecution, runs: readonly RecentExecution[]): RecentExecution | undefined =>
  runs.slice(runs.indexOf(run) + 1).find(({ state }) => state === 'succeeded');

/** Summarises the run: "Scheduled today 14:10. Exit code 1 after 3 attempts in 10 min". */
export function RunEnd({ run, runs }: RunProps) {
  const { repeated_by: repetition } = run;
  // A rerun has the due time of the run that it repeats. `group` is the start of the run in ns.
  const atMs = run.started_by === undefined ? Date.parse(run.scheduled_at) : Math.floor(run.group / 1e6);
  const when = whenWords(atMs).replace('Today', 'today');
  return (
    <p className="quiet">
      {startWords(run)} {when}. {run.state === 'running' ? <Progress run={run} /> : endOf(run, runs)}
      {run.late_end !== undefined && <LateResult run={run} />}
      {repetition !== undefined && (
        <>
          {'. '}
          <Link className="link" href={runPath(run.job_name, repetition.execution)}>
            {repetitionWords(run)}
          </Link>
        </>
      )}
    </p>
  );
}

function LateResult({ run }: Pick<RunProps, 'run'>) {
  return `. ${useWholeRun(run)?.late_result ?? 'The result was reported late'}`;
}

function Progress({ run }: Pick<RunProps, 'run'>) {
  const { started_at: started, usual_ms: usualMs = null, waiting_for: waitingFor } = run;
  const nowMs = useNow(1_000);
  if (waitingFor !== undefined) return `Waiting: ${waitingFor}`;
  const parts = [
    `Running for ${duration(elapsedMs(started, nowMs))}`,
    usualMs !== null && `usually ${roughly(usualMs)}`,
    awaitedWords(run),
  ];
  return parts.filter(Boolean).join(', ');
}

function endOf(run: RecentExecution, runs: readonly RecentExecution[]): string {
  const { attempt, node_name: node } = run;
  const took = shownRun(run).took;
  switch (runState(run)) {
    case 'lost':
      return lostWords(run, node);
    case 'stopped':
      return `${run.stop === 'replaced' ? 'Replaced by a newer run' : `Stopped by ${run.stopped_by ?? 'a user'}`} after ${took}`;
    case 'failed':
      return failureOf(run, attempt === 1 ? took : `${attempt} attempts in ${sinceFirst(run, runs)}`);
    default:
      return attempt === 1 ? `Took ${took}` : `Took ${took} on attempt ${attempt}`;
  }
}

/** `effort` is the duration, or the number of attempts with their duration. */
function failureOf(run: RecentExecution, effort: string): string {
  const why = whyFailed(run);
  const code = run.ending?.code;
  // These words already end with the time limit.
  if (timeLimitOf(run) !== null || code === 'no_response')
    return run.attempt === 1 ? why : `${why}, in the last of ${effort}`;
  // The message of an executor is a whole sentence, which "after" can't continue.
  return code === 'error' || code === 'connection' ? `Failed after ${effort}. ${why}` : `${why} after ${effort}`;
}

function whyFailed(run: RecentExecution): string {
  const status = run.values?.http_status;
  if (status === undefined) return endWords(run);
  return run.ending?.code === 'http_status' || run.error === UNEXPECTED_STATUS
    ? `HTTP ${statusWords(status)}`
    : `${endWords(run)} (HTTP ${statusWords(status)})`;
}

/** Returns the time from the start of the run's first attempt until the end of the given attempt. */
function sinceFirst(run: RecentExecution, runs: readonly RecentExecution[]): string {
  const starts = runs.filter((one) => one.run === run.run).map(({ started_at: at }) => Date.parse(at));
  return roughly(Date.parse(run.finished_at) - Math.min(...starts));
}
