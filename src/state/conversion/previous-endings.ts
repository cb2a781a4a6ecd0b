import type { StringMap } from '../../common/string-map.ts';
import { goDurationMs } from '../../encoding/go-text.ts';
import type { Ending } from '../runs/attempts/endings.ts';
import {
  errorGroupKey,
  errorText,
  explainFailure,
  isFailureLine,
  ownRemark,
  SEARCHED_BYTES,
  unreachableServer,
} from './previous-failure-lines.ts';

/* Nodes of releases before 0.8 only describe the end of an attempt in its output. These are their texts. */

const LINE_BYTES = 256;
const NEWLINE = 0x0a;
const revoked = 'stopped: its node lost contact with the leader, which may now run the job elsewhere';
const saysNothing = /^(?:|exit status \d+|signal: .*|\[carillon: .*\])$/;
const decoder = new TextDecoder();

interface Attempt {
  readonly job: string;
  readonly outcome: string;
  readonly outputBytes: number;
  readonly droppedBytes: number;
  readonly values?: StringMap | undefined;
}

/** `read` returns a part of the output, like `subarray`. */
export function previousEnding(attempt: Attempt, read: (start: number, end?: number) => Uint8Array): Ending {
  const { job, droppedBytes, outputBytes } = attempt;
  // If the output was too long, its beginning was dropped, including the error line.
  const head = droppedBytes > 0 || outputBytes === 0 ? new Uint8Array(0) : read(0, LINE_BYTES);
  const first = head.includes(NEWLINE) ? head.subarray(0, head.indexOf(NEWLINE)) : head;
  const ownBytes = outputBytes - (first.length === 0 ? 0 : first.length + 1);
  const text = ownBytes <= 0 ? '' : decoder.decode(read(-Math.min(ownBytes, SEARCHED_BYTES)));
  const { line, context } = explainFailure(ownBytes > SEARCHED_BYTES ? text.slice(text.indexOf('\n') + 1) : text);
  const error = decoder.decode(first);
  const way = wayOf(attempt, error, line);
  const isIgnored = way.code === 'signal' && !ownRemark.test(line) && !isFailureLine(line);
  const found = isIgnored ? undefined : [line, error].find((one) => !saysNothing.test(errorText(one)));
  const cause = errorText(found ?? '');
  const server = unreachableServer(cause);
  const key = found === undefined ? '' : server === undefined ? errorGroupKey(found, job) : `server ${server}`;
  return { ...way, error, line, context, cause, key };
}

function wayOf({ outcome, values }: Attempt, error: string, line: string): Pick<Ending, 'code' | 'value'> {
  const [exitCode, status = ''] = [/^exit status (\d+)$/.exec(error)?.[1], values?.http_status];
  const [, limit] = /^shell: Job '.*' execution time .*exceeding defined timeout (\S+)\. /.exec(line) ?? [];
  if (outcome === 'lost') return { code: 'lost', value: error.replace(/^(?:execution|attempt) lost: /, '') };
  if (error === revoked) return { code: 'no_contact', value: '' };
  if (Number(status) >= 400) return { code: 'http_status', value: status };
  if (limit !== undefined) return { code: 'time_limit', value: String(goDurationMs(limit) ?? '') };
  if (/^shell: Job '.*' memory usage .*exceeding defined/.test(line)) return { code: 'memory_limit', value: '' };
  if (error.startsWith('signal: ')) return { code: 'signal', value: error.slice('signal: '.length) };
  return exitCode === undefined ? { code: 'error', value: '' } : { code: 'exit', value: exitCode };
}
