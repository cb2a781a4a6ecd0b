import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Server, VoterId } from '../../../src/common/servers.ts';
import { lmdbStores } from '../../../src/store/lmdb-store.ts';
import { decodeIdentity, logKeys, membersOf, writeMembers } from '../records.ts';

/** The same path as in Dkron. */
const peersFile = (dataDirectory: string): string => join(dataDirectory, 'raft', 'peers.json');

/** Thrown if the file can't be applied. The message contains the reason. */
export class PeersRefused extends Error {
  override readonly name = 'PeersRefused';
}

/**
 * Sets the members of the cluster to those in the file, and deletes the file. Must be called before the server starts.
 * Addresses in the file are ignored, because membership finds them. Returns the names of the voters.
 */
export async function applyPeersFile(dataDirectory: string): Promise<readonly string[]> {
  const path = peersFile(dataDirectory);
  const wanted = parsePeers(readFileSync(path, 'utf8'), path);
  const log = lmdbStores(dataDirectory).open('log', 'write');
  try {
    const identity = log.get(logKeys.identity);
    if (identity === undefined)
      throw new PeersRefused(`${path}: this server does not belong to a cluster yet: delete the file`);
    const { storeId } = decodeIdentity(identity);
    const servers = serversNamed(wanted, membersOf(log), path, storeId);
    if (!servers.some(({ id }) => id === storeId)) throw new PeersRefused(`${path} does not contain this server`);
    await writeMembers(log, servers);
    rmSync(path);
    return servers.filter(({ votes }) => votes).map(({ name, id }) => name || id);
  } finally {
    await new Promise<void>((resolve) => log.close(resolve));
  }
}

interface Peer {
  readonly id: string;
  readonly votes: boolean;
}

const shape = 'a list such as [{"id": "node1"}, {"id": "node2", "non_voter": true}]';

function parsePeers(text: string, path: string): readonly Peer[] {
  const refused = new PeersRefused(`${path} must contain ${shape}`);
  let peers: unknown;
  try {
    peers = JSON.parse(text);
  } catch {
    throw refused;
  }
  if (!Array.isArray(peers)) throw refused;
  const parsed = peers.map((peer: unknown): Peer => {
    if (typeof peer !== 'object' || peer === null || !('id' in peer) || typeof peer.id !== 'string') throw refused;
    return { id: peer.id, votes: !('non_voter' in peer && peer.non_voter === true) };
  });
  if (new Set(parsed.map(({ id }) => id)).size < parsed.length)
    throw new PeersRefused(`${path} contains a server twice`);
  if (!parsed.some(({ votes }) => votes)) throw new PeersRefused(`${path} contains no voting server`);
  return parsed;
}

/**
 * Finds the servers by the name of the node, as in Dkron, or by the id that `carillon nodes raft list-peers` shows. `own` is
 * the id of this server.
 */
function serversNamed(peers: readonly Peer[], known: readonly Server[], path: string, own: VoterId): readonly Server[] {
  return peers.map(({ id, votes }) => {
    const called = known.filter((server) => server.name === id || server.id === id);
    // A server that has lost its disk is listed twice until its old entry is removed. The later entry is used.
    const found = called.find((server) => server.id === own) ?? called.at(-1);
    if (found !== undefined) return { ...found, votes };
    const names = known.map((server) => server.name || server.id).join(', ');
    throw new PeersRefused(`${path}: "${id}" is not a server of this cluster; its servers are: ${names}`);
  });
}
