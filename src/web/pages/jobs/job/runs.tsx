import { Link } from 'wouter';
import type { Operations, RecentExecution, UnrunLaunch, WaitingExecution } from '../../../../../dist/api-types.d.ts';
import { shownFailure, UNEXPECTED_STATUS } from '../../../../state/runs/explanations/shown-failure.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { Params } from '../../../components/params.tsx';
import { State } from '../../../components/state.tsx';
import { askToStop, StopWaiting } from '../../../components/stop-run.tsx';
import { useNow } from '../../../components/use-now.ts';
import { memory } from '../../../format/bytes.ts';
import { duration, elapsedMs } from '../../../format/duration.ts';
import { nextAttemptWords, repetitionWords, unrunRepetitionWords } from '../../../format/follow-up.ts';
import { capital, countText } from '../../../format/formats.ts';
import { explanationPath } from '../../../format/job-state.ts';
import { withKey } from '../../../format/planned-run.ts';
import { errorWords, lostWords } from '../../../format/problem.ts';
import { shownRun } from '../../../format/shown-run.ts';
import { timeOfDay, whenWords } from '../../../format/time-of-day.ts';
import { reasonWords, triggerWords } from '../../../format/trigger.ts';
import { waitingSentence } from '../../../format/waiting.ts';

type Entry = Operations['GET /v1/executions']['answer'][number];

export const isAttempt = (entry: Entry): entry is RecentExecution => 'id' in entry;
export const isUnrun = (entry: Entry): entry is UnrunLaunch => 'count' in entry;
/** Whether a run waits for its first attempt. Failed runs with a pending retry are listed with their last attempt. */
export const isWaiting = (entry: Entry): entry is WaitingExecution =>
  entry.state === 'waiting' && !('id' in entry) && 'due_at' in entry && entry.attempts === undefined;

/** A retried run has one row, and its page shows the earlier attempts. A run that began on several nodes has a row for each. */
export function lastAttemptsOf(attempts: readonly RecentExecution[]): readonly RecentExecution[] {
  const firsts = new Map<string, number>();
  for (const { run, attempt } of attempts) if (attempt === 1) firsts.set(run, (firsts.get(run) ?? 0) + 1);
  const keyOf = ({ run, node_name: node }: RecentExecution, attempt: number): string =>
    `${run} ${attempt} ${(firsts.get(run) ?? 0) > 1 ? node : ''}`;
  const retried = new Set(attempts.map((one) => keyOf(one, one.attempt - 1)));
  return attempts.filter((one) => !retried.has(keyOf(one, one.attempt)));
}

interface Props {
  readonly runs: readonly RecentExecution[];
  /** Due times that were missed or skipped. */
  readonly unrun: readonly UnrunLaunch[];
  /** Runs that wait, for example for a pool. */
  readonly waiting: readonly WaitingExecution[];
  readonly selected: string | undefined;
  readonly select: (id: string) => void;
}

/** Longer names of nodes are truncated, because they would leave no space for the details. */
const maxNodeLength = 32;

/** Lists runs that wait, followed by all others, and due times that were missed or skipped, latest first. */
export function Runs({ runs, unrun, waiting, selected, select }: Props) {
  const rows = [
    ...runs.map((run) => ({ atMs: Date.parse(run.scheduled_at), run, launch: null })),
    ...unrun.map((launch) => ({ atMs: Date.parse(launch.to), run: null, launch })),
  ].sort((a, b) => b.atMs - a.atMs);
  // Short runs have no measured memory.
  const hasMemory = runs.some((run) => run.memory_bytes !== undefined);
  const hasParams = runs.some(({ input }) => Object.keys(input?.params ?? {}).length > 0);
  const nodeLength = Math.min(
    maxNodeLength,
    Math.max(4, ...[...runs, ...waiting].map(({ node_name: node = '' }) => node.length)),
  );
  return (
    <table className={hasParams ? 'runs with-params' : 'runs'}>
      <colgroup>
        <col className={runs.some((run) => run.started_by?.how === 'done') ? 'runs-marked' : 'runs-result'} />
        <col className="runs-due" />
        {hasParams && <col className="runs-params" />}
        <col className="runs-took" />
        <col className="only-wide" style={{ width: `calc(${nodeLength}ch + 24px)` }} />
        {hasMemory && <col className="only-broad runs-memory" />}
        <col className="only-wide" />
        <col className="only-wide runs-actions" />
      </colgroup>
      <thead>
        <tr>
          <th>Result</th>
          <th>Due</th>
          {hasParams && <th>Parameters</th>}
          <th className="runs-took">Duration</th>
          <th className="only-wide">Node</th>
          {hasMemory && <th className="only-broad">Memory</th>}
          <th className="only-wide">Note</th>
          <th className="only-wide">
            <span className="only-reader">Actions</span>
          </th>
        </tr>
      </thead>
      <tbody>
        {waiting
          .toSorted((a, b) => Date.parse(b.scheduled_at) - Date.parse(a.scheduled_at))
          .map((run) => (
            <NotStartedRow
              key={`${run.scheduled_at} ${run.run} ${run.attempt} ${run.node_name}`}
              run={run}
              hasMemory={hasMemory}
              hasParams={hasParams}
            />
          ))}
        {rows.map(({ run, launch }) =>
          run === null ? (
            <NotStartedRow
              key={`${launch.state} ${launch.from}`}
              run={launch}
              hasMemory={hasMemory}
              hasParams={hasParams}
            />
          ) : (
            <tr key={run.id} className={run.id === selected ? 'selected' : undefined}>
              <td>
                <button className="row-button" type="button" onClick={() => select(run.id)} title="Show output">
                  <State state={shownRun(run).state} />
                </button>
              </td>
              <td>
                {shownRun(run).due}
                {run.cycle_at !== undefined && <span className="quiet"> for {timeOfDay(run.cycle_at)}</span>}
              </td>
              {hasParams && (
                <td>
                  <Params params={run.input?.params} />
                </td>
              )}
              <td className="quiet runs-took">
                <Took run={run} />
              </td>
              <td className="only-wide">{run.node_name}</td>
              {hasMemory && (
                <td
                  className="only-broad quiet"
                  title={run.cpu_ms === undefined ? undefined : `Processor time: ${duration(run.cpu_ms)}`}
                >
                  {run.memory_bytes !== undefined && memory(run.memory_bytes)}
                </td>
              )}
              <td className="only-wide quiet" title={run.waiting_for ?? (lastLineOf(run) || startedBy(run))}>
                {withKey(run, run.waiting_for === undefined ? startedBy(run) : `Waiting: ${run.waiting_for}`)}
              </td>
              <td className="only-wide number">
                <ActionButton of={run} action="stop" className="row-button link" onClick={() => askToStop(run)}>
                  Stop…
                </ActionButton>
              </td>
            </tr>
          ),
        )}
      </tbody>
    </table>
  );
}

interface NotStartedProps {
  readonly run: WaitingExecution | UnrunLaunch;
  readonly hasMemory: boolean;
  readonly hasParams: boolean;
}

/** A run that waits, or due times that were missed or skipped. */
function NotStartedRow({ run, hasMemory, hasParams }: NotStartedProps) {
  const waits = run.state === 'waiting';
  const at = waits ? run.scheduled_at : run.from;
  const sentences = waits ? [waitingSentence(run)] : [unrunRepetitionWords(run), reasonWords(run)];
  const reason = withKey(run, sentences.filter((sentence) => sentence !== '').join('. '));
  const why = explanationPath(run.job_name, at, run.key);
  return (
    <tr>
      <td>
        <Link className="row-button" href={why} title="Show why">
          <State state={!waits && run.blocked ? 'blocked' : run.state} />
        </Link>
      </td>
      <td>{whenWords(Date.parse(at))}</td>
      {hasParams && <td />}
      <td className="quiet runs-took">{!waits && run.count !== 1 && countText(run.count, 'run')}</td>
      <td className="only-wide">{waits && run.node_name}</td>
      {hasMemory && <td className="only-broad" />}
      <td className="only-wide quiet" title={reason}>
        {reason}
      </td>
      <td className="only-wide number">
        {waits ? (
          <StopWaiting run={run} className="row-button link" />
        ) : (
          <Link className="link" href={why}>
            Why?
          </Link>
        )}
      </td>
    </tr>
  );
}

function Took({ run }: { readonly run: RecentExecution }) {
  const nowMs = useNow(1_000);
  if (run.state === 'running') {
    return (
      <>
        {duration(elapsedMs(run.started_at, nowMs))}
        <span className="only-wide"> so far</span>
      </>
    );
  }
  return shownRun(run).took;
}

/**
 * Describes how a run was started and why it failed, for example "Attempt 2, 12 s late. Exit code 3". If it is
 * retried or was repeated, the text begins with that.
 */
function startedBy(run: RecentExecution): string {
  const { attempt, late_ms: lateMs, error, values, next_attempt: next } = run;
  const status = error === UNEXPECTED_STATUS ? undefined : values?.http_status;
  const parts = [
    next === undefined ? '' : nextAttemptWords(next),
    repetitionWords(run),
    run.started_by === undefined ? '' : triggerWords(run),
    attempt > 1 ? `attempt ${attempt}` : '',
    lateMs === undefined ? '' : `${duration(lateMs)} late`,
    status === undefined ? '' : `response status ${status}`,
    run.stopped_by === undefined ? '' : `stopped by ${run.stopped_by}`,
  ];
  const failure = run.state === 'lost' ? lostWords(run, run.node_name) : errorWords(run);
  const sentences = [parts.filter((part) => part !== '').join(', '), error === undefined ? '' : failure];
  return sentences
    .filter((sentence) => sentence !== '')
    .map(capital)
    .join('. ');
}

/** The last line of a stopped attempt only says that it was stopped. */
const lastLineOf = (run: RecentExecution): string => (run.stop === undefined ? shownFailure(run).line : '');
