import { senders } from '../../src/notifications/senders.ts';
import { systemTimers } from '../../src/platform/timers.ts';
import { type SecretKeySource, SecretKeys } from '../../src/security/secret-keys.ts';
import { lmdbStores } from '../../src/store/lmdb-store.ts';
import { localRules } from '../local-rules.ts';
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
  rules: localRules(localZone),
});
