import type { JobDefinition } from '../jobs/records.ts';
import { listIn } from './conditions.ts';

/** Servers of release 0.8 would drop `success_codes`, and ignore all deliveries for a job with a list of conditions. */
export function hasInboundKeysOf09({ heartbeat, trigger }: Pick<JobDefinition, 'heartbeat' | 'trigger'>): boolean {
  if (heartbeat?.successCodes != null) return true;
  return Object.values(trigger?.when ?? {}).some((condition) => listIn(condition) !== null);
}
