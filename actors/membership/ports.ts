import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MEMBERS_FILE } from '../../src/common/servers.ts';
import { formatAddress, parseAddress } from '../../src/config/addresses.ts';
import { type ClusterKey, isClusterKey, Keyring, keyIdText } from '../../src/security/keyring.ts';
import type { MembershipConfig, MembershipPorts } from './actor.ts';
import { swimProfiles } from './core/profile.ts';
import type { Endpoint } from './core/types.ts';
import { gossipNetworks, type KnownMembers } from './network.ts';
import { decodeSavedMembers, encodeSavedMembers } from './packets.ts';

/**
 * File in the data directory that contains the keys set by `carillon keys`. They are valid until the value of
 * `--encrypt` changes.
 */
const KEYS_FILE = 'keys';

/**
 * Loads the keys of a node. The first one is used to encrypt. Keys set by `carillon keys` take precedence until
 * `--encrypt` changes. `given`: the current value of `--encrypt`.
 */
export function loadKeys(directory: string, given: readonly ClusterKey[]): readonly ClusterKey[] {
  try {
    const [givenThen, ...lines] = readFileSync(join(directory, KEYS_FILE), 'utf8').trimEnd().split('\n');
    const keys = lines.map((line): ClusterKey => Buffer.from(line, 'base64'));
    const isKept = givenThen === idsOf(given) && keys.length > 0 && keys.every(isClusterKey);
    return isKept ? keys : given;
  } catch {
    return given;
  }
}

/** Stores the keys of a node. If that fails, throws and leaves the file unchanged. */
export function saveKeys(directory: string, given: readonly ClusterKey[], keys: readonly ClusterKey[]): void {
  const path = join(directory, KEYS_FILE);
  const lines = [idsOf(given), ...keys.map((key) => Buffer.from(key).toString('base64'))];
  // The file is only readable by its owner, because the keys give control over the cluster.
  writeFileSync(`${path}.part`, `${lines.join('\n')}\n`, { mode: 0o600, flush: true });
  renameSync(`${path}.part`, path);
}

const idsOf = (keys: readonly ClusterKey[]): string => keys.map(keyIdText).join(' ');

const MEMBER_LIST_FILE = 'member-list';

function replaceFile(path: string, content: string | Uint8Array): void {
  writeFileSync(`${path}.part`, content, { mode: 0o640 });
  renameSync(`${path}.part`, path);
}

function knownMembersIn(directory: string): KnownMembers {
  const path = join(directory, MEMBERS_FILE);
  const listPath = join(directory, MEMBER_LIST_FILE);
  return {
    read: () => {
      try {
        return readFileSync(path, 'utf8').split('\n').flatMap(endpointOf);
      } catch {
        // A new node has no saved addresses. It joins other nodes with `--join`, or they find it.
        return [];
      }
    },
    write: (members) => {
      const lines = members.map(({ address, port }) => `${formatAddress({ host: address, port })}\n`);
      replaceFile(path, lines.join(''));
    },
    readList: () => {
      try {
        return decodeSavedMembers(readFileSync(listPath));
      } catch {
        // The agents are listed again when they return.
        return null;
      }
    },
    writeList: (list) => replaceFile(listPath, encodeSavedMembers(list)),
  };
}

function endpointOf(line: string): readonly Endpoint[] {
  const result = parseAddress(line, null);
  return line !== '' && result.ok && result.address.host !== ''
    ? [{ address: result.address.host, port: result.address.port }]
    : [];
}

export { definition } from './actor.ts';

export interface MembershipPortsConfig extends MembershipConfig {
  /** The first key is used to encrypt, and all keys to decrypt. If there are no keys, messages are not encrypted. */
  readonly keys: readonly Uint8Array[];
  readonly dataDirectory: string;
}

export function openPorts({ keys, gossip, dataDirectory }: MembershipPortsConfig): MembershipPorts {
  const { streamTimeoutMs } = swimProfiles[gossip?.profile ?? 'lan'];
  const keyring = new Keyring(loadKeys(dataDirectory, keys));
  return {
    networks: gossipNetworks({ keyring, streamTimeoutMs }),
    keys: { keyring, save: (changed) => saveKeys(dataDirectory, keys, changed) },
    known: knownMembersIn(dataDirectory),
  };
}
