import type { NodeProcess } from '../../../support/processes/node-process.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** Waits until one of the servers reports that it is the leader, and returns this server. */
export function leaderOf(nodes: readonly NodeProcess[], deadlineMs = 120_000): Promise<NodeProcess> {
  const leads = async (node: NodeProcess): Promise<NodeProcess | null> => {
    if (!node.running || node.isAgent) return null;
    const asked = node.request({ method: 'GET', path: '/v1/isleader' }, { timeoutMs: 5_000 });
    return (await asked.catch(() => null))?.status === 200 ? node : null;
  };
  return waitUntil(async () => (await Promise.all(nodes.map(leads))).find((node) => node !== null), {
    what: 'a server is the leader',
    deadlineMs,
  });
}
