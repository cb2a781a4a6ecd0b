import { count, listOf, record, text } from '../../encoding/shapes.ts';
import { derivedData, field, fields, inBackups, notInBackups, single, table, textList } from '../machine/table-row.ts';
import { acknowledgement, affectedJob, planFailures, problem, toldJob, toldRecipient } from './records.ts';

const foundAgain = notInBackups('a restore opens problems from the restored runs, and keeps their acknowledgements');

export const problemTables = {
  /** Keys: the ID. */
  problems: table(110, fields(problem), foundAgain),
  /** Keys: the problem and the job. */
  affectedJobs: table(111, fields(affectedJob), foundAgain),
  /** Keys: the problem and the recipient. */
  toldRecipients: table(112, fields(toldRecipient), foundAgain),
  /** Keys: the permanent ID of the job, and the recipient. */
  toldJobs: table(117, fields(toldJob), foundAgain),
  /** Keys: the job. */
  planFailures: table(210, fields(planFailures), foundAgain),
  /** The IDs of problems. Keys: see `problemKeys`. */
  problemIndex: table(113, field(text()), derivedData),
  /** The IDs of the problems that still affect a job. Keys: the job. */
  jobProblems: table(114, textList, derivedData),
} as const;

export const problemSingles = {
  /** Acknowledgements from a backup or an earlier release, which a problem takes over when it is opened again. */
  acknowledged: single(field(listOf(acknowledgement)), inBackups),
  /** See `withSharedKey`. The latest comes last. */
  namedErrors: single(field(listOf(record({ namelessKey: text(), key: text() }))), foundAgain),
  /** Number of resolved problems, and of their jobs. */
  resolvedProblems: single(fields(record({ problems: count(), jobs: count() })), derivedData),
} as const;
