import { instantOfMs, wallMs } from '../../common/units.ts';
import { formatInstant } from '../../encoding/json-time.ts';
import { HostZones } from '../../schedule/host-zones.ts';
import { shownTime } from './table.ts';

/** Formats a time of the API like `shownTime`, but always in the same time zone. */
export type TimeFormat = (text: string) => string;

const zones = new HostZones('UTC');

/** Uses UTC if this host doesn't know the time zone. */
export function timesIn(timezone: string): TimeFormat {
  const found = zones.find(timezone);
  return (text) => {
    const shown = shownTime(text);
    const atMs = Date.parse(shown);
    // An error in a date must not hide the rest of a table.
    if (!(atMs >= 0)) return shown;
    return formatInstant(instantOfMs(wallMs(atMs)), found.ok ? found.zone.offsetAt(atMs / 1_000) : 0);
  };
}
