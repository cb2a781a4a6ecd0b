import { request } from '../../api/client.ts';
import { useMay } from '../../api/offers.ts';
import { useRefusingNodes } from '../../api/targets.ts';
import { Notice } from '../../components/notice.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import type { FormerCluster } from './restore.ts';

/** Running hosts find the new servers within this time. */
const waitMs = 60_000;
const pauseMs = 1_000;
const namedHosts = 10;

const namesOf = (hosts: readonly string[]): string =>
  `${hosts.slice(0, namedHosts).join(', ')}${hosts.length > namedHosts ? ` and ${hosts.length - namedHosts} more` : ''}`;

/** Moves the hosts of a former cluster to this one, and waits for those that aren't connected yet. */
export async function takeOver({ id, agents }: FormerCluster): Promise<void> {
  const missing = new Set(agents);
  for (const untilMs = Date.now() + waitMs; ; await new Promise((resolve) => setTimeout(resolve, pauseMs))) {
    const { body } = await request('POST /v1/clusters/{cluster}/take-over', { path: { cluster: id } });
    for (const host of [...body.taken, ...(body.working ?? [])]) missing.delete(host);
    if (missing.size === 0) return;
    const hosts = namesOf([...missing]);
    if (body.refused.some(({ reason }) => reason === 'has_leader'))
      throw new Error(`Not taken over: ${hosts}. The former cluster still has a leader: stop its servers first.`);
    if (Date.now() >= untilMs)
      throw new Error(`Not connected yet: ${hosts}. When they are, you can take them over on the page Nodes.`);
  }
}

/** Names the hosts that run no jobs, because they belong to another cluster. */
export function TakeOverNotice() {
  const { nodes = [], renew } = useRefusingNodes();
  const isAdmin = useMay('POST /v1/clusters/{cluster}/take-over');
  const { attempt, error, isBusy } = useAttempt();
  const [first] = nodes;
  if (first === undefined) return null;
  const agents = nodes.filter(({ cluster }) => cluster === first.cluster).map(({ node }) => node);
  const run = (): void => {
    if (!isBusy) attempt(() => takeOver({ id: first.cluster, agents }).finally(renew));
  };
  const action = { label: isBusy ? 'Taking over…' : 'Take over the hosts', run };
  return (
    <Notice isBad title={`No jobs run on ${namesOf(agents)}.`} {...(isAdmin && { action })}>
      {error ?? 'These hosts belong to another cluster. If that no longer exists, an admin can take them over.'}
    </Notice>
  );
}
