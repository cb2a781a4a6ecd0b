import type { WallMs } from '../../common/units.ts';
import { amount, count, listOf, record, type Static, text } from '../../encoding/shapes.ts';
import type { JobDefinition } from '../jobs/records.ts';

/** What only the leader knows. `laterMs`: by how much midnight in a zone comes after that in the default zone. */
export const zonesAtUpgrade = record({
  nowMs: count<WallMs>(),
  zones: listOf(record({ name: text(), laterMs: amount() })),
});
export type ZonesAtUpgrade = Static<typeof zonesAtUpgrade>;

/** Whether the due times of the job move from the default zone to its own. */
export const movesToOwnZone = ({ schedule, timezone }: Pick<JobDefinition, 'schedule' | 'timezone'>): boolean =>
  timezone !== '' && /(?:^|;)\s*@(?:yearly|annually|monthly|weekly|daily|midnight|hourly)\b/.test(schedule);
