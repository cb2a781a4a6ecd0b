import { listOf, nullable, text } from '../../encoding/shapes.ts';
import {
  clusterInternals,
  derivedData,
  field,
  fields,
  inBackups,
  keyOnly,
  notInBackups,
  pastActivity,
  single,
  table,
  unfinishedWork,
  unhashed,
} from '../machine/table-row.ts';
import { decodeOutcomes, encodeOutcomes, outcomeCleanup } from './history/outcome-records.ts';
import { decodeJobMinute, decodeMinute, encodeJobMinute, encodeMinute } from './history/stats-records.ts';
import {
  openRun,
  parentCycle,
  plannedRun,
  runKeyEntry,
  runKeyRange,
  runKeyRecord,
  runNote,
  runParent,
} from './records.ts';
import { decodeExecution, decodeWork, encodeExecution, encodeWork } from './run-codec.ts';

export const runTables = {
  executions: table(3, { encode: encodeExecution, decode: decodeExecution }, inBackups),
  launches: table(5, fields(openRun), unfinishedWork),
  work: table(6, { encode: encodeWork, decode: decodeWork }, unfinishedWork),
  notes: table(7, fields(runNote), inBackups),
  minutes: table(10, { encode: encodeMinute, decode: decodeMinute }, pastActivity),
  /** The sums of the minutes that `minutes` no longer has, for each day. Older releases don't store them. */
  days: unhashed(90, { encode: encodeMinute, decode: decodeMinute }, pastActivity),
  jobMinutes: table(11, { encode: encodeJobMinute, decode: decodeJobMinute }, pastActivity),
  /** The parent runs that triggered a run, for its environment variables. Older releases don't store them. */
  launchParents: unhashed(17, field(listOf(runParent)), unfinishedWork),
  /** Runs that were requested with an `Idempotency-Key`. Keys: job and key. */
  runKeys: table(
    44,
    fields(runKeyRecord),
    notInBackups('a key only protects a client that repeats a request to the same cluster'),
  ),
  /** The keys of the runs in `runKeys`, in the order in which they were stored. */
  runKeyOrder: table(
    45,
    fields(runKeyEntry),
    notInBackups('a key only protects a client that repeats a request to the same cluster'),
  ),
  /** Runs that are planned for a later time. Keys: see `plannedRunKey`. */
  plannedRuns: table(52, fields(plannedRun), inBackups),
  /** See `keepLost`. Keys: the ID of the execution. */
  lostExecutions: table(82, { encode: encodeExecution, decode: decodeExecution }, unfinishedWork),
  /** See `ParentCycles`. Keys: the job that runs after several parents. */
  parentCycles: table(57, field(parentCycle), notInBackups('the next runs of the parents record it again')),
  /** See runs-by-time.ts. */
  runsByTime: unhashed(63, keyOnly, derivedData),
  /** See `OutcomeLedger`. Older releases don't store them. */
  outcomes: unhashed(60, { encode: encodeOutcomes, decode: decodeOutcomes }, derivedData),
  outcomeCleanup: unhashed(61, fields(outcomeCleanup), derivedData),
} as const;

export const runSingles = {
  /**
   * The last job for which `recordPastResults` was applied. Null if it was applied for all jobs, and absent if it was
   * applied for none.
   */
  pastResults: single(field(nullable(text())), clusterInternals),
  runKeys: single(fields(runKeyRange), pastActivity),
} as const;
