import type { RecentExecution } from '../../../dist/api-types.d.ts';
import { timeOfDay } from './time-of-day.ts';

/** Says where an attempt ran. Those of a heartbeat have no node. */
export const placeWords = (node: string): string => (node === '' ? 'outside of Carillon' : `on ${node}`);

/** Says until when an attempt that runs elsewhere has to report its result. Null for other attempts. */
export const awaitedWords = ({ awaits_until: until }: Pick<RecentExecution, 'awaits_until'>): string | null =>
  until === undefined ? null : `result expected by ${timeOfDay(until)}`;
