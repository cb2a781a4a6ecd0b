import type { JobName, WallMs } from '../../common/units.ts';
import { amount, bytes, listOf, text } from '../../encoding/shapes.ts';
import {
  clusterInternals,
  derivedData,
  field,
  fields,
  inBackups,
  single,
  table,
  unfinishedWork,
} from '../machine/table-row.ts';
import { awaited, delivery, deliveryTotals, outage, pings } from './records.ts';

export const inboundTables = {
  /** The secret in the URL of a heartbeat, or of a job that webhooks start. Keys: the job. */
  jobUrls: table(140, field(text()), inBackups),
  /** The job of each secret in `jobUrls`. */
  urlJobs: table(141, field(text<JobName>()), derivedData),
  /** Keys: the job. */
  pings: table(142, fields(pings), unfinishedWork),
  /** Keys: see deadlines.ts. */
  awaited: table(143, fields(awaited), unfinishedWork),
  /** Keys: the permanent ID of the job, and the ID of the delivery. */
  deliveries: table(160, fields(delivery), inBackups),
  /** Lists of the IDs of deliveries. Keys: see deliveries.ts. */
  deliveryIndex: table(161, field(text()), derivedData),
  /** Keys: the permanent ID of the job. */
  deliveryTotals: table(162, fields(deliveryTotals), derivedData),
  deliveryBodies: table(145, field(bytes), inBackups),
} as const;

export const inboundSingles = {
  /** When the cluster last became able to receive pings and results again. */
  outageEndMs: single(field(amount<WallMs>()), clusterInternals),
  /** When the leader last looked at the deadlines. If an outage follows, it has begun soon after this time. */
  awaitedAtMs: single(field(amount<WallMs>()), clusterInternals),
  /** The latest outages, oldest first. */
  outages: single(field(listOf(outage)), clusterInternals),
} as const;
