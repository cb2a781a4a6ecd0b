import { useEffect, useState } from 'react';
import { useLiveQuery } from '../../api/live.ts';
import { useRefusal } from '../../api/session.ts';
import { CrontabsLink } from '../../components/crontabs-link.tsx';
import { Icon } from '../../components/icon.tsx';
import { Notice } from '../../components/notice.tsx';
import { useTitle } from '../../components/use-title.ts';
import { locale } from '../../format/formats.ts';
import { findNodes, isLive, isServer } from '../../format/member.ts';
import { AddNode } from './add-node.tsx';
import { Agents } from './agents.tsx';
import { Figures } from './figures.tsx';
import { type Cluster, later, NodeGroup, NodeTable } from './node-table.tsx';

/** For each node, the server searches all jobs for those that only this node can run. */
const maxAskedNodes = 20;

const nameOrder = new Intl.Collator(locale, { numeric: true });

/**
 * Shows which node is the leader, which nodes are at their limit, and which executions were lost when a node failed.
 */
export default function NodesPage() {
  useTitle('Nodes');
  const mayOperate = useRefusal('operator', '') === null;
  const [isAdding, setAdding] = useState(false);
  const members = useLiveQuery(
    'GET /v1/members',
    {},
    { concerns: ({ topic }) => topic === 'member' || topic === 'leader', restMs: 250 },
  );
  const leader = useLiveQuery('GET /v1/leader', {}, { concerns: ({ topic }) => topic === 'leader', restMs: 250 });
  const load = useLiveQuery(
    'GET /v1/load',
    {},
    { concerns: ({ topic }) => topic === 'execution' || topic === 'member' },
  );
  const recent = useLiveQuery(
    'GET /v1/load',
    { recent: true },
    { concerns: ({ topic, type }) => topic === 'execution' && type === 'ended', restMs: 10_000 },
  );
  const log = useLiveQuery('GET /v1/servers', {}, { concerns: () => true, restMs: 2_000 });
  const voters = new Set(log.answer?.body.servers.filter(({ voter }) => voter).map((server) => server.node_name));
  const { renew } = log;
  const isJoining =
    members.answer?.body.some((node) => isServer(node) && isLive(node) && !voters.has(node.Name)) === true;
  // A new server becomes a voter after a few seconds. No event reports this, so the list of servers is polled.
  useEffect(() => {
    if (!isJoining) return;
    const timer = setInterval(renew, 2_000);
    return () => clearInterval(timer);
  }, [isJoining, renew]);
  const nodes = [...(members.answer?.body ?? [])].sort((a, b) => nameOrder.compare(a.Name, b.Name));
  const servers = nodes.filter(isServer);
  const agents = nodes.filter((node) => !isServer(node));
  // If there is no leader, the server returns an error. `answer` then still contains the previous response, which must
  // be ignored.
  const leaderName = leader.error === null ? (leader.answer?.body.Name ?? null) : null;
  const runsOf = new Map((recent.answer?.body ?? []).map((one) => [one.node, one.recent]));
  const loads = new Map(
    (load.answer?.body ?? []).map((one) => {
      const runs = runsOf.get(one.node);
      return [one.node, runs === undefined ? one : { ...one, recent: runs }];
    }),
  );
  const onDone = (): void => {
    log.renew();
    members.renew();
  };
  const cluster: Cluster = {
    leader: leaderName,
    loads,
    log: log.answer?.body ?? null,
    liveServers: servers.filter(isLive).length,
    newestVersion: nodes.map(({ Tags }) => Tags.version ?? '').reduce(later, ''),
    hasSoleJobs: mayOperate && nodes.length <= maxAskedNodes,
    onDone,
  };
  return (
    <>
      <div className="head">
        <h1>Nodes</h1>
        <span className="push" />
        {members.answer?.body.some(({ Tags }) => Tags.carillon_crontabs === 'on') && (
          <CrontabsLink>Crontabs</CrontabsLink>
        )}
        <button
          className={isAdding ? 'button' : 'button main'}
          type="button"
          aria-expanded={isAdding}
          onClick={() => setAdding(!isAdding)}
        >
          <Icon name="plus" />
          Add node
        </button>
      </div>
      {isAdding && <AddNode nodes={nodes} />}
      {members.error !== null && (
        <Notice isBad title="Couldn't load the nodes." action={{ label: 'Try again', run: members.renew }}>
          {members.error.message}
        </Notice>
      )}
      {members.answer !== undefined && (
        <>
          <Figures nodes={nodes} leader={leaderName} log={log.answer?.body} loads={[...loads.values()]} />
          <section className="card flush" aria-label="Nodes">
            <NodeTable cluster={cluster}>
              <NodeGroup
                title="Servers"
                note="Schedule, store and run jobs"
                nodes={findNodes(servers, '')}
                cluster={cluster}
              />
              {agents.length > 0 && <Agents agents={agents} cluster={cluster} />}
            </NodeTable>
          </section>
        </>
      )}
    </>
  );
}
