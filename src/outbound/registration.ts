import { isJsonObject, numberOf, parseOrNull, textOf } from '../encoding/json-object.ts';

/** File in the data directory of an outbound agent. It contains the private key. */
export const REGISTRATION_FILE = 'registration.json';

/** What an outbound agent needs to connect again without a token. */
export interface Registration {
  readonly name: string;
  /** The fingerprint of the cluster's identity. */
  readonly cluster: string;
  readonly certificate: string;
  readonly key: string;
  /** The hash of the last token with which the agent was welcomed. Empty if no server has accepted it yet. */
  readonly usedToken: string;
  /** From the last welcome. */
  readonly serial: number;
  /** The last process that was welcomed, and those that have started since. */
  readonly instances: readonly string[];
}

/** Returns null if the text is not a registration. */
export function parseRegistration(text: string): Registration | null {
  const given = parseOrNull(text);
  if (!isJsonObject(given) || !Array.isArray(given.instances)) return null;
  const [name, cluster] = [textOf(given, 'name'), textOf(given, 'cluster')];
  const [certificate, key] = [textOf(given, 'certificate'), textOf(given, 'key')];
  if ([name, cluster, certificate, key].includes('')) return null;
  const [usedToken, serial] = [textOf(given, 'usedToken'), numberOf(given, 'serial')];
  return { name, cluster, certificate, key, usedToken, serial, instances: given.instances.map(String) };
}
