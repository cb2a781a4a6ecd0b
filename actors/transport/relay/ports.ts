import { lmdbStores } from '../../../src/store/lmdb-store.ts';
import type { RelayConfig, RelayPorts } from './actor.ts';

export { definition } from './actor.ts';

export interface RelayPortsConfig extends RelayConfig {
  readonly dataDirectory: string;
}

export const openPorts = ({ dataDirectory }: RelayPortsConfig): RelayPorts => ({ store: lmdbStores(dataDirectory) });
