import { Prng } from '../../bench/support/prng.ts';

/* Two teams whose jobs fail on the same database, default recipients, and receivers that break. */

export const teams = ['shop', 'payroll'] as const;
export type Team = (typeof teams)[number];

/** The part of each URL that only admins may see. */
export const SECRET = 'SECRET';

export interface Receiver {
  /** As in `notify.to`. */
  readonly to: string;
  /** The URL or the address at which its messages arrive. */
  readonly address: string;
  /** How problems name it. */
  readonly label: string;
  readonly isPerson: boolean;
  /** Null if it can be a default recipient. */
  readonly team: Team | null;
}

function chat(name: string, team: Team | null): Receiver {
  const to = `webhook:${name}`;
  return { to, address: `http://chat.example/${name}/${SECRET}`, label: to, isPerson: true, team };
}

function url(kind: 'slack' | 'webhook', host: string, team: Team | null): Receiver {
  const address = `http://${host}.example/${SECRET}`;
  return {
    to: `${kind}:${address}`,
    address,
    label: `${kind}:http://${host}.example/***`,
    isPerson: kind === 'slack',
    team,
  };
}

function mail(address: string, team: Team | null): Receiver {
  return { to: `mail:${address}`, address, label: `mail:${address}`, isPerson: true, team };
}

/** The hosts and addresses of a team contain this text, and so does the output of its jobs. No other team may see it. */
export const markOf = (team: Team): string => `private-${team}`;

export const receivers: readonly Receiver[] = [
  chat('ops', null),
  chat('backup', null),
  mail('ops@example.com', null),
  url('webhook', 'pager', null),
  ...teams.flatMap((team) => [
    chat(team, team),
    url('slack', `slack.${markOf(team)}`, team),
    url('webhook', `pager.${markOf(team)}`, team),
    mail(`all@${markOf(team)}.example`, team),
  ]),
];

export interface Job {
  readonly name: string;
  readonly team: Team;
  readonly recipients: readonly Receiver[] | 'default' | 'none';
  /** The runs, in their order. */
  readonly runs: readonly { readonly atS: number; readonly fails: boolean }[];
}

/**
 * `rejects`: with 404, and a response that quotes the request. `is down`: it refuses connections. `is picky`: it rejects
 * some messages, and accepts them at the next attempt.
 */
export const defects = ['rejects', 'is down', 'is picky'] as const;

export interface Breakage {
  readonly receiver: Receiver;
  readonly defect: (typeof defects)[number];
  readonly fromS: number;
  /** Infinite if it is never repaired. */
  readonly untilS: number;
}

export interface Scenario {
  readonly seed: number;
  readonly servers: number;
  readonly defaults: readonly Receiver[];
  readonly defaultsAtS: number;
  readonly jobs: readonly Job[];
  readonly breakages: readonly Breakage[];
  readonly killLeaderAtS: number | null;
}

/** After this time, no job runs, and nothing breaks or is repaired. */
export const LAST_ACTION_S = 400;
const FIRST_ACTION_S = 20;

export function drawScenario(seed: number): Scenario {
  const random = new Prng(seed);
  const isOneIn = (cases: number): boolean => random.below(cases) === 0;
  const timeS = (): number => FIRST_ACTION_S + random.below(LAST_ACTION_S - FIRST_ACTION_S);
  const someOf = (team: Team | null, oneIn: number): readonly Receiver[] =>
    receivers.filter((one) => one.team === team && isOneIn(oneIn));
  const drawJob = (team: Team, letter: string): Job => {
    const own = isOneIn(2) ? someOf(team, 2) : [];
    const times = Array.from({ length: 1 + random.below(4) }, timeS).sort((a, b) => a - b);
    const runs = [...new Set(times)].map((atS) => ({ atS, fails: !isOneIn(3) }));
    return {
      name: `${team}-${letter}`,
      team,
      recipients: own.length > 0 ? own : isOneIn(5) ? 'none' : 'default',
      runs,
    };
  };
  const drawBreakage = (receiver: Receiver): Breakage => {
    const [fromS = 0, untilS = 0] = [isOneIn(2) ? 0 : timeS(), timeS()].sort((a, b) => a - b);
    const defect = defects[random.below(defects.length)] ?? 'rejects';
    return { receiver, defect, fromS, untilS: isOneIn(2) ? Number.POSITIVE_INFINITY : untilS };
  };
  const servers = isOneIn(4) ? 3 : 1;
  const withoutDefault = someOf(null, 4);
  return {
    seed,
    servers,
    defaults: receivers.filter((one) => one.team === null && !withoutDefault.includes(one)),
    defaultsAtS: isOneIn(3) ? timeS() : 10,
    jobs: teams.flatMap((team) => ['a', 'b', 'c'].map((letter) => drawJob(team, letter))),
    breakages: receivers.filter(({ team }) => isOneIn(team === null ? 2 : 3)).map(drawBreakage),
    killLeaderAtS: isOneIn(3) ? timeS() : null,
  };
}
