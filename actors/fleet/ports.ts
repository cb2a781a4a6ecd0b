import { lmdbStores } from '../../src/store/lmdb-store.ts';
import { localRules } from '../local-rules.ts';
import type { FleetConfig, FleetPorts } from './actor.ts';

export { definition } from './actor.ts';

export interface FleetPortsConfig extends FleetConfig {
  readonly dataDirectory: string;
  /** The time zone of this server. */
  readonly localZone: string;
}

export const openPorts = (config: FleetPortsConfig): FleetPorts => ({
  store: lmdbStores(config.dataDirectory),
  rules: localRules(config.localZone),
});
