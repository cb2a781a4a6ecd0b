import type { JobName, WallMs } from '../../common/units.ts';
import { amount, bytes, listOf, text } from '../../encoding/shapes.ts';
import {
  clusterInternals,
  derivedData,
  field,
  fields,
  inBackups,
  pastActivity,
  single,
  table,
  unfinishedWork,
} from '../machine/table-row.ts';
import { awaited, delivery, pings } from './records.ts';

export const inboundTables = {
  /** The secret in the URL of a heartbeat, or of a job that webhooks start. Keys: the job. */
  jobUrls: table(140, field(text()), inBackups),
  /** The job of each secret in `jobUrls`. */
  urlJobs: table(141, field(text<JobName>()), derivedData),
  /** Keys: the job. */
  pings: table(142, fields(pings), unfinishedWork),
  /** Keys: see deadlines.ts. */
  awaited: table(143, fields(awaited), unfinishedWork),
  /** The latest deliveries of a job, oldest first. Keys: the job. */
  deliveries: table(144, field(listOf(delivery)), pastActivity),
  deliveryBodies: table(145, field(bytes), pastActivity),
} as const;

export const inboundSingles = {
  /** When the cluster last became able to receive pings and results again. */
  outageEndMs: single(field(amount<WallMs>()), clusterInternals),
} as const;
