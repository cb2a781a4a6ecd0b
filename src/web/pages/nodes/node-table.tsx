import type { ReactNode } from 'react';
import { Link, useSearchParams } from 'wouter';
import type { ListedNode, Load, Member, Servers } from '../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../api/live.ts';
import { useMay } from '../../api/offers.ts';
import { Icon } from '../../components/icon.tsx';
import { Progress } from '../../components/progress.tsx';
import { State } from '../../components/state.tsx';
import { FromNow } from '../../components/times.tsx';
import { useNow } from '../../components/use-now.ts';
import { withParameters } from '../../format/address.ts';
import { roughly } from '../../format/duration.ts';
import { countText, locale } from '../../format/formats.ts';
import { jobPath } from '../../format/job-state.ts';
import {
  capacityOf,
  isDead,
  isLive,
  isOutbound,
  isServer,
  memberState,
  nodePath,
  statusOf,
  tagsOf,
} from '../../format/member.ts';
import { noLossWords } from '../../format/outage.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { describeLostJobs, NodeActions } from './node-actions.tsx';

/** What all rows need to know about the cluster. */
export interface Cluster {
  /** Name of the leader. Null if there is none, and undefined if that isn't known. */
  readonly leader: string | null | undefined;
  readonly actions: ReadonlyMap<string, ListedNode['actions']>;
  readonly loads: ReadonlyMap<string, Load>;
  /** The replication state of the servers, as known by the leader. Null if it isn't known yet. */
  readonly log: Servers | null;
  /** The nodes that belong to another cluster. Undefined if they aren't known yet. */
  readonly refusing: ReadonlySet<string> | undefined;
  readonly newestVersion: string;
  /** Whether each row shows the number of jobs that no other node can run. */
  readonly hasSoleJobs: boolean;
  /** Whether the user may ask which jobs these are. */
  readonly mayOperate: boolean;
  /** Called after a node was changed. */
  readonly onDone: () => void;
}

const titlesOf = ({ hasSoleJobs }: Cluster): readonly string[] => [
  'Name',
  'State',
  'Tags',
  'Running',
  ...(hasSoleJobs ? ['Only node for'] : []),
  'Version',
];

export const columnsOf = (cluster: Cluster): number => titlesOf(cluster).length + 1;

/** The table of all nodes. Its children are the groups. */
export const NodeTable = ({ cluster, children }: { readonly cluster: Cluster; readonly children: ReactNode }) => (
  <table className="lined sheet tall node-list">
    <thead>
      <tr>
        {titlesOf(cluster).map((title) => (
          <th key={title}>{title}</th>
        ))}
        <th className="commands-column">
          <span className="only-reader">Actions</span>
        </th>
      </tr>
    </thead>
    {children}
  </table>
);

interface GroupProps {
  readonly title: string;
  readonly note: string;
  readonly nodes: readonly Member[];
  readonly cluster: Cluster;
  /** Rows before and after those of the nodes. */
  readonly before?: ReactNode;
  readonly after?: ReactNode;
}

export const NodeGroup = ({ title, note, nodes, cluster, before, after }: GroupProps) => (
  <tbody aria-label={title}>
    <tr className="band">
      <th colSpan={columnsOf(cluster)} scope="rowgroup">
        {title}
        <span className="quiet">{note}</span>
      </th>
    </tr>
    {before}
    {nodes.map((node) => (
      <NodeRows key={node.Name} node={node} cluster={cluster} />
    ))}
    {after}
  </tbody>
);

/** The row of a node, followed by rows with its problems and, if it is selected, its details. */
function NodeRows({ node, cluster }: { readonly node: Member; readonly cluster: Cluster }) {
  const { leader, loads, log, newestVersion, onDone } = cluster;
  const [parameters, setParameters] = useSearchParams();
  const isSelected = parameters.get('node') === node.Name;
  const toggle = (): void => setParameters((before) => withParameters(before, { node: isSelected ? '' : node.Name }));
  const load = loads.get(node.Name);
  const columns = columnsOf(cluster);
  return (
    <>
      <tr>
        <td className="lead name">
          <Link href={nodePath(node.Name)}>{node.Name}</Link>
          {node.Name === leader && <span className="badge on">Leader</span>}
          <button
            className="opener"
            type="button"
            aria-label={node.Name}
            title="Details"
            aria-expanded={isSelected}
            onClick={toggle}
          >
            <Icon name="right" />
          </button>
        </td>
        <td>
          {cluster.refusing && <NodeState node={node} load={load} isRefusing={cluster.refusing.has(node.Name)} />}
          {isServer(node) && log !== null && <Replication node={node} log={log} />}
        </td>
        <td>
          {tagsOf(node).map((tag) => (
            <span key={tag} className="tag">
              {tag}
            </span>
          ))}
        </td>
        <td>
          <Runs node={node} load={load} />
        </td>
        {cluster.hasSoleJobs && <td data-label="Only node for">{isLive(node) && <SoleJobs node={node.Name} />}</td>}
        <td className="quiet only-wide">
          <Version version={node.Tags.version ?? ''} newest={newestVersion} />
        </td>
        <td className="act">
          <NodeActions node={node.Name} actions={cluster.actions.get(node.Name) ?? []} onDone={onDone} />
        </td>
      </tr>
      {isDead(node) && <DeadNode name={node.Name} since={load?.status_since ?? null} columns={columns} />}
      {isLive(node) && node.cordon !== undefined && <CordonedNode cordon={node.cordon} columns={columns} />}
      {node.Tags.carillon_copy !== undefined && <CopiedNode node={node} columns={columns} />}
      {isSelected && isOutbound(node) && <Connection node={node} columns={columns} />}
      {isSelected && !cluster.hasSoleJobs && cluster.mayOperate && isLive(node) && node.cordon === undefined && (
        <SoleJobNames name={node.Name} columns={columns} />
      )}
      {isSelected && <NodeRuns name={node.Name} columns={columns} />}
    </>
  );
}

/** Returns the jobs that only this node can run. Null if there are none, or if they aren't known yet. */
function useLostJobs(node: string) {
  const { answer } = useLiveQuery(
    'GET /v1/members/{node}/drain',
    {},
    {
      path: { node },
      concerns: ({ topic }) => topic === 'job' || topic === 'member',
      restMs: 10_000,
      isOff: !useMay('GET /v1/members/{node}/drain'),
    },
  );
  return answer === undefined ? null : describeLostJobs(answer.body);
}

function SoleJobs({ node }: { readonly node: string }) {
  const lost = useLostJobs(node);
  return lost !== null && <span title={lost.names}>{countText(lost.total, 'job')}</span>;
}

/** Replaces the column "Only node for" in large clusters. */
function SoleJobNames({ name, columns }: DetailsProps) {
  const lost = useLostJobs(name);
  if (lost === null) return null;
  return (
    <tr className="details">
      <td colSpan={columns}>
        {lost.title} {lost.names}
      </td>
    </tr>
  );
}

/** Shows how far a server has replicated the log. */
function Replication({ node, log }: { readonly node: Member; readonly log: Servers }) {
  const server = log.servers.find((one) => one.node_name === node.Name);
  if (server === undefined) return <span className="quiet"> · not a voter</span>;
  const { state, entries_behind: behind = null } = server;
  if (state === 'leader' || behind === null) return null;
  return (
    <span className="quiet">
      {' · '}
      {state === 'learner' && 'catching up, '}
      {behindText(behind)}
    </span>
  );
}

function behindText(entries: number): string {
  if (entries === 0) return 'up to date';
  return `${entries.toLocaleString(locale)} ${entries === 1 ? 'entry' : 'entries'} behind`;
}

interface NodeStateProps {
  readonly node: Member;
  readonly load: Load | undefined;
  readonly isRefusing: boolean;
}

function NodeState({ node, load, isRefusing }: NodeStateProps) {
  const [word, look] = memberState(node, isRefusing);
  const startedAt = isLive(node) && node.cordon === undefined ? load?.started_at : null;
  const downSince = isDead(node) ? load?.status_since : null;
  return (
    <>
      <span className={`state ${look}`}>
        <Icon name={look} />
        {word}
      </span>{' '}
      {startedAt && <Uptime sinceMs={Date.parse(startedAt)} />}
      {downSince && <span className="quiet">since {timeOfDay(downSince)}</span>}
    </>
  );
}

function Uptime({ sinceMs }: { readonly sinceMs: number }) {
  const nowMs = useNow(15_000);
  return <span className="quiet">for {roughly(Math.max(1_000, nowMs - sinceMs))}</span>;
}

/** Shows how many of a node's latest runs have failed. */
function Failures({ load: { recent } }: { readonly load: Load }) {
  if (recent === undefined || recent.ended === 0 || recent.failed === 0) return null;
  return (
    <small>
      {recent.failed} of the last {recent.ended} failed
    </small>
  );
}

function Version({ version, newest }: { readonly version: string; readonly newest: string }) {
  if (version === newest) return version;
  return (
    <span className="state late">
      <Icon name="warning" />
      {version}, outdated
    </span>
  );
}

function Runs({ node, load }: { readonly node: Member; readonly load: Load | undefined }) {
  if (load === undefined || statusOf(node) === 'left') return null;
  if (node.statusText === 'leaving') return `${load.running.toLocaleString(locale)} still running`;
  if (!isLive(node)) return null;
  const room = capacityOf(node);
  const waiting = load.waiting === 0 ? '' : `, ${load.waiting.toLocaleString(locale)} waiting`;
  if (room === null) {
    return (
      <>
        {load.running + load.waiting > 0 && (
          <State state="running" label={`${countText(load.running, 'run')}${waiting}`} />
        )}
        <Failures load={load} />
      </>
    );
  }
  return (
    <span className="load">
      <Progress share={load.running / room} label={`${load.running} of ${room}`} isFull={load.running >= room} />
      <span>
        {load.running.toLocaleString(locale)}
        <span className="quiet">
          {' '}
          of {room.toLocaleString(locale)}
          {waiting}
        </span>
        <Failures load={load} />
      </span>
    </span>
  );
}

interface DetailsProps {
  /** Number of columns of the table. */
  readonly columns: number;
  readonly name: string;
}

const listed = 50;

/** Shows the attempts that are running on a node. */
function NodeRuns({ name, columns }: DetailsProps) {
  const { answer } = useLiveQuery(
    'GET /v1/executions',
    { state: 'running', node: name, _order: 'ASC', _end: listed },
    { concerns: ({ topic, node }) => topic === 'execution' && (node === undefined || node === name) },
  );
  const running = (answer?.body ?? []).filter((row) => 'started_at' in row);
  const total = answer?.total ?? 0;
  return (
    <tr className="details">
      <td colSpan={columns}>
        {answer !== undefined && total === 0 && <span className="quiet">No active runs</span>}
        <ul className="node-runs">
          {running.map((row) => (
            <li key={row.id}>
              <State state="running" iconOnly />
              <Link href={`${jobPath(row.job_name)}?run=${encodeURIComponent(row.id)}`}>{row.job_name}</Link>
              <span className="quiet">
                started <FromNow at={row.started_at} />
              </span>
            </li>
          ))}
        </ul>
        {total > running.length && (
          <span className="quiet">and {(total - running.length).toLocaleString(locale)} more</span>
        )}
      </td>
    </tr>
  );
}

/** An attempt may be recorded as lost up to this long before its node is considered failed. */
const lossMs = 60_000;

/**
 * Maximum number of lost attempts to load. They are loaded for all nodes, because the API can't filter them by node.
 */
const listedLosses = 1_000;

interface DeadProps extends DetailsProps {
  /** When the node failed. Null if not known. */
  readonly since: string | null;
}

/** Shows the attempts that were lost in the latest failure of a node. */
function DeadNode({ name, since, columns }: DeadProps) {
  const { answer } = useLiveQuery(
    'GET /v1/executions',
    { state: 'lost', _end: listedLosses },
    { concerns: ({ topic, outcome }) => topic === 'execution' && outcome === 'lost' },
  );
  const fromMs = since === null ? 0 : Date.parse(since) - lossMs;
  const lost = (answer?.body ?? []).filter(
    (row) => 'id' in row && row.node_name === name && Date.parse(row.finished_at) >= fromMs,
  );
  const jobs = [...new Set(lost.map((row) => row.job_name))];
  const nowMs = useNow(15_000);
  const downMs = since === null ? null : nowMs - Date.parse(since);
  return (
    <tr className="details">
      <td colSpan={columns}>
        {jobs.length === 0 ? (
          answer !== undefined &&
          answer.total <= listedLosses &&
          noLossWords(downMs, !answer.headers.has('Carillon-No-Leader'))
        ) : (
          <>
            Jobs with lost runs:{' '}
            {jobs.map((job, place) => (
              <span key={job}>
                {place > 0 && ', '}
                <Link className="link" href={jobPath(job)}>
                  {job}
                </Link>
              </span>
            ))}
            .
          </>
        )}{' '}
        Jobs that can't run on another node are listed under{' '}
        <Link className="link" href="/problems">
          Problems
        </Link>
        .
      </td>
    </tr>
  );
}

interface CordonedProps {
  readonly columns: number;
  readonly cordon: NonNullable<Member['cordon']>;
}

/** Shows since when a node starts no new runs, who decided that, and which jobs have to wait for it. */
function CordonedNode({ cordon: { node, by, since }, columns }: CordonedProps) {
  const lost = useLostJobs(node);
  return (
    <tr className="details">
      <td colSpan={columns}>
        <span className="state disabled">
          <Icon name="paused" />
          Cordoned: no new runs since {timeOfDay(since)}
          {by !== 'local' && `, set by ${by}`}
        </span>
        {lost !== null && (
          <div className="quiet">
            {lost.title} {lost.names}
          </div>
        )}
      </td>
    </tr>
  );
}

interface OutboundProps {
  readonly columns: number;
  readonly node: Member;
}

const Connection = ({ node, columns }: OutboundProps) => (
  <tr className="details">
    <td className="quiet" colSpan={columns}>
      Outbound agent{node.Addr !== '' && ` at ${node.Addr}`}
      {isLive(node) && `, connected to ${node.Tags.carillon_outbound}`}
    </td>
  </tr>
);

/** Shows that a second host has tried to connect with the key of an outbound agent. */
const CopiedNode = ({ node: { Name, Tags }, columns }: OutboundProps) => (
  <tr className="details">
    <td colSpan={columns}>
      <span className="state late">
        <Icon name="warning" />A copy of {Name} was refused.
      </span>{' '}
      <span className="quiet">
        It connected from {Tags.carillon_copy}. If that host was cloned, delete its data directory, and add it with its
        own token.
      </span>
    </td>
  </tr>
);
