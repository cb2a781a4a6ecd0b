import type { JobRecord } from '../jobs/records.ts';
import type { TableReader } from '../machine/overlay.ts';
import { noPings, type Pings } from './records.ts';

/** Until a job was due, a ping at another time is probably a test. So its offset is no reason for a hint. */
export function shownPings(state: Pick<TableReader, 'get'>, job: JobRecord): Pings {
  const pings = state.get('pings', job.name) ?? noPings;
  return job.highWaterMs > job.effectiveFromMs ? pings : { ...pings, offsetMs: 0 };
}
