import type { Load, Member, Servers } from '../../../../dist/api-types.d.ts';
import { countText, locale } from '../../format/formats.ts';
import { isDead, isLive, isServer, toleranceOf } from '../../format/member.ts';

interface Props {
  readonly nodes: readonly Member[];
  readonly leader: string | null;
  readonly log: Servers | undefined;
  readonly loads: readonly Load[];
}

/** The state of the whole cluster in four figures. */
export function Figures({ nodes, leader, log, loads }: Props) {
  const servers = nodes.filter(isServer);
  const agents = nodes.filter((node) => !isServer(node) && node.statusText !== 'left');
  const running = loads.reduce((sum, load) => sum + load.running, 0);
  const waiting = loads.reduce((sum, load) => sum + load.waiting, 0);
  const figures = [
    ['Servers', upWords(servers), toleranceIn(servers, log)],
    ['Agents', agents.length === 0 ? 'None' : upWords(agents), agentWords(agents)],
    ['Leader', leader ?? 'None', leader === null ? 'No jobs start' : termWords(log)],
    [
      'Running now',
      countText(running, 'run'),
      `${waiting === 0 ? 'None waits' : countText(waiting, 'waits', 'wait')} for capacity`,
    ],
  ];
  return (
    <section className="card flush" aria-label="Cluster">
      <div className="figures">
        {figures.map(([label, value, note]) => (
          <div key={label}>
            <span>{label}</span>
            <b className="one-line">{value}</b>
            <small>{note}</small>
          </div>
        ))}
      </div>
    </section>
  );
}

const termWords = (log: Servers | undefined): string =>
  log === undefined ? '' : `Term ${log.term.toLocaleString(locale)}`;

const upWords = (nodes: readonly Member[]): string =>
  `${nodes.filter(isLive).length.toLocaleString(locale)} of ${nodes.length.toLocaleString(locale)} up`;

function agentWords(agents: readonly Member[]): string {
  if (agents.length === 0) return 'The servers run all jobs';
  const wordsOf = (nodes: readonly Member[], state: string): readonly string[] => {
    const [first] = nodes;
    if (first === undefined) return [];
    return [nodes.length === 1 ? `${first.Name} is ${state}` : `${nodes.length.toLocaleString(locale)} are ${state}`];
  };
  const cordoned = agents.filter((node) => isLive(node) && node.cordon !== undefined);
  return [...wordsOf(agents.filter(isDead), 'down'), ...wordsOf(cordoned, 'cordoned')].join(', ');
}

/** Describes how many servers may fail. All voters count, whether online or not. */
function toleranceIn(servers: readonly Member[], log: Servers | undefined): string {
  const live = new Set(servers.filter(isLive).map(({ Name }) => Name));
  const voters = (log?.servers ?? []).filter(({ voter }) => voter).map((server) => server.node_name);
  const names = voters.length === 0 ? servers.map(({ Name }) => Name) : voters;
  return toleranceOf(names.length, names.filter((name) => live.has(name)).length);
}
