import { hasRunAsAgent } from '../../../src/store/data-directory.ts';
import { lmdbStores } from '../../../src/store/lmdb-store.ts';
import type { Store } from '../../../src/store/port.ts';
import { hasStore } from '../../../src/store/store-check.ts';
import { readFollowedLeader } from '../../executor/client.ts';
import { decodeIdentity, LogDamaged, logKeys } from '../records.ts';

/** The clusters that the data directory of an agent belongs to. */
interface ClustersOfAgent {
  /** The cluster in the log from when the node was a server. Null if it had none. */
  readonly own: string | null;
  /** The cluster whose jobs the node ran last. Null if it ran none. */
  readonly followed: string | null;
}

/**
 * Returns why an agent can't become a server with its data directory, and what to do about it. Null if it can.
 *
 * If another cluster has adopted the agent, its log still contains its former cluster. As a server, it would return to
 * that cluster with its old jobs, but its executor would only run jobs of the cluster that has adopted it.
 */
export function adoptionProblem(
  { own, followed }: ClustersOfAgent,
  createsCluster: boolean,
  directory: string,
): string | null {
  if (followed === null || own === followed || (own === null && !createsCluster)) return null;
  const leave = `move work/ and members from ${directory} to another folder, and start it without --retry-join`;
  return own === null
    ? `this node was an agent of another cluster, and would now create an empty one, whose jobs it doesn't run. To make it a server of the other cluster, start it with --retry-join ADDRESS. To create a new cluster, ${leave}`
    : `this node belongs to the cluster that adopted it, but ${directory} still contains the log of its former cluster. To make it a server of the cluster that adopted it, run \`carillon recover --rejoin --data-dir ${directory}\`, which sets the old jobs aside, and start it with --retry-join ADDRESS. To return to its former cluster instead, ${leave}`;
}

/** Like `adoptionProblem`, for the directory of a stopped node. `log` is its open log, or null if it has none. */
export async function findAdoptionProblem(
  directory: string,
  log: Store | null,
  createsCluster: boolean,
): Promise<string | null> {
  if (!hasRunAsAgent(directory)) return null;
  const followed = (await readFollowedLeader(directory))?.clusterId ?? null;
  return adoptionProblem({ own: log === null ? null : ownClusterOf(log), followed }, createsCluster, directory);
}

/** Like `findAdoptionProblem`, but opens the log itself. */
export async function findAdoptionProblemAtStart(directory: string, createsCluster: boolean): Promise<string | null> {
  const log = hasStore(directory, 'log') ? lmdbStores(directory).open('log', 'read') : null;
  try {
    return await findAdoptionProblem(directory, log, createsCluster);
  } catch (error) {
    // If the log is damaged, the log actor reports this when the node starts.
    if (error instanceof LogDamaged) return null;
    throw error;
  } finally {
    log?.close();
  }
}

function ownClusterOf(log: Store): string | null {
  const identity = log.get(logKeys.identity);
  return identity === undefined ? null : (decodeIdentity(identity).cluster?.clusterId ?? null);
}
