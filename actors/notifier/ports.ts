import { senders } from '../../src/notifications/senders.ts';
import { systemTimers } from '../../src/platform/timers.ts';
import { cronExtensions } from '../../src/schedule/cron-extensions.ts';
import { IntlZones } from '../../src/schedule/time-zones.ts';
import { ZonesWithDefault } from '../../src/schedule/zone-table.ts';
import { type SecretKeySource, SecretKeys } from '../../src/security/secret-keys.ts';
import { ScheduleRules } from '../../src/state/jobs/definition/schedule-rules.ts';
import { lmdbStores } from '../../src/store/lmdb-store.ts';
import type { NotifierConfig, NotifierPorts } from './actor.ts';

export { definition } from './actor.ts';

export interface NotifierPortsConfig extends NotifierConfig {
  readonly dataDirectory: string;
  /** The time zone of jobs that don't specify one. */
  readonly localZone: string;
  readonly secretKeys: SecretKeySource | null;
}

export const openPorts = ({ dataDirectory, localZone, secretKeys }: NotifierPortsConfig): NotifierPorts => ({
  store: lmdbStores(dataDirectory),
  senders,
  secretKeys: new SecretKeys(secretKeys),
  timers: systemTimers,
  rules: (calendars, readDefaultZone) => {
    const zones = new ZonesWithDefault(new IntlZones(localZone), readDefaultZone);
    return new ScheduleRules(zones, cronExtensions, calendars);
  },
});
