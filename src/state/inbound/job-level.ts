import type { JobDefinition } from '../jobs/records.ts';
import { listIn } from './conditions.ts';

/** Servers of release 0.8 would ignore all deliveries for a job with a list of conditions. */
export function hasInboundKeysOf09({ trigger }: Pick<JobDefinition, 'trigger'>): boolean {
  return Object.values(trigger?.when ?? {}).some((condition) => listIn(condition) !== null);
}
