import { Link } from 'wouter';
import { useLiveQuery } from '../../api/live.ts';
import { runPath } from '../../format/job-state.ts';
import { textOf as plainText, terminalLines } from '../../format/terminal-text.ts';
import type { Cause } from './words.ts';

export const hasOutput = ({ state, context, latest }: Cause): boolean =>
  latest.execution !== undefined && (context.length > 0 || ['slow', 'failed', 'partially_failed'].includes(state));

/** Lines of the output of the latest run, and a link to the whole output. */
export function Output({ cause, about }: { readonly cause: Cause; readonly about: string }) {
  const { state, context, latest } = cause;
  const { job, execution } = latest;
  if (execution === undefined || !hasOutput(cause)) return null;
  if (state === 'slow') return <LiveOutput job={job} execution={execution} about={about} />;
  return <Lines lines={context} href={runPath(job, execution)} label="View log" about={about} />;
}

interface LinesProps {
  readonly lines: readonly string[];
  readonly href: string;
  readonly label: string;
  readonly about: string;
}

const Lines = ({ lines, href, label, about }: LinesProps) => (
  <div className={lines.length === 0 ? 'tail none' : 'tail'}>
    {lines.length > 0 && <pre>{lines.join('\n')}</pre>}
    <Link className="link" href={href}>
      {label}
      <span className="only-reader">: {about}</span>
    </Link>
  </div>
);

interface LiveOutputProps {
  readonly job: string;
  readonly execution: string;
  readonly about: string;
}

/**
 * The latest lines of a running attempt. No event reports new output, so the lines are loaded again whenever another
 * event arrives.
 */
function LiveOutput({ job, execution, about }: LiveOutputProps) {
  const { answer } = useLiveQuery(
    'GET /v1/jobs/{job}/executions/{execution}/lines',
    { limit: 2 },
    { path: { job, execution }, concerns: () => true, restMs: 5_000 },
  );
  const text = (answer?.body.lines ?? []).map((line) => line.text).join('\n');
  const lines = terminalLines(text).map(plainText);
  return (
    <Lines
      lines={lines.filter((line) => line.trim() !== '')}
      href={runPath(job, execution)}
      label="Follow log"
      about={about}
    />
  );
}
