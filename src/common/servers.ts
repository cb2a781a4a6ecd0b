import { assert } from './assert.ts';

export const limits = {
  /** Maximum length of a node name, in bytes. It is part of attempt ids and of storage keys. */
  nodeNameBytes: 128,
} as const;

/** File in the data directory that contains the name with which the node was last started. */
export const NODE_NAME_FILE = 'node-name';

/** Files and folders that only exist if a node has been started with a data directory before. */
export const STARTED_FILES = [NODE_NAME_FILE, 'log', 'work'];

/** File in the data directory with the release that has created it. Releases before 0.14 didn't write it. */
export const FIRST_RELEASE_FILE = 'first-release';

/** File in the data directory with the last known addresses of the other nodes, one per line. */
export const MEMBERS_FILE = 'members';

/** Whether this is a valid node name. Names are part of storage keys and of comma-separated lists. */
export function isNodeName(name: string): boolean {
  const bytes = Buffer.byteLength(name);
  return bytes > 0 && bytes <= limits.nodeNameBytes && !/[\p{Cc}\p{Cs}/\s]/u.test(name);
}

declare const brand: unique symbol;

/**
 * Identifies a server in Raft, even if its node name changes. This ID is generated when the data directory is created.
 */
export type VoterId = string & { readonly [brand]: 'VoterId' };

export const voterId = (value: string): VoterId => value as VoterId;

/** A member of the cluster, as recorded in the log. */
export interface Server {
  readonly id: VoterId;
  /** The node's last known name, for display. Empty if not known yet. */
  readonly name: string;
  /**
   * Whether the server has a vote. If not, it is a learner, which only receives the log (Raft thesis, section 4.2.1).
   */
  readonly votes: boolean;
  /**
   * The newest command level (see `src/state/machine/command-levels.ts`) that this server supports. Undefined if it isn't
   * recorded yet.
   */
  readonly level?: number;
}

const FORMAT = 1;

export const createFoundingServers = (voters: readonly VoterId[]): readonly Server[] =>
  voters.map((id) => ({ id, name: '', votes: true }));

/**
 * Encodes the payload of a configuration entry as a JSON array. Later versions may append elements to the array and to
 * the entry of each server.
 */
export function encodeServers(servers: readonly Server[]): Uint8Array {
  const rows = servers.map(({ id, name, votes, level }) => [id, name, votes, ...(level === undefined ? [] : [level])]);
  return new TextEncoder().encode(JSON.stringify([FORMAT, rows]));
}

export function decodeServers(payload: Uint8Array): readonly Server[] {
  const [format, rows]: readonly unknown[] = JSON.parse(new TextDecoder().decode(payload));
  assert(format === FORMAT && Array.isArray(rows), 'a configuration has an unknown format');
  return rows.map((row: unknown) => {
    const [id, name, votes, level]: readonly unknown[] = Array.isArray(row) ? row : [];
    const isServer = typeof id === 'string' && typeof name === 'string' && typeof votes === 'boolean';
    assert(isServer, 'a configuration contains no servers');
    return { id: voterId(id), name, votes, ...(typeof level === 'number' ? { level } : {}) };
  });
}
