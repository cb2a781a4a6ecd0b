import type { ReactNode } from 'react';
import { Link } from 'wouter';
import type { Member, NodeList, Servers } from '../../../../dist/api-types.d.ts';
import { countText, locale } from '../../format/formats.ts';
import { isLive, toleranceOf } from '../../format/member.ts';

type Totals = NodeList['totals'];

interface Props {
  readonly servers: readonly Member[];
  readonly totals: Totals;
  /** Null if there is none, and undefined if that isn't known. */
  readonly leader: string | null | undefined;
  readonly log: Servers | undefined;
}

/** The state of the whole cluster in four figures. */
export function Figures({ servers, totals, leader, log }: Props) {
  const { running, waiting } = totals;
  const agents = totals.agents - totals.left;
  const figures: readonly (readonly [label: string, value: string, note: ReactNode])[] = [
    [
      'Servers',
      upWords(servers.filter(isLive).length, servers.length),
      log === undefined && leader !== null ? '' : toleranceIn(servers, log),
    ],
    ['Agents', agents === 0 ? 'None' : upWords(totals.up, agents), <AgentNote key="note" totals={totals} />],
    ['Leader', leader === null ? 'None' : (leader ?? '–'), leader === null ? 'No jobs start' : termWords(log)],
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

const upWords = (up: number, all: number): string => `${up.toLocaleString(locale)} of ${all.toLocaleString(locale)} up`;

/** Agents that were shut down are at the end of the list, which may have many pages, so the note links to them. */
function AgentNote({ totals }: Pick<Props, 'totals'>) {
  const words = totals.agents === totals.left ? 'The servers run all jobs' : agentWords(totals);
  if (totals.left === 0) return words;
  return (
    <>
      {words !== '' && `${words}, `}
      <Link className="link" href="/nodes?q=left+the+cluster">
        {countText(totals.left, 'has', 'have')} left
      </Link>
    </>
  );
}

function agentWords({ down, cordoned }: Totals): string {
  const wordsOf = ({ count, name }: Totals['down'], state: string): readonly string[] => {
    if (count === 0) return [];
    return [count === 1 ? `${name} is ${state}` : `${count.toLocaleString(locale)} are ${state}`];
  };
  return [...wordsOf(down, 'down'), ...wordsOf(cordoned, 'cordoned')].join(', ');
}

/** Describes how many servers may fail. All voters count, whether online or not. */
function toleranceIn(servers: readonly Member[], log: Servers | undefined): string {
  const live = new Set(servers.filter(isLive).map(({ Name }) => Name));
  const voters = (log?.servers ?? []).filter(({ voter }) => voter).map((server) => server.node_name);
  const names = voters.length === 0 ? servers.map(({ Name }) => Name) : voters;
  return toleranceOf(names.length, names.filter((name) => live.has(name)).length);
}
