import { useLiveQuery } from '../api/live.ts';
import { useNow } from './use-now.ts';
import type { LoadedOutput } from './use-output.ts';

/**
 * If a run has written nothing for this time (in ms), the page explains why this can happen. Most programs write
 * something earlier.
 */
const PATIENCE_MS = 5_000;

interface Props {
  readonly job: string;
  readonly output: LoadedOutput;
  readonly isRunning: boolean;
  readonly startedMs: number;
}

/** Shown below an empty log. Explains why it is empty, and whether any output can still be expected. */
export function NoOutput({ job, output: { page, error }, isRunning, startedMs }: Props) {
  const nowMs = useNow(1_000);
  if (page !== null && page.lines.length > 0) return null;
  if (isRunning && nowMs - startedMs > PATIENCE_MS) return <NoOutputYet job={job} />;
  // While the attempt is running, its node may not have sent any output yet.
  if (isRunning) return null;
  if (page === null)
    return error === null ? null : (
      <p className="output-note failed" role="alert">
        {error}
      </p>
    );
  return <p className="output-note quiet">No output</p>;
}

function NoOutputYet({ job }: Pick<Props, 'job'>) {
  const { answer } = useLiveQuery('GET /v1/jobs/{job}', {}, { path: { job }, concerns: () => false });
  return (
    <p className="output-note quiet">
      No output yet.
      {answer?.body.executor === 'shell' && (
        <>
          {' '}
          Some programs buffer their output until they exit. For Python, set <code>PYTHONUNBUFFERED=1</code> in the
          job's environment.
        </>
      )}
    </p>
  );
}
