import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { innerTls } from '../../../src/outbound/inner-tls.ts';
import { parseRegistration, REGISTRATION_FILE, type Registration } from '../../../src/outbound/registration.ts';
import { flushDirectorySync } from '../../../src/platform/flush-directory.ts';
import { pinnedPairMaker } from '../../../src/security/pinned-pairs.ts';
import type { UplinkConfig, UplinkPorts } from './actor.ts';
import { WebSocketLine } from './dial.ts';

export { definition } from './actor.ts';

export interface UplinkPortsConfig extends UplinkConfig {
  readonly dataDirectory: string;
  /** The fingerprint of the cluster's identity. */
  readonly cluster: string;
}

const pairThread = new URL('../../../src/security/pinned-pair-thread.js', import.meta.url);
const makePair = pinnedPairMaker(pairThread, 'Carillon agent');

export async function openPorts({ dataDirectory, nodeName: name, cluster }: UplinkPortsConfig): Promise<UplinkPorts> {
  const path = join(dataDirectory, REGISTRATION_FILE);
  const stored = read(path);
  // The configuration is refused if a server has accepted the stored key, and it is for another name or cluster.
  const registration =
    stored?.name === name && stored.cluster === cluster
      ? stored
      : { name, cluster, ...(await makePair()), usedToken: '', serial: 0, instances: [] };
  let openTls = innerTls('agent', registration);
  return {
    registration,
    store(changed) {
      writeFileSync(`${path}.part`, `${JSON.stringify(changed, null, 2)}\n`, { mode: 0o600, flush: true });
      renameSync(`${path}.part`, path);
      flushDirectorySync(dataDirectory);
      openTls = innerTls('agent', changed);
    },
    createKey: (done) => void makePair().then(done, done),
    dial: (url, listener) => new WebSocketLine(url, { cluster, openTls, environment: process.env }, listener),
  };
}

function read(path: string): Registration | null {
  try {
    return parseRegistration(readFileSync(path, 'utf8'));
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return null;
    throw error;
  }
}
