import { useEffect, useState } from 'react';
import { useSearchParams } from 'wouter';
import type { ListedNode, NodeList } from '../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../api/live.ts';
import { useMay } from '../../api/offers.ts';
import { useRefusingNodes } from '../../api/targets.ts';
import { CrontabsLink } from '../../components/crontabs-link.tsx';
import { Icon } from '../../components/icon.tsx';
import { Notice } from '../../components/notice.tsx';
import { useTitle } from '../../components/use-title.ts';
import { isLive } from '../../format/member.ts';
import { TakeOverNotice } from '../backups/take-over.tsx';
import { AddNode } from './add-node.tsx';
import { Agents, useAgentSelection } from './agents.tsx';
import { Figures } from './figures.tsx';
import { type Cluster, NodeGroup, NodeTable } from './node-table.tsx';

/** For each node, the server searches all jobs for those that only this node can run. */
const maxAskedNodes = 20;

const listedIn = (list: NodeList | undefined): readonly ListedNode[] =>
  list === undefined ? [] : [...list.servers, ...list.agents];

/**
 * Shows which node is the leader, which nodes are at their limit, and which attempts were lost when a node failed.
 */
export default function NodesPage() {
  useTitle('Nodes');
  const mayOperate = useMay('GET /v1/members/{node}/drain') === true;
  const [isAdding, setAdding] = useState(false);
  const [selection, setSelection] = useAgentSelection();
  const [parameters] = useSearchParams();
  // Other pages link to a node, which may be far down in the list.
  const query = { q: selection.search, _end: selection.rows, with: parameters.get('node') ?? '' };
  const nodes = useLiveQuery('GET /v1/nodes', query, {
    concerns: ({ topic }) => topic === 'member' || topic === 'leader' || topic === 'execution',
    restMs: 500,
  });
  const recent = useLiveQuery(
    'GET /v1/nodes',
    { ...query, recent: true },
    { concerns: ({ topic, type }) => topic === 'execution' && type === 'ended', restMs: 10_000 },
  );
  const leader = useLiveQuery('GET /v1/leader', {}, { concerns: ({ topic }) => topic === 'leader', restMs: 250 });
  const refusing = useRefusingNodes();
  const list = nodes.answer?.body;
  const servers = list?.servers.map(({ member }) => member) ?? [];
  const log = useLiveQuery('GET /v1/servers', {}, { concerns: () => true, restMs: 2_000 });
  const voters = new Set(log.answer?.body.servers.filter(({ voter }) => voter).map((server) => server.node_name));
  const { renew } = log;
  const isJoining = servers.some((node) => isLive(node) && !voters.has(node.Name));
  // A new server becomes a voter after a few seconds. No event reports this, so the list of servers is polled.
  useEffect(() => {
    if (!isJoining) return;
    const timer = setInterval(renew, 2_000);
    return () => clearInterval(timer);
  }, [isJoining, renew]);
  // If there is no leader, the server returns an error. `answer` then still contains the previous response, which must
  // be ignored.
  const leaderName = leader.error?.code === 'leader_unknown' ? null : leader.answer?.body.Name;
  const runsOf = new Map(listedIn(recent.answer?.body).map(({ load }) => [load.node, load.recent]));
  const loads = new Map(
    listedIn(list).map(({ load }) => {
      const runs = runsOf.get(load.node);
      return [load.node, runs === undefined ? load : { ...load, recent: runs }];
    }),
  );
  const onDone = (): void => {
    log.renew();
    nodes.renew();
  };
  const cluster: Cluster = {
    leader: leaderName,
    loads,
    log: log.answer?.body ?? null,
    actions: new Map(listedIn(list).map(({ member, actions }) => [member.Name, actions])),
    refusing: refusing.nodes && new Set(refusing.nodes.map(({ node }) => node)),
    newestVersion: list?.newest_version ?? '',
    hasSoleJobs: mayOperate && servers.length + (list?.totals.agents ?? 0) <= maxAskedNodes,
    mayOperate,
    onDone,
  };
  return (
    <>
      <div className="head">
        <h1>Nodes</h1>
        <span className="push" />
        {list !== undefined && list.totals.with_crontabs > 0 && <CrontabsLink>Crontabs</CrontabsLink>}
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
      {isAdding && <AddNode servers={servers} />}
      <TakeOverNotice />
      {nodes.error !== null && (
        <Notice isBad title="Couldn't load the nodes." action={{ label: 'Try again', run: nodes.renew }}>
          {nodes.error.message}
        </Notice>
      )}
      {list !== undefined && (
        <>
          <Figures servers={servers} totals={list.totals} leader={leaderName} log={log.answer?.body} />
          <section className="card flush" aria-label="Nodes">
            <NodeTable cluster={cluster}>
              <NodeGroup title="Servers" note="Schedule, store and run jobs" nodes={servers} cluster={cluster} />
              {list.totals.agents > 0 && (
                <Agents list={list} selection={selection} onSelect={setSelection} cluster={cluster} />
              )}
            </NodeTable>
          </section>
        </>
      )}
    </>
  );
}
