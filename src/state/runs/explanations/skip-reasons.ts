import type { SchedulePause } from '../../pauses/records.ts';
import type { LocalTimes } from '../../schedules/local-time.ts';
import { isMissingVariableReason } from '../../variables/variables.ts';
import {
  disabledReason,
  expiredReason,
  notStartedReason,
  overlapReason,
  replacedReason,
  rolledBackReason,
  tooManyRuns,
} from '../launch-rules.ts';
import { runLimits } from '../limits.ts';
import { describeNoteReason, isCordonedReason, manualPrefix, movedReason, reasonOfPause } from '../note-reasons.ts';

interface SkipText {
  /** Continues the sentence `Skipped: …` or `Missed: …`. */
  readonly text: string;
  /** What prevented the run. */
  readonly kind: 'definition' | 'disabled' | 'leader' | 'limit' | 'nodes' | 'overlap' | 'pause' | 'period' | 'run';
}

const fixedTexts: ReadonlyMap<string, SkipText> = new Map([
  [overlapReason, { text: 'the previous run was still active', kind: 'overlap' }],
  [replacedReason, { text: 'the next run replaced it before it had started', kind: 'overlap' }],
  [disabledReason, { text: 'the job was disabled before the run could start', kind: 'disabled' }],
  [notStartedReason, { text: 'the schedule of the job had not taken effect yet', kind: 'period' }],
  [movedReason, { text: describeNoteReason(movedReason), kind: 'period' }],
  [expiredReason, { text: 'the job had expired', kind: 'period' }],
  [
    rolledBackReason,
    {
      text: 'the cluster was restored from an older copy of its data, so the job may already have run',
      kind: 'leader',
    },
  ],
  [
    tooManyRuns,
    { text: `the job had reached the maximum of ${runLimits.openRunsPerJob} unfinished runs`, kind: 'limit' },
  ],
]);

/** Describes the stored reason of a skipped or missed run briefly, for a list of runs. */
export const describeReason = (reason: string): string => fixedTexts.get(reason)?.text ?? describeNoteReason(reason);

interface SkipContext {
  readonly times: LocalTimes;
  readonly nowMs: number;
  /** The stored pauses that apply to the job. */
  readonly pauses: readonly SchedulePause[];
}

/** Explains the stored reason of a skipped or missed run. */
export function describeSkip(reason: string, { times, pauses, nowMs }: SkipContext): SkipText {
  const pauseReason = reasonOfPause(reason);
  if (pauseReason === null) return explainSkip(reason);
  const until = pauses.find(({ untilMs }) => untilMs > nowMs);
  const end = until === undefined ? 'schedules were paused' : `schedules are paused until ${times.at(until.untilMs)}`;
  return { text: pauseReason === '' ? end : `${end} (${pauseReason})`, kind: 'pause' };
}

/** Explains the stored reason of a run that was skipped or missed, but not because of a pause. */
export function explainSkip(stored: string): SkipText {
  const reason = stored.replace(manualPrefix, '');
  const fixed = fixedTexts.get(reason);
  if (fixed !== undefined) return fixed;
  const queue = /\(queue_limit (\d+)\)$/.exec(reason);
  if (queue !== null) {
    const waiting = queue[1] === '1' ? 'another run was' : `${queue[1]} other runs were`;
    return { text: `${waiting} already waiting (queue_limit: ${queue[1]})`, kind: 'overlap' };
  }
  if (reason.startsWith('no target nodes found'))
    return { text: 'no running node had the tags of the job', kind: 'nodes' };
  if (reason.startsWith('not launched in time'))
    return {
      text: 'no server launched it in time, for example because there was no leader',
      kind: 'leader',
    };
  if (reason.startsWith('job is quarantined'))
    return { text: 'the job was disabled because of an error', kind: 'disabled' };
  if (isMissingVariableReason(reason)) return { text: reason, kind: 'definition' };
  const param = /^(\S+) is required and has no default/.exec(reason);
  if (param !== null) return { text: `the parameter ${param[1]} is required and has no default`, kind: 'definition' };
  if (reason.startsWith(`${runLimits.queuedExecutionsPerJob} executions`))
    return {
      text: `more than ${runLimits.queuedExecutionsPerJob} executions of the job would have been waiting`,
      kind: 'limit',
    };
  return { text: describeNoteReason(reason), kind: isCordonedReason(reason) ? 'nodes' : 'run' };
}
