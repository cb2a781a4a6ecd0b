import type { JobName } from '../../common/units.ts';
import { goDurationMs } from '../../encoding/go-text.ts';
import type { Ledger } from '../machine/ledger.ts';
import { explainEnding } from '../outputs/explain-ending.ts';
import { SEARCHED_BYTES } from '../outputs/failure-line.ts';
import { firstResultOf } from '../runs/attempts/attempt-state.ts';
import type { Ending, WayOfEnding } from '../runs/attempts/endings.ts';
import type { AttemptRecord } from '../runs/records.ts';
import { hasSucceeded } from '../runs/results/run-results.ts';

/* Nodes of releases before 0.8 only describe the end of an attempt in its output. These are their texts. */

const LINE_BYTES = 256;
const NEWLINE = 0x0a;
const revoked = 'stopped: its node lost contact with the leader, which may now run the job elsewhere';
const exceededLimit = /shell: Job '.*' (?:execution time|memory usage) .*exceeding defined.*/;
const decoder = new TextDecoder();

const lacksEnding = (attempt: AttemptRecord): boolean =>
  attempt.ending === undefined && attempt.state.result !== 'running' && !hasSucceeded(attempt);

/** Adds the ending to a failed attempt that has none. A restore does this before it proposes the attempt. */
export const withEnding = <Attempt extends AttemptRecord>(attempt: Attempt, output: Uint8Array): Attempt =>
  lacksEnding(attempt) ? { ...attempt, ending: readEnding(attempt, output) } : attempt;

/** Does this for the stored attempts of a job. Returns the number of attempts that it has read. */
export function storeEndings(ledger: Ledger, name: JobName): number {
  const job = ledger.job(name);
  // Reading the attempts of all jobs would delay each upgrade.
  if (job === undefined || (job.errorCount === 0 && job.lastError === null)) return 0;
  const { runs } = ledger;
  for (const attempt of runs.attemptsOfJob(name).filter(lacksEnding))
    runs.putAttempt(withEnding(attempt, runs.output(attempt)));
  return job.attemptsKept;
}

function readEnding(attempt: AttemptRecord, whole: Uint8Array): Ending {
  // If the output was too long, its beginning was dropped, including the error line.
  const head = whole.subarray(0, attempt.droppedBytes > 0 ? 0 : LINE_BYTES);
  const first = head.includes(NEWLINE) ? head.subarray(0, head.indexOf(NEWLINE)) : head;
  const error = decoder.decode(first);
  const output = whole.subarray(first.length === 0 ? 0 : first.length + 1);
  const [remark] = exceededLimit.exec(decoder.decode(output.subarray(-SEARCHED_BYTES))) ?? [];
  const way = wayOf(attempt, error, remark);
  const { namelessKey: _, ...ending } = explainEnding(way, { job: attempt.job, error, output, remark });
  return ending;
}

function wayOf(attempt: AttemptRecord, error: string, remark = ''): WayOfEnding {
  const exitCode = /^exit status (\d+)$/.exec(error)?.[1];
  const status = attempt.values?.http_status ?? '';
  const [, limit] = /exceeding defined timeout (\S+)\. /.exec(remark) ?? [];
  if (firstResultOf(attempt) === 'lost')
    return { code: 'lost', value: error.replace(/^(?:execution|attempt) lost: /, '') };
  if (error === revoked) return { code: 'no_contact', value: '' };
  if (Number(status) >= 400) return { code: 'http_status', value: status };
  if (limit !== undefined) return { code: 'time_limit', value: String(goDurationMs(limit) ?? '') };
  if (remark !== '') return { code: 'memory_limit', value: '' };
  if (error.startsWith('signal: ')) return { code: 'signal', value: error.slice('signal: '.length) };
  return exitCode === undefined ? { code: 'error', value: '' } : { code: 'exit', value: exitCode };
}
