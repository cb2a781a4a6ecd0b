import { innerTls, type OpenInnerTls } from '../../src/outbound/inner-tls.ts';
import { type SecretKeySource, SecretKeys } from '../../src/security/secret-keys.ts';
import { identitySecretName } from '../../src/state/nodes/records.ts';
import { lmdbStores } from '../../src/store/lmdb-store.ts';
import type { HubConfig, HubPorts } from './actor.ts';

export { definition } from './actor.ts';

export interface HubPortsConfig extends HubConfig {
  readonly dataDirectory: string;
  readonly secretKeys: SecretKeySource | null;
}

export function openPorts({ dataDirectory, secretKeys }: HubPortsConfig): HubPorts {
  const keys = new SecretKeys(secretKeys);
  const opened = new Map<string, OpenInnerTls>();
  return {
    store: lmdbStores(dataDirectory),
    tlsOf({ fingerprint, certificate, sealed }) {
      if (!opened.has(fingerprint)) {
        keys.look();
        const key = keys.open(identitySecretName(fingerprint), sealed);
        if (key.ok) opened.set(fingerprint, innerTls('server', { certificate, key: key.value }));
      }
      return opened.get(fingerprint) ?? null;
    },
  };
}
