import { type SecretKeySource, SecretKeys } from '../../src/security/secret-keys.ts';
import { lmdbStores } from '../../src/store/lmdb-store.ts';
import { localRules } from '../local-rules.ts';
import type { DispatcherConfig, DispatcherPorts } from './actor.ts';

export { definition } from './actor.ts';

export interface DispatcherPortsConfig extends DispatcherConfig {
  readonly dataDirectory: string;
  /** The time zone of jobs that don't specify one. */
  readonly localZone: string;
  readonly secretKeys: SecretKeySource | null;
}

export const openPorts = (config: DispatcherPortsConfig): DispatcherPorts => ({
  rules: localRules(config.localZone),
  store: lmdbStores(config.dataDirectory),
  secretKeys: new SecretKeys(config.secretKeys),
});
