import type { LogIndex } from '../../common/units.ts';
import { amount, count, flag, text } from '../../encoding/shapes.ts';
import { accessSingles, accessTables } from '../access/tables.ts';
import { calendarTables } from '../calendars/tables.ts';
import { crontabTables } from '../crontabs/tables.ts';
import { inboundSingles, inboundTables } from '../inbound/tables.ts';
import { jobSingles, jobTables } from '../jobs/tables.ts';
import { nodeTables } from '../nodes/tables.ts';
import { notificationSingles, notificationTables } from '../notifications/tables.ts';
import { outputTables } from '../outputs/tables.ts';
import { pauseTables } from '../pauses/tables.ts';
import { poolTables } from '../pools/tables.ts';
import { problemSingles, problemTables } from '../problems/tables.ts';
import { rerunSingles, rerunTables } from '../reruns/tables.ts';
import { runSingles, runTables } from '../runs/tables.ts';
import { secretSingles, secretTables } from '../secrets/tables.ts';
import { settingSingles, settingTables } from '../settings/tables.ts';
import { variableTables } from '../variables/tables.ts';
import { rememberedResult } from './remembered-results.ts';
import { stateMeta } from './state-meta.ts';
import {
  clusterInternals,
  field,
  fields,
  inBackups,
  type RecordCodec,
  rawBytes,
  single,
  type TableRow,
  unhashed,
} from './table-row.ts';

/**
 * The tables of the replicated state. Keys within a table are strings. For records that belong to a job, they start
 * with the job's name and NUL. To add a table, add a row with an unused code to `tables.ts` of its subject, and access
 * it through `Overlay.table` and `StateReader.get`.
 */
export const tables = {
  /**
   * Results of recent commands, to detect repeated ones. Not hashed, because releases may store different numbers of
   * them.
   */
  remembered: unhashed(8, fields(rememberedResult), clusterInternals),
  ...jobTables,
  ...runTables,
  ...rerunTables,
  ...outputTables,
  ...pauseTables,
  ...calendarTables,
  ...poolTables,
  ...nodeTables,
  ...secretTables,
  ...variableTables,
  ...accessTables,
  ...problemTables,
  ...notificationTables,
  ...crontabTables,
  ...settingTables,
  ...inboundTables,
} as const;

export type Table = keyof typeof tables;
export type RecordOf<Name extends Table> = (typeof tables)[Name] extends TableRow<infer Value> ? Value : never;

/** Code of the table with records that exist only once. */
export const SINGLES_CODE = 1;

/** Records that exist only once, by key. */
export const singles = {
  /** Index of the last applied log entry. Not hashed. */
  applied: single(field(amount<LogIndex>()), clusterInternals),
  counters: single(fields(stateMeta), inBackups),
  /** The command level of the rules that are in force. See the command `adoptRules`. */
  ruleLevel: single(field(count()), clusterInternals),
  /** Only during a conversion: the last job that it has completed. */
  convertedJob: single(field(text()), clusterInternals),
  /** The same for the planned runs, which follow the jobs. */
  convertedPlan: single(field(text()), clusterInternals),
  convertedWork: single(field(text()), clusterInternals),
  copiedWork: single(field(text()), clusterInternals),
  /** Only during a conversion: the results with which children wait, until they have become cycles. */
  collectedEnds: single(rawBytes, clusterInternals),
  /** Only during a conversion: whether the state is from a release that didn't store problems. */
  lacksProblems: single(field(flag), clusterInternals),
  ...jobSingles,
  ...runSingles,
  ...rerunSingles,
  ...accessSingles,
  ...secretSingles,
  ...problemSingles,
  ...notificationSingles,
  ...settingSingles,
  ...inboundSingles,
} as const;

export type Single = keyof typeof singles;
export type SingleOf<Name extends Single> = (typeof singles)[Name] extends RecordCodec<infer Value> ? Value : never;

const tableRows: { readonly [Name in Table]: TableRow<RecordOf<Name>> } = tables;
const singleRows: { readonly [Name in Single]: RecordCodec<SingleOf<Name>> } = singles;

/** Returns the definition of a table, for code that handles all tables. */
export const rowOf = <Name extends Table>(name: Name): TableRow<RecordOf<Name>> => tableRows[name];
export const singleRowOf = <Name extends Single>(name: Name): RecordCodec<SingleOf<Name>> => singleRows[name];
