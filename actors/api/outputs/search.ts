import type { TimeSliced } from '../../../src/common/time-slices.ts';
import { attemptIdOf, type JobName, type Stamp, stamp } from '../../../src/common/units.ts';
import { jobLimits } from '../../../src/state/jobs/limits.ts';
import type { RunEntry } from '../../../src/state/machine/reads.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { type LinePattern, OutputLines } from '../../../src/state/outputs/output-lines.ts';
import { type AttemptRecord, type RunRef, startedRuns } from '../../../src/state/runs/records.ts';
import { storedEnd } from './open-outputs.ts';

export const limits = {
  /** Maximum length of the excerpt that a search returns for a matching line. */
  excerptCharacters: 300,
} as const;

export interface OutputQuery {
  readonly pattern: LinePattern;
  /** Only attempts that were launched from `since` (inclusive) to `before` (exclusive) are searched. */
  readonly since: Stamp;
  readonly before: Stamp;
  /** Only attempts of these jobs are searched. Null for all jobs. */
  readonly jobs: readonly JobName[] | null;
  /** If set, only attempts on this node are searched. */
  readonly node?: string | undefined;
  /** The search ends after this number of matching outputs, but never between two attempts of the same launch. */
  readonly most: number;
  /** Whether the search has taken too long. The time is measured from the first output that was searched. */
  readonly isOver: () => boolean;
  /** Whether the client has disconnected, so that the search can end early. */
  readonly isCancelled: () => boolean;
}

/** An output that contains the text. */
interface FoundOutput {
  readonly execution: AttemptRecord;
  /** Number of lines that match. */
  readonly lines: number;
  /** The number and the text of the first matching line. */
  readonly line: number;
  readonly text: string;
}

export interface FoundOutputs {
  /** The matching outputs, latest first. */
  readonly found: readonly FoundOutput[];
  /** Number of outputs that were searched. */
  readonly searched: number;
  /**
   * The launch at which the search ended, so that it can be continued from there. Null if there is nothing left to
   * search.
   */
  readonly reached: Stamp | null;
}

/**
 * Maximum number of attempts to read, and of output bytes to search, in one slice. The slice then takes a few
 * milliseconds.
 */
const ATTEMPTS_PER_SLICE = 50;
const BYTES_PER_SLICE = 64 << 10;

/** Number of entries to read at a time from the timeline. */
const ENTRIES_PER_PART = 1_000;

/**
 * If more jobs than this are searched, their attempts are found in the timeline. For a few jobs, most
 * entries of this index belong to others, so the attempts of each job are read.
 */
const FEW_JOBS = 1_000;

/** Some of the attempts to search, those of the latest launch first. */
interface Part {
  readonly runs: readonly RunRef[];
  /** The earliest launch that was considered for this part. Null if there are no further parts. */
  readonly end: Stamp | null;
}

/** Yields the attempts in parts. Before the first part, it yields null to end a slice. */
function* partsOf(state: StateReads, { since, before, jobs }: OutputQuery): Generator<Part | null, void> {
  if (jobs !== null && jobs.length <= FEW_JOBS) {
    const runs: RunRef[] = [];
    for (const job of jobs) {
      for (const key of state.lastKeys('runs', startedRuns(job), jobLimits.maxRetentionCount)) {
        const runStamp = stamp(BigInt(key.slice(startedRuns(job).length)));
        if (runStamp >= since && runStamp < before) runs.push({ job, runStamp });
      }
      yield null;
    }
    yield { runs: runs.sort((a, b) => (a.runStamp > b.runStamp ? -1 : 1)), end: null };
    return;
  }
  const wanted = jobs === null ? null : new Set(jobs);
  for (let last: RunEntry | undefined; ; ) {
    const query = { from: since, to: before, before: last, limit: ENTRIES_PER_PART };
    const entries = state.latestEntries('all', query);
    last = entries.at(-1);
    const own = wanted === null ? entries : entries.filter(({ job }) => wanted.has(job));
    const end = entries.length < ENTRIES_PER_PART || last === undefined ? null : last.runStamp;
    yield { runs: own, end };
    if (end === null) return;
  }
}

function* attemptsIn(state: StateReads, runs: readonly RunRef[]): Generator<AttemptRecord, void> {
  for (const run of runs) yield* state.run(run)?.allAttempts.toReversed() ?? [];
}

/** Searches the outputs of many attempts. */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
export function* searchOutputs(state: StateReads, query: OutputQuery): TimeSliced<FoundOutputs> {
  const { pattern, most, isOver, isCancelled } = query;
  const found: FoundOutput[] = [];
  let searched = 0;
  let reached: Stamp | null = null;
  let [attempts, bytes] = [0, 0];
  for (const part of partsOf(state, query)) {
    if (isCancelled()) break;
    for (const attempt of attemptsIn(state, part?.runs ?? [])) {
      if (isCancelled()) return { found, searched, reached };
      // The search can only be continued after the last attempt of a launch.
      if (attempt.runStamp !== reached && reached !== null && (found.length >= most || isOver()))
        return { found, searched, reached };
      reached = attempt.runStamp;
      attempts += 1;
      if (attempts >= ATTEMPTS_PER_SLICE || bytes >= BYTES_PER_SLICE) {
        yield;
        [attempts, bytes] = [0, 0];
      }
      if (attempt.state.result === 'running' || !hasOutput(attempt)) continue;
      if (query.node !== undefined && attempt.node !== query.node) continue;
      searched += 1;
      bytes += attempt.outputBytes;
      const match = yield* searchOutput(state, attempt, pattern);
      if (match !== null) found.push(match);
    }
    // If all further attempts of this part belong to other jobs, the search is continued with the last one of them.
    const end = part?.end ?? null;
    if (end !== null && end !== reached && isOver()) return { found, searched, reached: stamp(end + 1n) };
    yield;
  }
  return { found, searched, reached: null };
}

/** The headers of an HTTP request and its response are shown as part of the output, so they are searched too. */
const hasOutput = ({ outputBytes, measured }: AttemptRecord): boolean =>
  outputBytes > 0 || (measured?.exchange ?? '') !== '';

function* searchOutput(
  state: StateReads,
  execution: AttemptRecord,
  pattern: LinePattern,
): TimeSliced<FoundOutput | null> {
  const output = storedEnd(state, execution.job, attemptIdOf(execution.stamp, execution.node));
  if (output === null) return null;
  const lines = yield* OutputLines.read(output);
  const matching = new Set<number>();
  let first: Pick<FoundOutput, 'line' | 'text'> | null = null;
  yield* lines.search(pattern, ({ number, text }) => {
    first ??= { line: number, text: excerptOf(text(), pattern) };
    matching.add(number);
  });
  return first === null ? null : { execution, lines: matching.size, ...(first as Pick<FoundOutput, 'line' | 'text'>) };
}

/** Number of characters to show before the match in a long line. */
const CONTEXT = 50;

/** Shortens a long line to the part with the match. */
function excerptOf(line: string, pattern: LinePattern): string {
  const most = limits.excerptCharacters;
  if (line.length <= most) return line;
  const at = pattern.next(pattern.fold(line), 0);
  const start = Math.max(0, Math.min(at - CONTEXT, line.length - most));
  const end = start + most;
  return `${start > 0 ? '…' : ''}${line.slice(start, end)}${end < line.length ? '…' : ''}`;
}
