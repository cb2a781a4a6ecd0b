import type { Trigger } from '../jobs/records.ts';

/* The paths in `trigger.when` and `trigger.params`. */

export const HEADER_PREFIX = 'headers.';
export const QUERY_PREFIX = 'query.';

/** Viewers can read parameters and reasons, so paths don't reach the values with which a delivery could be forged. */
export const isCredentialName = (name: string): boolean => /authorization|cookie|token|signature/i.test(name);

/** No signature covers the query, so it is only read if the sender signs nothing else either. */
export const readsQuery = (from: Trigger['from']): boolean => from === 'url' || from === 'token';
