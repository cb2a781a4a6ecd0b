import { useEffect, useState } from 'react';
import type { Member, Servers } from '../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../api/live.ts';
import { usePlacement } from '../../api/targets.ts';
import { CrontabsLink } from '../../components/crontabs-link.tsx';
import { Icon } from '../../components/icon.tsx';
import { Notice } from '../../components/notice.tsx';
import { useTitle } from '../../components/use-title.ts';
import { countText } from '../../format/formats.ts';
import { isLive, isServer, joinFlags, toleranceOf } from '../../format/member.ts';
import { NodeTable } from './node-table.tsx';

/**
 * Shows which node is the leader, which nodes are at their limit, and which executions were lost when a node failed.
 */
export default function NodesPage() {
  useTitle('Nodes');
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
  const nodes = [...(members.answer?.body ?? [])].sort((a, b) => a.Name.localeCompare(b.Name));
  const servers = nodes.filter(isServer);
  const agents = nodes.filter((node) => !isServer(node));
  const staying = agents.filter(({ statusText }) => statusText !== 'left');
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
  return (
    <>
      <div className="head">
        <h1>Nodes</h1>
        {members.answer !== undefined && <span className="quiet">{summaryOf(servers, staying, leaderName)}</span>}
        <span className="push" />
        {members.answer?.body.some(({ Tags }) => Tags.carillon_crontabs === 'on') && (
          <CrontabsLink>Crontabs</CrontabsLink>
        )}
        <button className="button" type="button" aria-expanded={isAdding} onClick={() => setAdding(!isAdding)}>
          <Icon name="plus" />
          Add node
        </button>
      </div>
      {isAdding && <HowToAdd servers={servers.filter(isLive)} />}
      {members.error !== null && (
        <Notice isBad title="Couldn't load the nodes." action={{ label: 'Try again', run: members.renew }}>
          {members.error.message}
        </Notice>
      )}
      {members.answer !== undefined && (
        <>
          <NodeTable
            title="Servers"
            note={toleranceIn(servers, log.answer?.body)}
            nodes={servers}
            leader={leaderName}
            loads={loads}
            log={servers.length > 1 ? (log.answer?.body ?? null) : null}
            onDone={onDone}
          />
          {agents.length > 0 && (
            <NodeTable
              title="Agents"
              note="Run jobs, but don't store or schedule them"
              nodes={agents}
              leader={null}
              loads={loads}
              log={null}
              onDone={onDone}
            />
          )}
        </>
      )}
    </>
  );
}

/** Describes how many servers may fail. All voters count, whether online or not. */
function toleranceIn(servers: readonly Member[], log: Servers | undefined): string {
  const live = new Set(servers.filter(isLive).map(({ Name }) => Name));
  const voters = (log?.servers ?? []).filter(({ voter }) => voter).map((server) => server.node_name);
  const names = voters.length === 0 ? servers.map(({ Name }) => Name) : voters;
  return toleranceOf(names.length, names.filter((name) => live.has(name)).length);
}

function summaryOf(servers: readonly Member[], agents: readonly Member[], leader: string | null): string {
  const live = servers.filter(isLive).length;
  const count = countText(live, 'server');
  const lead = leader === null ? `${count}, no leader: no jobs start` : `${count}, led by ${leader}`;
  return agents.length === 0 ? lead : `${lead}; ${agents.filter(isLive).length} of ${agents.length} agents up`;
}

/** Shows the commands with which another machine can join this cluster. */
function HowToAdd({ servers }: { readonly servers: readonly Member[] }) {
  const [first] = servers;
  const { answer } = useLiveQuery('GET /v1', {}, { concerns: () => false });
  const placement = usePlacement();
  if (first === undefined || answer === undefined) return null;
  const hasCertificates = first.Tags.cert_until !== undefined;
  const isEncrypted = answer.body.serf.encrypted === 'true';
  const flags = joinFlags({ address: first.Addr, port: first.Port, isEncrypted, hasCertificates });
  return (
    <section className="panel how-to-add" aria-label="Add node">
      {/^(?:127\.|::1$)/.test(first.Addr) && (
        <Notice title={`${first.Name} only accepts connections from its own machine.`}>
          To connect other machines, restart it with --bind-addr and a network address.
        </Notice>
      )}
      {placement?.untagged === 'all' && (
        <Notice title="Each new node also runs all jobs without tags.">
          To run them on one node only: carillon members --untagged-jobs one
        </Notice>
      )}
      <p>Install Carillon on the new machine. To add an agent, which runs the jobs that match its tags:</p>
      {hasCertificates && <pre className="code">carillon certs agent NAME</pre>}
      <pre className="code">carillon agent {flags} --tag kind=web</pre>
      <p>Servers also store and schedule jobs. With three servers, one can fail. To add a server:</p>
      {hasCertificates && <pre className="code">carillon certs server NAME</pre>}
      <pre className="code">carillon agent --server {flags}</pre>
      <p className="quiet">
        {hasCertificates &&
          "Run the first command on the machine with the cluster's certificate authority. It creates the join token. "}
        {!hasCertificates && isEncrypted && 'KEY is the encryption key of the cluster. '}
        The node appears here when it has joined.
      </p>
    </section>
  );
}
