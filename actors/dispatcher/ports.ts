import { cronExtensions } from '../../src/schedule/cron-extensions.ts';
import { IntlZones } from '../../src/schedule/time-zones.ts';
import { ZonesWithDefault } from '../../src/schedule/zone-table.ts';
import { type SecretKeySource, SecretKeys } from '../../src/security/secret-keys.ts';
import { ScheduleRules } from '../../src/state/jobs/definition/schedule-rules.ts';
import { lmdbStores } from '../../src/store/lmdb-store.ts';
import type { DispatcherConfig, DispatcherPorts } from './actor.ts';

export { definition } from './actor.ts';

export interface DispatcherPortsConfig extends DispatcherConfig {
  readonly dataDirectory: string;
  /** The time zone of jobs that don't specify one. */
  readonly localZone: string;
  readonly secretKeys: SecretKeySource | null;
}

export const openPorts = (config: DispatcherPortsConfig): DispatcherPorts => ({
  rules: (calendars, readDefaultZone) =>
    new ScheduleRules(
      new ZonesWithDefault(new IntlZones(config.localZone), readDefaultZone),
      cronExtensions,
      calendars,
    ),
  store: lmdbStores(config.dataDirectory),
  secretKeys: new SecretKeys(config.secretKeys),
});
