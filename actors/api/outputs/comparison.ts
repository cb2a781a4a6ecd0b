import type { AttemptId } from '../../../src/common/units.ts';
import {
  count,
  flag,
  listOf,
  named,
  nullable,
  objectOf,
  optional,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { changedSettings, changesOf, type ShownChange, settingsJson } from '../jobs/job-changes.ts';
import { recentAttempts } from '../runs/attempt-json.ts';
import { recentAttempt } from '../runs/attempt-schemas.ts';
import { startOf } from '../runs/attempt-texts.ts';
import { findAttemptById } from '../runs/attempts.ts';
import { timeOf } from '../server/answers.ts';
import { refuse } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';

const outputLine = objectOf({ line: count, text });

const comparisonSchema = named(
  'Comparison',
  objectOf({
    good: recentAttempt,
    run: recentAttempt,
    settings: changedSettings,
    changed_by: {
      ...listOf(objectOf({ id: text, who: text, at: time })),
      description: 'Changes of the job between the two attempts.',
    },
    output: listOf(
      objectOf({
        good: optional(nullable(outputLine)),
        run: optional(nullable(outputLine)),
        differs: flag,
        hidden: optional({ ...listOf(count), description: 'Number of lines omitted from each output.' }),
      }),
    ),
  }),
);

type Comparison = ValueOf<typeof comparisonSchema>;

const compareAttempts = route('GET /v1/jobs/:job/executions/:execution/comparison', {
  id: 'compareExecution',
  tag: 'executions',
  summary: 'Compare an attempt with the last successful one before it.',
  access: 'viewer of the job',
  query: {
    with: {
      ...text,
      description: 'Id of the attempt to compare with. Default: the last successful one before this attempt.',
    },
    times: { ...flag, description: 'Also report lines of the output that only differ in times or durations.' },
  },
  answers: { 200: ['Both attempts and their differences.', comparisonSchema] },
  errors: ['job_not_found', 'execution_not_found'],
  handle({ path, query }, services: Pick<Services, 'cluster' | 'state' | 'rules' | 'secrets' | 'nowMs'>) {
    const { state, secrets } = services;
    const run = findAttemptById(services, path);
    const good =
      query.with === undefined
        ? (lastGood(state, run) ?? refuse('execution_not_found', 'No earlier successful run is stored.'))
        : (state.attempt(run.job, query.with as AttemptId) ?? refuse('execution_not_found'));
    const changes = changesOf(state, run.job) ?? [];
    const [before, after] = [good, run].map((one) => versionAt(changes, one));
    const settings = before == null || after == null ? [] : settingsJson(before, after, (job) => secrets.hide(job));
    const shown = recentAttempts(services);
    const output = shownLines(linesOf(state, good), linesOf(state, run), query.times === true);
    return { good: shown(good), run: shown(run), settings, changed_by: between(changes, good, run), output };
  },
});

const lastGood = (state: StateReads, run: AttemptRecord): AttemptRecord | undefined =>
  state.attemptsOfJob(run.job).findLast(({ state, stamp }) => state.result === 'success' && stamp < run.stamp);

/** The settings of the job when the attempt started. */
const versionAt = (changes: readonly ShownChange[], run: AttemptRecord): ShownChange['after'] | undefined =>
  changes.find(({ by }) => by === null || by.atMs <= startOf(run))?.after;

function between(changes: readonly ShownChange[], a: AttemptRecord, b: AttemptRecord): Comparison['changed_by'] {
  const [from = 0, to = 0] = [startOf(a), startOf(b)].sort((one, two) => one - two);
  return changes.flatMap(({ id, by, type }) =>
    type === 'changed' && by !== null && by.atMs > from && by.atMs <= to
      ? { id: String(id), who: by.who, at: timeOf(by.atMs) }
      : [],
  );
}

/**
 * Number of lines to compare, from the end of each output. The last lines usually show what went wrong, and comparing
 * more would delay other requests.
 */
const comparedLines = 10_000;

interface Lines {
  readonly texts: readonly string[];
  /** Number of earlier lines that are not compared. */
  readonly before: number;
}

/** The output of the job itself, without the first line, in which Carillon gives the reason for a failure. */
function linesOf(state: StateReads, attempt: AttemptRecord): Lines {
  const lines = new TextDecoder().decode(state.output(attempt)).replace(/\n$/, '').split('\n');
  const own = attempt.state.result === 'success' || attempt.droppedBytes > 0 ? lines : lines.slice(1);
  const texts = own.slice(-comparedLines);
  return { texts, before: own.length - texts.length };
}

/** Matches times, dates and durations. They differ in every run, so they are ignored. */
const times = /\d{4}-\d\d-\d\d|\d{1,2}:\d\d(?::\d\d)?(?:[.,]\d+)?|\b\d+(?:\.\d+)? ?(?:ms|s|min|h)\b/g;

function shownLines(good: Lines, run: Lines, withTimes: boolean): Comparison['output'] {
  const compared = ({ texts }: Lines): readonly string[] =>
    withTimes ? texts : texts.map((line) => line.replace(times, '0'));
  const line = ({ texts, before }: Lines, at: number | null) =>
    at === null ? null : { line: before + at + 1, text: texts[at] ?? '' };
  return foldEqualLines(pairLines(compared(good), compared(run))).map((pair) =>
    'hidden' in pair ? pair : { good: line(good, pair.left), run: line(run, pair.right), differs: pair.differs },
  );
}

/** The positions of two corresponding lines, counted from 0. One of them is null if that output has no such line. */
interface LinePair {
  readonly left: number | null;
  readonly right: number | null;
  readonly differs: boolean;
}

/**
 * Number of lines to search ahead for a corresponding line. If more lines than this were added or removed at one place,
 * the lines after it are compared by position.
 */
const lookAhead = 32;

/**
 * Finds corresponding lines in two outputs. Only searches a few lines ahead, so that even long outputs take just a few
 * milliseconds. If the outputs differ more than that, comparing them line by line isn't useful anyway.
 */
export function pairLines(left: readonly string[], right: readonly string[]): readonly LinePair[] {
  const pairs: LinePair[] = [];
  let [i, j] = [0, 0];
  const take = (fromLeft: number, fromRight: number, differs: boolean): void => {
    for (let at = 0; at < Math.max(fromLeft, fromRight); at += 1) {
      pairs.push({ left: at < fromLeft ? i + at : null, right: at < fromRight ? j + at : null, differs });
    }
    i += fromLeft;
    j += fromRight;
  };
  while (i < left.length && j < right.length) {
    if (left[i] === right[j]) {
      take(1, 1, false);
      continue;
    }
    const [skippedLeft, skippedRight] = nextEqual(left, right, i, j) ?? [1, 1];
    take(skippedLeft, skippedRight, true);
  }
  take(left.length - i, right.length - j, true);
  return pairs;
}

function nextEqual(left: readonly string[], right: readonly string[], i: number, j: number): [number, number] | null {
  for (let distance = 1; distance <= lookAhead; distance += 1) {
    for (let skipped = 0; skipped <= distance; skipped += 1) {
      const [a, b] = [i + skipped, j + distance - skipped];
      // Empty lines are so common that they don't help to find the corresponding place.
      if (a < left.length && b < right.length && left[a] !== '' && left[a] === right[b])
        return [skipped, distance - skipped];
    }
  }
  return null;
}

/** Either a pair of lines to show, or the number of lines of each output that were left out. */
type ShownPair = LinePair | { readonly hidden: readonly [left: number, right: number]; readonly differs: boolean };

const context = 2;
const longestChange = 40;
const endOfChange = 3;

/** Leaves out equal lines that are not near a difference, and the middle of long differences. */
export function foldEqualLines(pairs: readonly LinePair[]): readonly ShownPair[] {
  const shown: ShownPair[] = [];
  for (let from = 0; from < pairs.length; ) {
    const differs = pairs[from]?.differs === true;
    let to = from;
    while (to < pairs.length && pairs[to]?.differs === differs) to += 1;
    const before = differs ? longestChange : from === 0 ? 0 : context;
    const after = differs ? endOfChange : to === pairs.length ? 0 : context;
    const middle = pairs.slice(from + before, Math.max(from + before, to - after));
    if (middle.length <= 1) shown.push(...pairs.slice(from, to));
    else {
      const count = (side: 'left' | 'right'): number => middle.filter((pair) => pair[side] !== null).length;
      shown.push(...pairs.slice(from, from + before));
      shown.push({ hidden: [count('left'), count('right')], differs }, ...pairs.slice(to - after, to));
    }
    from = to;
  }
  return shown;
}

export const comparisonRoutes = [compareAttempts];
