import type { Operations } from '../../../../dist/api-types.d.ts';

export type Report = Operations['GET /v1/crontabs']['answer'];
type Host = Report['hosts'][number];
export type Line = Report['lines'][number];

/** The title and the advice for each kind of line, in the order of the page. */
export const lineKinds = {
  both: ['Run by cron and by a job', 'Switch these hosts again to correct this'],
  neither: ['Run by neither cron nor a job', 'They are comments, but their jobs are disabled or deleted'],
  ready: ['Can move to Carillon', 'Cron runs them now'],
  switched: ['Moved to Carillon', 'They are comments in cron, and their jobs are enabled'],
  dead: ['Dead', 'They stay in cron. Delete them, or correct them'],
  ignored: ['Ignored by cron', 'They stay ignored'],
  daemon: ['Start a background process', 'They stay in cron. Create a systemd service for each of them'],
  reboot: ['Run when the host starts', 'They stay in cron. Create a systemd service for each of them'],
  invalid: ["Can't be converted", 'They stay in cron'],
} as const satisfies Record<Line['state'], readonly [title: string, advice: string]>;

export const hostStates = {
  cron: 'Cron runs the lines',
  carillon: 'Carillon runs the lines',
  partly: 'Partly switched',
  empty: 'No lines that can move',
  unfinished: 'Switch not complete',
  offline: 'Offline',
  not_managed: 'Not allowed by the node',
  failed: "Couldn't read the crontabs",
} as const satisfies Record<Host['state'], string>;

export interface HostGroup {
  readonly names: readonly string[];
  readonly host: Host;
}

/** Combines hosts with the same state and the same numbers of lines, because a fleet may have hundreds of hosts. */
export function groupHosts(hosts: readonly Host[]): readonly HostGroup[] {
  const groups = new Map<string, { readonly host: Host; readonly names: string[] }>();
  for (const host of hosts) {
    const { node, ...others } = host;
    const key = JSON.stringify(others);
    const group = groups.get(key) ?? { host, names: [] };
    group.names.push(node);
    groups.set(key, group);
  }
  return [...groups.values()];
}

/** Names the first hosts of a list, and the number of the others. `count`: that of all, if `names` only has the first. */
export function hostNames(names: readonly string[], most = 3, count = names.length): string {
  const more = count - most;
  return more > 1 ? `${names.slice(0, most).join(', ')} and ${more} more` : names.join(', ');
}

/** The number of lines on all hosts. */
export const countLines = (lines: readonly Line[]): number => lines.reduce((sum, { hosts }) => sum + hosts.length, 0);
