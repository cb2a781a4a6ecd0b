import { previousEnding } from '../state/conversion/previous-endings.ts';
import { encodeText } from '../state/outputs/outputs.ts';
import type { Ending } from '../state/runs/attempts/endings.ts';
import type { NotifiedAttempt } from './notification.ts';

type EndedAttempt = Pick<NotifiedAttempt, 'job' | 'outcome' | 'output' | 'droppedBytes' | 'ending'>;

/** Returns how an attempt has failed. Nodes and servers of earlier releases only send its output. */
export function endingOf(run: EndedAttempt): Ending {
  if (run.ending !== undefined) return run.ending;
  // A shortened output begins in the middle of a line. It may still begin with the error if asterisks have replaced secrets.
  const droppedBytes = /^exit status \d+(?:\n|$)/.test(run.output) ? 0 : (run.droppedBytes ?? 0);
  const output = encodeText(droppedBytes === 0 ? run.output : run.output.replace(/^[^\n]*\n?/, ''));
  const attempt = { job: run.job, outcome: run.outcome, outputBytes: output.length, droppedBytes };
  return previousEnding(attempt, (start, end) => output.subarray(start, end));
}

/** Returns the output of the job itself, without the error with which the output of a failed attempt begins. */
export function ownOutputOf(run: EndedAttempt): string {
  const { output, outcome } = run;
  const error = outcome === 'success' || outcome === 'running' ? '' : endingOf(run).error;
  if (error === '' || !output.startsWith(error)) return output;
  const errorEnd = output.indexOf('\n', error.length);
  return errorEnd < 0 ? '' : output.slice(errorEnd + 1);
}
