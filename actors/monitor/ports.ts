import type { PortsContext } from '../../src/runtime/threads/module.ts';
import { lmdbStores } from '../../src/store/lmdb-store.ts';
import { localRules } from '../local-rules.ts';
import type { MonitorPorts } from './actor.ts';

export { definition } from './actor.ts';

export interface MonitorPortsConfig {
  readonly dataDirectory: string;
  /** The time zone of this server. */
  readonly localZone: string;
}

export const openPorts = (config: MonitorPortsConfig, world: PortsContext): MonitorPorts => ({
  store: lmdbStores(config.dataDirectory),
  metrics: world.metrics,
  rules: localRules(config.localZone),
});
