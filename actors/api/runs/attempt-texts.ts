import { oncePerKey } from '../../../src/common/caches.ts';
import { attemptIdOf, type JobName, type WallMs, wallMsOf } from '../../../src/common/units.ts';
import type { ValueOf } from '../../../src/encoding/json-schema.ts';
import { objectOf, oneOf, optional, text } from '../../../src/encoding/json-schema.ts';
import { describeEnding } from '../../../src/notifications/ending-texts.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { latenessNs } from '../../../src/state/machine/reads.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { shorten } from '../../../src/state/problems/causes.ts';
import { readFailure } from '../../../src/state/problems/stored-failure.ts';
import type { WayOfEnding } from '../../../src/state/runs/attempts/endings.ts';
import { endingCodes } from '../../../src/state/runs/attempts/endings.ts';
import { STATUS_VALUE } from '../../../src/state/runs/chains/after.ts';
import { isNextAttempt } from '../../../src/state/runs/explanations/next-attempt.ts';
import { UNEXPECTED_STATUS } from '../../../src/state/runs/explanations/shown-failure.ts';
import { waitingAttemptsOfRun } from '../../../src/state/runs/planned/find-plan.ts';
import { isBlocked } from '../../../src/state/runs/reasons/reasons.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { knownResultOf } from '../../../src/state/runs/results/run-results.ts';
import type { listedJobSchema } from '../jobs/job-schemas.ts';
import { timeOf, timeOfNs } from '../server/answers.ts';

/** Returns the texts that explain why an attempt failed. They are shortened, and omitted if they are empty. */
export function failureJson(attempt: AttemptRecord) {
  const failure = readFailure(attempt);
  if (failure === null) return {};
  const { error, line } = failure;
  const ending = endingJson(failure);
  // The ending only contains statuses from 400 on, but a job can also expect 200 and receive 204.
  const status = error === UNEXPECTED_STATUS ? attempt.values?.[STATUS_VALUE] : undefined;
  return {
    error: error || undefined,
    last_line: shorten(line, LINE_CHARACTERS) || undefined,
    ending: status === undefined ? ending : { ...ending, text: describeEnding({ code: 'http_status', value: status }) },
  };
}

/** Nodes of earlier releases don't shorten the line. */
const LINE_CHARACTERS = 300;

export const endingJson = ({ code, value }: WayOfEnding) => ({
  code,
  value,
  text: describeEnding({ code, value }) || undefined,
});

export const endingSchema = {
  ...objectOf({ code: oneOf(endingCodes), value: text, text: optional(text) }),
  description:
    'How the attempt has failed. `value`: the exit code, the signal, the HTTP status, or the time limit in milliseconds. `text`: a description for people, if `error` is hard to read.',
};

/** The usual duration is the median of this number of attempts. */
const USUAL_SAMPLES = 20;

export function stateOf(attempt: AttemptRecord): 'running' | 'succeeded' | 'failed' | 'lost' {
  return attempt.state.result === 'running' ? 'running' : knownResultOf(attempt);
}

export const startOf = ({ startedAtNs }: AttemptRecord): WallMs => wallMsOf(startedAtNs);

export const durationMs = ({ startedAtNs, finishedAtNs }: AttemptRecord): number =>
  finishedAtNs > startedAtNs ? Number((finishedAtNs - startedAtNs) / 1_000_000n) : 0;

/** How long after its due time an attempt started. Negative if the clock of the node is behind. */
export const latenessMs = (attempt: AttemptRecord): number => Number(latenessNs(attempt) / 1_000_000n);

/** The median duration of the latest successful attempts in ms. Null if there are none. */
export function usualMs(latest: readonly AttemptRecord[]): number | null {
  const ended = latest.slice(0, USUAL_SAMPLES).filter(({ state }) => state.result === 'success');
  const durations = ended.map(durationMs).sort((a, b) => a - b);
  return durations[durations.length >> 1] ?? null;
}

/** Returns a function that works like `usualMs`, but reads the attempts of each job only once. */
export const usualDurations = (state: Pick<StateReads, 'lastAttemptsOfJob'>): ((job: JobName) => number | null) =>
  oncePerKey((job: JobName) => usualMs(state.lastAttemptsOfJob(job, USUAL_SAMPLES)));

/** The latest `count` attempts of a job with the most recent one first, its missed runs, and its usual duration. */
export function latestRunsJson(
  state: Pick<StateReads, 'lastAttemptsOfJob' | 'get' | 'scan' | 'recentNotes'>,
  { name: job, notesKept, perNode }: JobRecord,
  count: number,
): Pick<ValueOf<typeof listedJobSchema>, 'runs' | 'missed_runs' | 'usual_ms'> {
  const latest = state.lastAttemptsOfJob(job, Math.max(count, USUAL_SAMPLES)).filter(({ wiped }) => !wiped);
  const runs = latest.slice(0, count).map((record, at) => ({
    id: attemptIdOf(record.stamp, record.node),
    state: stateOf(record),
    started_at: timeOfNs(record.startedAtNs),
    duration_ms: record.state.result === 'running' ? undefined : durationMs(record),
    stop: record.stop ?? undefined,
    awaits_retry:
      (at === 0 &&
        record.state.result === 'failed' &&
        waitingAttemptsOfRun(state, record).some((work) => isNextAttempt(work, record))) ||
      undefined,
  }));
  // Most jobs have never missed or skipped a run. With `per_node`, only the instances count these.
  const mayHaveNotes = notesKept > 0 || perNode === true;
  const notes = mayHaveNotes ? state.recentNotes('missed', { job, start: 0, end: count }).records : [];
  const missed = notes.map((note) => ({
    state: isBlocked(note.reason) ? ('blocked' as const) : ('missed' as const),
    to: timeOf(note.toMs),
    count: note.count,
  }));
  return { runs, missed_runs: missed.length === 0 ? undefined : missed, usual_ms: usualMs(latest) };
}
