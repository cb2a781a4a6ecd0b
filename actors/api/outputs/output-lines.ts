import { runInSlices } from '../../../src/common/time-slices.ts';
import { attemptIdOf, wallMs } from '../../../src/common/units.ts';
import { count, flag, integer, type Schema, text, type ValueOf } from '../../../src/encoding/json-schema.ts';
import { toPlainText } from '../../../src/encoding/plain-text.ts';
import { isFailureLine } from '../../../src/state/outputs/failure-line.ts';
import {
  failurePattern,
  findMatches,
  type OutputLine,
  type OutputLines,
  type Step,
  textPattern,
} from '../../../src/state/outputs/output-lines.ts';
import { describeLongerOutput } from '../../../src/state/outputs/outputs.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { findAttemptById } from '../runs/attempts.ts';
import { timeOf } from '../server/answers.ts';
import { refuse, reject } from '../server/refusals.ts';
import { type Reply, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import { linesSchema, matchesSchema, searchedText } from './output-schemas.ts';

const limits = {
  /** Maximum number of lines in one page of an output. */
  linesPerPage: 1_000,
  /** Maximum size of one page of an output, in bytes. */
  linePageBytes: 512 << 10,
  /** Longer lines are truncated to this size, in bytes. */
  shownLineBytes: 32 << 10,
} as const;

const pageSizes = { bytes: limits.linePageBytes, lineBytes: limits.shownLineBytes };

const getLines = route('GET /v1/jobs/:job/executions/:execution/lines', {
  id: 'getOutputLines',
  tag: 'executions',
  summary:
    'Get numbered lines of an output, by default the last ones. Also works while the attempt is running. For HTTP jobs, the headers of the request and of the response come first.',
  access: 'viewer of the job',
  query: {
    from: { ...count, description: 'Number of the first line to return.' },
    before: { ...count, description: 'Return the lines directly before the line with this number.' },
    limit: { ...integer(1, limits.linesPerPage), default: 200, description: 'Maximum number of lines.' },
  },
  answers: { 200: ['The lines.', linesSchema] },
  errors: ['job_not_found', 'execution_not_found', 'output_not_stored', 'query_invalid'],
  handle({ path, query: { from, before, limit: lines } }, services: Reads) {
    const attempt = findAttemptById(services, path);
    // `known` contains the lines that are already in memory. Its last line may be incomplete, so `known` is only
    // sufficient if the requested lines end before that line.
    const end = from === undefined ? before : from + lines;
    const isEnough = (known: OutputLines): boolean => end !== undefined && end < known.end;
    return readLines(services, attempt, isEnough, (output) => {
      const sizes = { ...pageSizes, lines };
      const page = from === undefined ? output.before(before ?? output.end, sizes) : output.from(from, sizes);
      const { droppedBytes, droppedLines, bytes } = output.output;
      const processors = services.state.job(attempt.job)?.processors ?? null;
      const id = attemptIdOf(attempt.stamp, attempt.node);
      const longer = droppedBytes === 0 ? '' : describeLongerOutput(processors, id);
      return {
        first_line: output.first,
        last_line: output.end - 1,
        dropped_lines: droppedLines,
        written_bytes: droppedBytes + bytes.length,
        stored_bytes: bytes.length,
        longer_output: longer || undefined,
        lines: page.map(lineJson),
      };
    });
  },
});

const lineJson = ({ number, bytes, omittedBytes, atMs }: OutputLine): ValueOf<typeof linesSchema>['lines'][number] => ({
  line: number,
  text: bytes,
  at: atMs === null ? null : timeOf(wallMs(atMs)),
  omitted_bytes: omittedBytes || undefined,
  is_error: isFailureLine(toPlainText(Buffer.from(bytes).toString()).trim()) || undefined,
});

/**
 * A position: a line number such as `1234`, or a match in that line. Matches are counted from 0, so `1234.2` is the third
 * one.
 */
const step = (direction: Step['direction']): Schema<Step> => ({
  ...text,
  read(given) {
    const [, line, place = direction === 'after' ? Number.MAX_SAFE_INTEGER - 1 : 0] =
      /^(\d{1,15})(?:\.(\d{1,9}))?$/.exec(String(given)) ?? [];
    return line === undefined
      ? reject(direction, `${direction} must be a line number, such as 1234, or a match in a line, such as 1234.0`)
      : { from: { line: Number(line), place: Number(place) }, direction };
  },
});

const findInOutput = route('GET /v1/jobs/:job/executions/:execution/matches', {
  id: 'searchOutput',
  tag: 'executions',
  summary: 'Search the whole output of an attempt. Also works while the attempt is running.',
  access: 'viewer of the job',
  query: {
    ...searchedText,
    errors: { ...flag, description: 'Search for lines that report an error, instead of for `text`.' },
    after: {
      ...step('after'),
      description:
        'Return the next match after this line, or after this match in a line: `1234.0` is the first match in line 1234. After the last match, the search continues with the first one.',
    },
    before: { ...step('before'), description: 'Like `after`, but returns the previous match.' },
  },
  answers: { 200: ['The number of matches, and the requested match.', matchesSchema] },
  errors: ['job_not_found', 'execution_not_found', 'output_not_stored', 'query_invalid'],
  handle({ path, query }, services: Reads & Pick<Services, 'after'>) {
    const { text, errors = false, match_case: matchCase = false, after, before } = query;
    if ((text !== undefined) === errors) reject('text', 'either `text` or `errors` is required');
    const pattern = text === undefined ? failurePattern : textPattern(text, matchCase);
    const step = after ?? before ?? null;
    return readLines(
      services,
      findAttemptById(services, path),
      () => step !== null,
      (output) =>
        ({ answer }) =>
          runInSlices(findMatches(output, pattern, step), services.after, answer),
    );
  },
});

export const outputLineRoutes = [getLines, findInOutput];

type Reads = Pick<Services, 'state' | 'openOutputs'>;

/** Reads the lines of an output, and then sends the reply that `make` returns. */
const readLines =
  <Body>(
    { openOutputs }: Reads,
    attempt: AttemptRecord,
    isEnough: (lines: OutputLines) => boolean,
    make: (lines: OutputLines) => Reply<Body>,
  ): Reply<Body> =>
  ({ reply }) =>
    openOutputs.open(attempt, isEnough, (lines) =>
      reply(() =>
        lines === null
          ? refuse(
              'output_not_stored',
              `Node ${attempt.node} has not sent the output of the running attempt yet: try again.`,
            )
          : make(lines),
      ),
    );
