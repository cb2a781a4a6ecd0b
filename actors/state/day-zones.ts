import { IntlZones } from '../../src/schedule/time-zones.ts';

/** The time zones for the lines of days. The state names the default one, so that of this machine doesn't matter. */
export const dayZones = new IntlZones('UTC');
