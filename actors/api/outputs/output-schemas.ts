import {
  bytesAsText,
  count,
  flag,
  integer,
  listOf,
  nullable,
  objectOf,
  optional,
  text,
  time,
} from '../../../src/encoding/json-schema.ts';
import { endStates } from '../../../src/state/runs/results/run-results.ts';
import { limits as deletedLimits } from './deleted-outputs.ts';

export const droppedBytes = {
  ...count,
  description:
    'Number of bytes at the beginning of the output that were not stored, because the output was too long. Omitted if it is 0.',
};

/** Says where a longer part of an output is than Carillon stores. */
export const longerOutput = {
  ...text,
  description:
    'Where a longer part of the output is. Omitted if the output is complete, or if no processor has received more of it.',
};

const limits = {
  /** Maximum length of the text that a client can search for in an output. */
  searchedCharacters: 500,
} as const;

export const linesSchema = objectOf({
  first_line: { ...count, description: 'Number of the first stored line.' },
  last_line: {
    ...count,
    description: 'Number of the last line so far. Less than `first_line` if there are no lines.',
  },
  dropped_lines: {
    ...nullable(integer()),
    description:
      'Number of lines at the beginning that were not stored, because the output was too long. Null if this number is not known. In that case, line 1 is the first stored line.',
  },
  written_bytes: { ...count, description: 'Length of the output, including the part that was not stored.' },
  stored_bytes: count,
  longer_output: optional(longerOutput),
  lines: listOf(
    objectOf({
      line: { ...count, description: 'Number of the line, starting at 1.' },
      text: { ...bytesAsText, description: 'The line with its escape sequences, and without the line break.' },
      at: { ...nullable(time), description: 'When the line was written, if known.' },
      omitted_bytes: optional({
        ...count,
        description: 'Number of bytes that are omitted at the end of a very long line.',
      }),
      is_error: optional({ ...flag, description: 'Set if the line reports an error.' }),
    }),
  ),
});

export const matchesSchema = objectOf({
  total: { ...count, description: 'Number of matches in the whole output.' },
  match: nullable(
    objectOf({
      line: count,
      place: { ...count, description: 'Position among the matches in this line, starting at 0.' },
      index: { ...count, description: 'Position among all matches, starting at 1.' },
    }),
  ),
  marks: { ...listOf(count), description: 'Positions of the matches in the output, in percent of its lines.' },
});

export const foundOutputs = objectOf({
  matches: listOf(
    objectOf({
      job: text,
      owner: text,
      execution: text,
      started_at: time,
      state: { type: 'string', enum: endStates },
      lines: { ...count, description: 'Number of lines that contain the text.' },
      line: { ...count, description: 'Number of the first line that contains the text.' },
      text: { ...text, description: 'The first line that contains the text, shortened if it is long.' },
    }),
  ),
  searched: { ...count, description: 'Number of outputs that were searched.' },
  incomplete_jobs: {
    ...listOf(text),
    description: `Jobs whose \`retention\` has deleted outputs of this period. At most ${deletedLimits.incompleteJobs} are listed.`,
  },
  reached: {
    ...nullable(time),
    description:
      'If the search ended early: the value of `before` with which to continue it. Null if all outputs were searched.',
  },
});

/** Parameters that both searches have in common. */
export const searchedText = {
  text: {
    ...text,
    maxLength: limits.searchedCharacters,
    description: 'The text to find. Colours and other escape sequences are ignored.',
  },
  match_case: { ...flag, description: 'Distinguish upper and lower case.' },
};
