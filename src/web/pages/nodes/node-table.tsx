import { useQuery } from '@tanstack/react-query';
import { Fragment, type ReactNode, useState } from 'react';
import { Link, useSearchParams } from 'wouter';
import type { Load, Member, Servers } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { Confirm } from '../../components/confirm.tsx';
import { Icon } from '../../components/icon.tsx';
import { Notice } from '../../components/notice.tsx';
import { Progress } from '../../components/progress.tsx';
import { State } from '../../components/state.tsx';
import { FromNow } from '../../components/times.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { useNow } from '../../components/use-now.ts';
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

interface Props {
  readonly title: string;
  readonly note: string;
  readonly nodes: readonly Member[];
  /** Name of the leader. Null if the leader isn't in this table. */
  readonly leader: string | null;
  readonly loads: ReadonlyMap<string, Load>;
  /** The replication state of the servers, as known by the leader. Null for agents, or if it isn't known yet. */
  readonly log: Servers | null;
  /** Called after a node was drained or removed. */
  readonly onDone: () => void;
  /** Shown next to the title. */
  readonly tools?: ReactNode;
  /** Shown below the table. */
  readonly children?: ReactNode;
}

export function NodeTable({ title, note, nodes, leader, loads, log, onDone, tools, children }: Props) {
  const columns = ['Name', 'State', ...(log === null ? [] : ['Term', 'Replication']), 'Tags', 'Version', 'Active runs'];
  const [parameters, setParameters] = useSearchParams();
  const selected = parameters.get('node');
  const select = (name: string): void =>
    setParameters((before) => {
      const after = new URLSearchParams(before);
      if (name === selected) after.delete('node');
      else after.set('node', name);
      return after;
    });
  const actionOf = (node: Member): ReactNode => {
    if (isLive(node)) {
      const isLast = isServer(node) && nodes.filter(isLive).length === 1;
      return (
        <>
          <CordonButton node={node} onDone={onDone} />
          <Drain node={node.Name} isLast={isLast} onDone={onDone} />
          {isOutbound(node) && <Revoke node={node.Name} onDone={onDone} />}
        </>
      );
    }
    if (statusOf(node) === 'restarting') return null;
    if (node.statusText === 'leaving' && !isServer(node)) return <TakeBack node={node.Name} onDone={onDone} />;
    if (isOutbound(node)) return <Revoke node={node.Name} onDone={onDone} />;
    const votes = log?.servers.some((server) => server.node_name === node.Name) === true;
    return votes && node.statusText !== 'leaving' ? <Forget node={node.Name} onDone={onDone} /> : null;
  };
  const newest = nodes.map(({ Tags }) => Tags.version ?? '').reduce(later, '');
  return (
    <section className="panel" aria-labelledby={title}>
      <div className="section-head">
        <h2 id={title}>{title}</h2>
        <span className="quiet">{note}</span>
        <span className="push" />
        {tools}
      </div>
      <table className={log === null ? 'cards nodes' : 'cards nodes servers'}>
        <thead>
          <tr>
            {columns.map((column) => (
              <th key={column}>{column}</th>
            ))}
            <th>
              <span className="only-reader">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {nodes.map((node) => (
            <Fragment key={node.Name}>
              <tr className={isDead(node) ? 'dead' : ''}>
                <td className="name">
                  <Link href={nodePath(node.Name)}>{node.Name}</Link>
                  <button
                    className="opener"
                    type="button"
                    aria-label={node.Name}
                    title="Details"
                    aria-expanded={node.Name === selected}
                    onClick={() => select(node.Name)}
                  >
                    <Icon name="right" />
                  </button>
                </td>
                <td className="cell-state">
                  <NodeState
                    node={node}
                    isLeader={node.Name === leader}
                    startedAt={loads.get(node.Name)?.started_at ?? null}
                  />
                </td>
                {log !== null && <Place node={node} log={log} />}
                <td className="cell-tags">
                  {tagsOf(node).map((tag) => (
                    <span key={tag} className="tag">
                      {tag}
                    </span>
                  ))}
                </td>
                <td className="cell-version">
                  <Version version={node.Tags.version ?? ''} newest={newest} />
                </td>
                <td className="cell-runs">
                  <Runs node={node} load={loads.get(node.Name)} />
                </td>
                <td className="cell-actions">{actionOf(node)}</td>
              </tr>
              {isDead(node) && (
                <DeadNode
                  name={node.Name}
                  since={loads.get(node.Name)?.status_since ?? null}
                  columns={columns.length + 1}
                />
              )}
              {isLive(node) && node.cordon !== undefined && (
                <CordonedNode cordon={node.cordon} columns={columns.length + 1} />
              )}
              {node.Tags.carillon_copy !== undefined && <CopiedNode node={node} columns={columns.length + 1} />}
              {node.Name === selected && isOutbound(node) && <Connection node={node} columns={columns.length + 1} />}
              {node.Name === selected && (
                <NodeRuns name={node.Name} columns={columns.length + 1}>
                  {actionOf(node)}
                </NodeRuns>
              )}
            </Fragment>
          ))}
        </tbody>
      </table>
      {children}
    </section>
  );
}

/** Shows how far a server has replicated the log. */
function Place({ node, log }: { readonly node: Member; readonly log: Servers }) {
  const server = log.servers.find((one) => one.node_name === node.Name);
  const behind = server?.entries_behind ?? null;
  return (
    <>
      <td className="cell-term">{server === undefined || !isLive(node) ? '' : log.term.toLocaleString(locale)}</td>
      <td className="cell-behind">
        {server === undefined && <span className="quiet">not a voter</span>}
        {server?.state === 'learner' && <span className="quiet">catching up, </span>}
        {server?.state !== 'leader' && behind !== null && behindText(behind)}
      </td>
    </>
  );
}

function behindText(entries: number): string {
  if (entries === 0) return 'up to date';
  return `${entries.toLocaleString(locale)} ${entries === 1 ? 'entry' : 'entries'} behind`;
}

interface NodeStateProps {
  readonly node: Member;
  readonly isLeader: boolean;
  readonly startedAt: string | null;
}

function NodeState({ node, isLeader, startedAt }: NodeStateProps) {
  const [word, icon, look] = isLeader && isLive(node) ? (['Leader', 'crown', 'running'] as const) : memberState(node);
  return (
    <span className={`state ${look}`}>
      <Icon name={icon} />
      {word}
      {isLive(node) && startedAt !== null && (
        <Uptime prefix={isLeader ? 'up for' : 'for'} sinceMs={Date.parse(startedAt)} />
      )}
    </span>
  );
}

function Uptime({ prefix, sinceMs }: { readonly prefix: string; readonly sinceMs: number }) {
  const nowMs = useNow(15_000);
  return (
    <span className="quiet uptime">
      {prefix} {roughly(Math.max(1_000, nowMs - sinceMs))}
    </span>
  );
}

/** Shows how many of a node's latest runs have failed. */
function Failures({ load: { recent } }: { readonly load: Load }) {
  if (recent === undefined || recent.ended === 0 || recent.failed === 0) return null;
  return (
    <span className="quiet">
      {' '}
      ({recent.failed} of the last {recent.ended} failed)
    </span>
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

const later = (a: string, b: string): string => (a.localeCompare(b, 'en', { numeric: true }) < 0 ? b : a);

function Runs({ node, load }: { readonly node: Member; readonly load: Load | undefined }) {
  if (load === undefined || statusOf(node) === 'left') return null;
  if (node.statusText === 'leaving') return `${load.running.toLocaleString(locale)} still running`;
  if (!isLive(node)) return load.status_since === null ? null : `down since ${timeOfDay(load.status_since)}`;
  const room = capacityOf(node);
  const waiting = load.waiting === 0 ? '' : `, ${load.waiting.toLocaleString(locale)} waiting`;
  if (room === null) {
    return (
      <>
        {load.running.toLocaleString(locale)}
        {' active'}
        {waiting}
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
  readonly name: string;
  /** Number of columns of the table. */
  readonly columns: number;
}

const listed = 50;

/** Shows the executions that are running on a node. */
function NodeRuns({ name, columns, children }: DetailsProps & { readonly children: ReactNode }) {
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
        <div className="only-narrow">{children}</div>
        {total > running.length && (
          <span className="quiet">and {(total - running.length).toLocaleString(locale)} more</span>
        )}
      </td>
    </tr>
  );
}

/** An execution may be recorded as lost up to this long before its node is considered failed. */
const lossMs = 60_000;

/**
 * Maximum number of lost executions to load. They are loaded for all nodes, because the API can't filter them by node.
 */
const listedLosses = 1_000;

interface DeadProps extends DetailsProps {
  /** When the node failed. Null if not known. */
  readonly since: string | null;
}

/** Shows the executions that were lost in the latest failure of a node. */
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
    <tr className="dead">
      <td colSpan={columns}>
        {jobs.length === 0 ? (
          answer !== undefined && noLossWords(downMs, !answer.headers.has('Carillon-No-Leader'))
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

export const cordonHint = 'A cordoned node starts no new runs. Its active runs continue.';

interface ActionOnNode {
  readonly node: string;
  readonly onDone: () => void;
}

/**
 * Lets the node start no new runs, or start them again. There is no question before, because another click undoes the
 * action.
 */
export function CordonButton({
  node: { Name: node, cordon },
  onDone,
  look = 'button plain',
}: {
  readonly node: Member;
  readonly onDone: () => void;
  readonly look?: string;
}) {
  const { attempt, error, isBusy } = useAttempt();
  const path = { node };
  const change = (): Promise<unknown> =>
    cordon === undefined
      ? request('POST /v1/members/{node}/cordon', { path })
      : request('DELETE /v1/members/{node}/cordon', { path });
  return (
    <>
      {error !== null && (
        <span className="refused" role="alert">
          {error}
        </span>
      )}
      <ActionButton
        className={look}
        title={cordon === undefined ? cordonHint : undefined}
        disabled={isBusy}
        onClick={() => attempt(() => change().then(onDone))}
      >
        {cordon === undefined ? 'Cordon' : 'Uncordon'}
        <span className="only-reader"> {node}</span>
      </ActionButton>
    </>
  );
}

interface CordonedProps {
  readonly cordon: NonNullable<Member['cordon']>;
  readonly columns: number;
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
  readonly node: Member;
  readonly columns: number;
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

/** A button that removes an outbound agent. */
const Revoke = ({ node, onDone }: ActionOnNode) => (
  <AskedAction
    name="Remove"
    node={node}
    text="The host is disconnected at once, stops its active runs, and its key is revoked. Long outputs that it has kept can no longer be downloaded in full. To use it again, add it with a new token."
    act={() => request('DELETE /v1/members/{node}', { path: { node } })}
    onDone={onDone}
  >
    <LostJobs node={node} />
  </AskedAction>
);

/** A button that removes a server from the voters. It is intended for servers that won't come back. */
export const Forget = ({ node, onDone }: ActionOnNode) => (
  <AskedAction
    name="Remove"
    node={node}
    text="The server no longer counts towards the majority. Do this only if it won't come back. If it does, it joins the cluster again."
    act={() => request('DELETE /v1/servers/{server}', { path: { server: node } })}
    onDone={onDone}
  />
);

/**
 * A button that cancels the draining of an agent. This is only possible until the last execution on the agent has
 * ended.
 */
function TakeBack({ node, onDone }: ActionOnNode) {
  const { attempt, error } = useAttempt();
  const run = (): void => attempt(() => request('DELETE /v1/members/{node}/drain', { path: { node } }).then(onDone));
  return (
    <>
      {error !== null && (
        <span className="refused" role="alert">
          {error}
        </span>
      )}
      <ActionButton needs="admin" className="button" onClick={run}>
        Stop draining<span className="only-reader"> {node}</span>
      </ActionButton>
    </>
  );
}

/** Maximum number of affected jobs that are named when the user is asked to confirm draining a node. */
const shownLostJobs = 5;

interface DrainProps extends ActionOnNode {
  /** Whether this is the only server that is online. */
  readonly isLast: boolean;
}

/** Lets a node finish its running executions and then leave the cluster. */
export const Drain = ({ node, isLast, onDone }: DrainProps) => (
  <AskedAction
    name="Drain"
    node={node}
    text={
      isLast
        ? 'This is the last server. When it has stopped, no jobs start, nothing can be changed and this page is unavailable, until you start the server again on its machine.'
        : 'The node starts no new runs. When its active runs have finished, it leaves the cluster and stops. To use it again, start it on its machine.'
    }
    act={() => request('POST /v1/members/{node}/drain', { path: { node } })}
    onDone={onDone}
  >
    {!isLast && <LostJobs node={node} />}
  </AskedAction>
);

/** Returns the jobs that only this node can run. Null if there are none, or if they aren't known yet. */
function useLostJobs(node: string): { readonly title: string; readonly names: string } | null {
  const { data } = useQuery({
    queryKey: ['lost jobs', node],
    queryFn: async ({ signal }) => (await request('GET /v1/members/{node}/drain', { path: { node }, signal })).body,
    gcTime: 0,
  });
  if (data === undefined || data.total === 0) return null;
  const { total, jobs } = data;
  const shown = jobs.slice(0, shownLostJobs);
  const more = total > shown.length ? ` and ${(total - shown.length).toLocaleString(locale)} more` : '';
  return {
    title: `${countText(total, 'job')} can't run on any other node:`,
    names: shown.join(', ') + more,
  };
}

/** Warns about jobs that only this node can run. */
function LostJobs({ node }: { readonly node: string }) {
  const lost = useLostJobs(node);
  return lost === null ? null : <Notice title={lost.title}>{lost.names}</Notice>;
}

interface ActionProps extends ActionOnNode {
  readonly name: string;
  readonly text: string;
  /** Additional information in the confirmation dialog. */
  readonly children?: ReactNode;
  readonly act: () => Promise<unknown>;
}

/** Asks for confirmation, and displays an error if the server refuses the action. */
function AskedAction({ name, node, text, children, act, onDone }: ActionProps) {
  const [isAsking, setAsking] = useState(false);
  const { attempt, error } = useAttempt();
  return (
    <>
      {error !== null && (
        <span className="refused" role="alert">
          {error}
        </span>
      )}
      <ActionButton
        needs="admin"
        className="button plain"
        aria-label={`${name} ${node}`}
        onClick={() => setAsking(true)}
      >
        {name}
      </ActionButton>
      {isAsking && (
        <Confirm
          title={`${name} ${node}?`}
          label={`${name} ${node}`}
          onConfirm={() => attempt(() => act().then(onDone))}
          onClose={() => setAsking(false)}
        >
          <p>{text}</p>
          {children}
        </Confirm>
      )}
    </>
  );
}
