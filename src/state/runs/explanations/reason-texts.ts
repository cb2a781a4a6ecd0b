import { instantOfMs } from '../../../common/units.ts';
import { formatInstant } from '../../../encoding/json-time.ts';
import type { SchedulePause } from '../../pauses/records.ts';
import type { LocalTimes } from '../../schedules/local-time.ts';
import { type ReasonSubject, reasonRows, type Sentence } from '../reasons/reason-rows.ts';
import { isPause, type Reason } from '../reasons/reasons.ts';

interface SkipText {
  /** Continues the sentence `Skipped: …` or `Missed: …`. */
  readonly text: string;
  /** What prevented the run. */
  readonly kind: ReasonSubject;
}

const fill = (sentence: Sentence, { values }: Reason): string =>
  typeof sentence === 'string' ? sentence : sentence(...values);

/** The first words of the text if a run that a user has requested could not start. */
const manualRunWords = 'run by hand';

function describeRequest({ request, requestedMs }: Reason): string {
  if (request === undefined) return '';
  if (requestedMs === undefined) return `${manualRunWords}: `;
  return `${manualRunWords}${request === 'plan' ? ', planned' : ''} for ${formatInstant(instantOfMs(requestedMs))}: `;
}

/** Returns the text for the API, events and log lines. Empty if there is no reason. */
export const reasonText = (reason: Reason | undefined): string =>
  reason === undefined ? '' : describeRequest(reason) + fill(reasonRows[reason.code].text, reason);

/** Describes the reason briefly, for a list of runs. */
export function describeReason(reason: Reason): string {
  const hasDetails = reason.values.length > 0 || reason.request !== undefined || reason.code === 'too_many_executions';
  return hasDetails && reason.code !== 'not_in_time' ? reasonText(reason) : explainSkip(reason).text;
}

/** Explains the reason to people. */
export function explainSkip(reason: Reason): SkipText {
  const { subject, text, explanation = text } = reasonRows[reason.code];
  return { kind: subject, text: fill(explanation, reason) };
}

/** Returns why schedules were paused. Empty if the user gave no reason. */
export const pauseReasonOf = ({ code, values: [value = ''] }: Reason): string =>
  code === 'paused' ? value : `${value} failures in a row`;

interface SkipContext {
  readonly times: LocalTimes;
  readonly nowMs: number;
  /** The stored pauses that apply to the job. */
  readonly pauses: readonly SchedulePause[];
}

/** Explains the reason to people, with the end of the pause if schedules are still paused. */
export function describeSkip(reason: Reason, { times, pauses, nowMs }: SkipContext): SkipText {
  if (!isPause(reason)) return explainSkip(reason);
  const why = pauseReasonOf(reason);
  const until = pauses.find(({ untilMs }) => untilMs > nowMs);
  const end = until === undefined ? 'schedules were paused' : `schedules are paused until ${times.at(until.untilMs)}`;
  return { text: why === '' ? end : `${end} (${why})`, kind: 'pause' };
}
