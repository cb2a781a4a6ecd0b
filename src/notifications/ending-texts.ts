import { STATUS_CODES } from 'node:http';
import { describeOffset } from '../state/inbound/offset-text.ts';
import { endingRows } from '../state/runs/attempts/ending-rows.ts';
import type { Ending, WayOfEnding } from '../state/runs/attempts/endings.ts';
import { isStatusName, NO_RESPONSE_ADVICE } from '../state/runs/explanations/shown-failure.ts';
import { formatDuration } from '../state/schedules/local-time.ts';

/** Says in Carillon's words how an attempt has ended. Empty if the message of the executor says more. */
export function describeEnding({ code, value }: WayOfEnding): string {
  const isNumber = value !== '' && Number.isFinite(Number(value));
  return endingRows[code].text({
    value,
    limit: Number(value) > 0 ? formatDuration(Number(value)) : null,
    statusName: STATUS_CODES[value] ?? '',
    offset: isNumber ? describeOffset(Number(value)) : '',
  });
}

/** Says why an attempt has failed, such as `exit status 3 (disk full)`. */
export function describeFailure({
  code,
  value,
  error,
  line,
}: Pick<Ending, 'code' | 'value' | 'error' | 'line'>): string {
  const how = describeEnding({ code, value }) || error;
  const isOwnLine = endingRows[code].class === 'intervention';
  if (code === 'no_response' && line === '') return `${how} (${NO_RESPONSE_ADVICE})`;
  if (isOwnLine || line === '' || (code === 'http_status' && isStatusName(how, line))) return how;
  return how === '' ? line : `${how} (${line})`;
}
