import { STATUS_CODES } from 'node:http';
import { describeOffset } from '../state/inbound/offset-text.ts';
import type { Ending, WayOfEnding } from '../state/runs/endings.ts';
import { formatDuration } from '../state/schedules/local-time.ts';

/** Says in Carillon's words how an attempt has ended. Empty if the message of the executor says more. */
export function describeEnding({ code, value }: WayOfEnding): string {
  const limit = Number(value) > 0 ? formatDuration(Number(value)) : null;
  const texts: Readonly<Record<WayOfEnding['code'], string>> = {
    exit: '',
    signal: '',
    time_limit: limit === null ? 'timed out' : `timed out after ${limit}`,
    no_response: `no response within ${limit}`,
    memory_limit: 'memory limit exceeded',
    http_status: `HTTP ${value} ${STATUS_CODES[value] ?? ''}`.trim(),
    connection: '',
    no_contact: '',
    lost: value,
    error: '',
    no_ping: value === '' ? 'no ping arrived' : `no ping arrived in time; ${describeOffset(Number(value))}`,
    no_result: `no result within ${limit}`,
    unheard: `no result within ${limit}, but no server could receive one for a part of this time`,
  };
  return texts[code];
}

/** Says why an attempt has failed, such as `exit status 3 (disk full)`. */
export function describeFailure({
  code,
  value,
  error,
  line,
}: Pick<Ending, 'code' | 'value' | 'error' | 'line'>): string {
  const how = describeEnding({ code, value }) || error;
  const isOwnLine = code === 'lost' || code === 'time_limit' || code === 'memory_limit';
  if (isOwnLine || line === '') return how;
  return how === '' ? line : `${how} (${line})`;
}
