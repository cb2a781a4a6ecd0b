import { useEffect } from 'react';
import { Link } from 'wouter';
import type { RecentExecution } from '../../../../../dist/api-types.d.ts';
import { LogLines } from '../../../components/log-lines.tsx';
import { NoOutput } from '../../../components/no-output.tsx';
import { Progress } from '../../../components/progress.tsx';
import { State } from '../../../components/state.tsx';
import { StopButton } from '../../../components/stop-run.tsx';
import { useLogTimes } from '../../../components/use-log-times.ts';
import { useNow } from '../../../components/use-now.ts';
import { useOutput } from '../../../components/use-output.ts';
import { duration, elapsedMs, roughly } from '../../../format/duration.ts';
import { awaitedWords, placeWords } from '../../../format/elsewhere.ts';
import { percent } from '../../../format/formats.ts';
import { runPath } from '../../../format/job-state.ts';
import { shownRun } from '../../../format/shown-run.ts';
import { whenWords } from '../../../format/time-of-day.ts';
import { triggerWords } from '../../../format/trigger.ts';

interface Props {
  readonly execution: RecentExecution;
}

/** Shows the end of a run's output. The whole output is on the run's own page. */
export function OutputPane({ execution }: Props) {
  const { id, job_name: job, node_name: node, usual_ms: usualMs = null } = execution;
  const isRunning = execution.state === 'running';
  const output = useOutput(job, id, isRunning);
  const { page, loader } = output;
  const { timeOf } = useLogTimes(Date.parse(execution.started_at));
  useEffect(() => void loader.goToEnd(), [loader]);
  return (
    <section className="output" aria-label={`Run of ${whenWords(Date.parse(execution.scheduled_at))}`}>
      <div className="output-bar">
        <h2>Output</h2>
        <State state={shownRun(execution).state} iconOnly />
        <Taken execution={execution} />
        {!isRunning && <span className="quiet one-line">{whenWords(Date.parse(execution.started_at))}</span>}
        <span className="quiet one-line only-wide">
          {isRunning && usualMs !== null ? `usually ${roughly(usualMs)}, ` : ''}
          {execution.started_by?.how === 'done'
            ? triggerWords(execution)
            : (awaitedWords(execution) ?? placeWords(node))}
        </span>
        <span className="push" />
        <Link className="button plain" href={runPath(job, id)}>
          Open log
        </Link>
        <StopButton run={execution} className="button danger" />
      </div>
      <div className={isRunning ? 'log-frame runs-now' : 'log-frame'}>
        {page !== null && <LogLines output={output} page={page} isRunning={isRunning} timeOf={timeOf} />}
      </div>
      <NoOutput job={job} output={output} isRunning={isRunning} startedMs={Date.parse(execution.started_at)} />
    </section>
  );
}

function Taken({ execution }: Props) {
  const { started_at: started, usual_ms: usualMs = null } = execution;
  const nowMs = useNow(1_000);
  if (execution.state === 'lost') return <b>Duration unknown</b>;
  if (execution.state !== 'running') return <b>{shownRun(execution).took}</b>;
  const takenMs = Math.max(0, nowMs - Date.parse(started));
  return (
    <>
      <b>{duration(elapsedMs(started, nowMs))}</b>
      {usualMs !== null && usualMs > 0 && (
        <Progress
          share={takenMs / usualMs}
          isFull={takenMs > usualMs * 1.5}
          label={`${percent(takenMs / usualMs)} of the usual duration`}
        />
      )}
    </>
  );
}
