import { cronExtensions } from '../../src/schedule/cron-extensions.ts';
import { ServerRules } from '../../src/schedule/host-zones.ts';
import { IntlZones } from '../../src/schedule/time-zones.ts';
import { lmdbStores } from '../../src/store/lmdb-store.ts';
import { readShutdownWait } from '../../src/store/shutdown-wait.ts';
import type { SchedulerConfig, SchedulerPorts } from './actor.ts';

export { definition } from './actor.ts';

export interface SchedulerPortsConfig extends SchedulerConfig {
  readonly dataDirectory: string;
  /** The time zone of this server. */
  readonly localZone: string;
}

export const openPorts = (config: SchedulerPortsConfig): SchedulerPorts => ({
  store: lmdbStores(config.dataDirectory),
  zones: new IntlZones(config.localZone),
  localZone: config.localZone,
  hostRules: new ServerRules(),
  extensions: cronExtensions,
  shutdownWait: readShutdownWait(config.dataDirectory),
});
