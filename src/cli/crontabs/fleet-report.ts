import { isJsonObject, type JsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, listOf, objectIn, objectsOf, withApi } from '../client/api-client.ts';
import type { ApiOptions } from '../program/shared.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { type Column, type Paint, painter, renderTable } from '../show/table.ts';
import { quantity } from '../show/words.ts';

export interface FleetOptions extends ApiOptions {
  readonly tag?: ReadonlyMap<string, string>;
  readonly full?: true;
}

/** The response of `GET /v1/crontabs`. */
export interface FleetReport {
  readonly text: string;
  readonly hosts: readonly JsonObject[];
  /** The lines. The same line on several hosts is listed once. */
  readonly lines: readonly JsonObject[];
  readonly notes: readonly JsonObject[];
  readonly timers: readonly JsonObject[];
  readonly cronJobs: readonly JsonObject[];
}

export async function readFleet(
  names: readonly string[],
  { tag = new Map() }: Pick<FleetOptions, 'tag'>,
  client: ApiClient,
): Promise<FleetReport> {
  const query = new URLSearchParams(names.length === 0 ? {} : { nodes: names.join(',') });
  for (const [key, value] of tag) query.set(`tags[${key}]`, value);
  const answer = await client.ask({ method: 'GET', path: `v1/crontabs?${query}`, about: 'the crontabs', timeoutMs: 0 });
  const report = objectIn(answer);
  return {
    text: answer.text,
    hosts: objectsOf(report, 'hosts'),
    lines: objectsOf(report, 'lines'),
    notes: objectsOf(report, 'notes'),
    timers: objectsOf(report, 'timers'),
    cronJobs: objectsOf(report, 'cron_jobs'),
  };
}

/** The title and the advice for each kind of line, in the order of the report. */
const sections = {
  both: ['Run by cron and by a job', 'To correct this, repeat: carillon fleet switch'],
  neither: ['Run by neither cron nor a job', 'They are comments, but their jobs are disabled or deleted'],
  ready: ['Can move to Carillon', ''],
  switched: ['Moved to Carillon', ''],
  dead: ['Dead', 'They stay in cron. Delete them, or correct them'],
  ignored: ['Ignored by cron', 'They stay ignored'],
  daemon: ['Start a background process', 'They stay in cron. Create a systemd service for each of them'],
  reboot: ['Run when the host starts', 'They stay in cron. Create a systemd service for each of them'],
  invalid: ["Can't be converted", 'They stay in cron'],
} as const;
type State = keyof typeof sections;
/** How the summary describes the lines in each state. */
const summaries: Readonly<Record<State, string>> = {
  both: 'run twice',
  neither: 'run nowhere',
  ready: 'can move to Carillon',
  switched: 'moved to Carillon',
  dead: 'dead',
  ignored: 'ignored by cron',
  daemon: 'start a background process',
  reboot: 'run when the host starts',
  invalid: "can't be converted",
};
const states = Object.keys(sections) as readonly State[];

const hostTexts: Readonly<Record<string, string>> = {
  cron: 'cron runs the lines',
  carillon: 'Carillon runs the lines',
  partly: 'partly switched',
  empty: 'no lines that can move',
  unfinished: 'switch not complete',
  offline: 'offline',
  not_managed: 'not allowed: set manage-crontabs',
  failed: 'failed',
};

/** Returns how many lines of a host are in this state. */
export const countIn = (host: JsonObject, state: State): number =>
  isJsonObject(host.lines) ? numberOf(host.lines, state) : 0;

/** Names a list of hosts: the first ones, and the number of the others. */
export function hostsText(names: readonly string[], most = 3): string {
  const more = names.length - most;
  const shown = more > 1 ? names.slice(0, most) : names;
  return `${shown.map(visible).join(', ')}${more > 1 ? ` and ${more} more` : ''}`;
}

export const hostsIn = ({ hosts }: FleetReport, state: string): readonly string[] =>
  hosts.filter((host) => textOf(host, 'state') === state).map((host) => textOf(host, 'node'));

/**
 * Returns the selected hosts whose crontabs are unknown, with the reason, such as `web2 (offline)`. Nodes that don't
 * manage crontabs, such as most servers, only count if they were selected by one of these names.
 */
export const missingHosts = (report: FleetReport, names: readonly string[]): readonly string[] => [
  ...withReason(hostsIn(report, 'offline'), 'offline'),
  ...withReason(hostsIn(report, 'failed'), 'crontabs not readable'),
  ...withReason(
    hostsIn(report, 'not_managed').filter((name) => names.includes(name)),
    'manage-crontabs not set',
  ),
];

const withReason = (hosts: readonly string[], reason: string): readonly string[] =>
  hosts.map((name) => `${visible(name)} (${reason})`);

const hostColumns: readonly Column[] = [
  'HOSTS',
  'STATE',
  ...['READY', 'SWITCHED', 'DEAD', 'IGNORED', 'OTHER'].map((title) => ({ title, align: 'right' }) as const),
];

/** Number of rows that a table has at first, so that the report of a large fleet stays readable. */
export const maxRows = 15;

/** What a shortened list says about the other entries. Empty if there are none. */
export const restText = (left: number): string =>
  left > 0 ? `and ${left} more. To list all: carillon fleet plan --full\n` : '';

interface HostRow {
  readonly text: string;
  readonly names: readonly string[];
  /** For each column, the numbers of lines of these hosts. */
  readonly counts: readonly (readonly number[])[];
}

/** For example: `74`, or `60–74` if the hosts have different numbers of lines. */
function rangeOf(numbers: readonly number[]): string {
  const [min, max] = [Math.min(...numbers), Math.max(...numbers)];
  return min === max ? String(min) : `${min}–${max}`;
}

function groupRows(rows: readonly HostRow[], keyOf: (row: HostRow) => string): readonly HostRow[] {
  const groups = new Map<string, HostRow[]>();
  for (const row of rows) groups.set(keyOf(row), [...(groups.get(keyOf(row)) ?? []), row]);
  return [...groups.values()].map((group) => ({
    text: group[0]?.text ?? '',
    names: group.flatMap(({ names }) => names),
    counts: (group[0]?.counts ?? []).map((_, column) => group.flatMap(({ counts }) => counts[column] ?? [])),
  }));
}

/**
 * Summarises all hosts in a line, and lists them. Hosts with the same state and the same numbers of lines share a row.
 * In a large fleet, all hosts with the same state share a row.
 */
function hostTable({ hosts }: FleetReport, isFull: boolean, paint: Paint): string {
  const rows = hosts.map((host): HostRow => {
    const state = textOf(host, 'state');
    const problem = textOf(host, 'problem');
    const counts = (['ready', 'switched', 'dead', 'ignored'] as const).map((name) => countIn(host, name));
    const others = states.reduce((sum, name) => sum + countIn(host, name), 0) - counts.reduce((a, b) => a + b, 0);
    return {
      text: `${hostTexts[state] ?? state}${problem === '' ? '' : `: ${problem}`}`,
      names: [textOf(host, 'node')],
      counts: [...counts, others].map((count) => [count]),
    };
  });
  const same = groupRows(rows, ({ text, counts }) => JSON.stringify([text, counts]));
  const shown = isFull || same.length <= maxRows ? same : groupRows(same, ({ text }) => text);
  const table = renderTable(
    hostColumns,
    shown.map(({ text, names, counts }) => [hostsText(names), visible(text), ...counts.map(rangeOf)]),
    paint,
  );
  return `${paint('bold', summaryOf(hosts))}\n\n${table}`;
}

/** For example: `3 hosts, 74 crontab lines: 70 can move to Carillon, 4 dead`. */
function summaryOf(hosts: readonly JsonObject[]): string {
  const counts = states.map((state) => ({ state, lines: hosts.reduce((sum, host) => sum + countIn(host, state), 0) }));
  const all = counts.reduce((sum, { lines }) => sum + lines, 0);
  const parts = counts.filter(({ lines }) => lines > 0).map(({ state, lines }) => `${lines} ${summaries[state]}`);
  const [title, details] = [`${quantity(hosts.length, 'host')}, ${quantity(all, 'crontab line')}`, parts.join(', ')];
  return details === '' ? title : `${title}: ${details}`;
}

const maxCommandLength = 70;

const shortened = (text: string): string =>
  text.length > maxCommandLength ? `${text.slice(0, maxCommandLength - 1)}…` : text;

/** In these states, the reason differs between the lines. */
const statesWithReasons: ReadonlySet<string> = new Set(['both', 'neither', 'switched', 'dead', 'ignored', 'invalid']);

/** Whether the line can move, and is on several hosts, so that it can run only once for all of them. */
const isRepeated = (line: JsonObject): boolean => textOf(line, 'state') === 'ready' && listOf(line, 'hosts').length > 1;

function lineTable(lines: readonly JsonObject[], paint: Paint): string {
  const hasReasons = lines.some(
    (line) => statesWithReasons.has(textOf(line, 'state')) && textOf(line, 'reason') !== '',
  );
  const hasHashes = lines.some(isRepeated);
  const more = [...(hasReasons ? ['REASON'] : []), ...(hasHashes ? ['HASH'] : [])];
  const columns = ['HOSTS', 'CRONTAB', 'SCHEDULE', 'USER', 'COMMAND', ...more];
  const rows = lines.map((line) => [
    hostsText(listOf(line, 'hosts'), listOf(line, 'hosts').length > 4 ? 1 : 3),
    `${visible(textOf(line, 'path'))}:${numberOf(line, 'line')}`,
    visible(textOf(line, 'schedule')),
    visible(textOf(line, 'user')),
    shortened(visible(textOf(line, 'command'))),
    ...(hasReasons ? [visible(textOf(line, 'reason'))] : []),
    ...(hasHashes ? [isRepeated(line) ? textOf(line, 'hash') : ''] : []),
  ]);
  return renderTable(columns, rows, paint);
}

/** The number of lines on all hosts. */
const totalOf = (lines: readonly JsonObject[]): number =>
  lines.reduce((sum, line) => sum + listOf(line, 'hosts').length, 0);

const headingOf = (title: string, lines: readonly JsonObject[], advice: string): string =>
  `${title}: ${quantity(totalOf(lines), 'line')}${advice === '' ? '' : `. ${advice}`}`;

/** A part of the report: a heading, and a table with a limited number of lines. */
function section(heading: string, lines: readonly JsonObject[], isFull: boolean, paint: Paint): string {
  const shown = isFull ? lines : lines.slice(0, maxRows);
  return `${paint('bold', heading)}\n${lineTable(shown, paint)}${restText(lines.length - shown.length)}`;
}

/** The report for people. */
export function planText(report: FleetReport, isFull: boolean, paint: Paint): string {
  const parts = [hostTable(report, isFull, paint)];
  for (const state of states) {
    const lines = report.lines.filter((line) => textOf(line, 'state') === state);
    if (lines.length > 0)
      parts.push(section(headingOf(sections[state][0], lines, sections[state][1]), lines, isFull, paint));
    if (lines.some(isRepeated))
      parts.push(
        'If a line is on several hosts, each of them will run its own job, as with cron. To run it only once in the fleet, use: carillon fleet switch --tag KEY=VALUE --once HASH\n',
      );
  }
  const secret = report.lines.filter((line) => line.has_password === true);
  if (secret.length > 0) {
    const advice = 'In the jobs, only admins can read it. To encrypt it, store it with: carillon secrets set';
    parts.push(section(headingOf('Contain a password', secret, advice), secret, isFull, paint));
  }
  const notes = isFull ? report.notes : report.notes.slice(0, maxRows);
  for (const note of notes)
    parts.push(`Note for ${hostsText(listOf(note, 'hosts'))}: ${visible(textOf(note, 'text'))}\n`);
  if (notes.length < report.notes.length) parts.push(restText(report.notes.length - notes.length));
  for (const [title, found] of [
    ['Timers of systemd that continue to run', report.timers],
    ["CronJobs of Kubernetes that continue to run. To import them, see 'carillon jobs import --help'", report.cronJobs],
  ] as const) {
    const names = found.map((one) => visible(textOf(one, 'text')));
    if (names.length > 0) parts.push(`${title}: ${hostsText(names, isFull ? names.length : maxRows)}\n`);
  }
  return parts.join('\n');
}

export async function showFleetStatus(names: readonly string[], options: FleetOptions, host: CliHost): Promise<void> {
  await withApi(options.api, host, async (client) => {
    const report = await readFleet(names, options, client);
    host.output.out(options.json ? `${report.text}\n` : statusText(report, painter(host)));
    checkStatus(report, names);
  });
}

/** Fails unless each line is known to run exactly once. */
function checkStatus(report: FleetReport, names: readonly string[]): void {
  const conflicts = (['both', 'neither'] as const).flatMap((state) =>
    withReason(
      report.hosts.filter((host) => countIn(host, state) > 0).map((host) => textOf(host, 'node')),
      `lines ${summaries[state]}`,
    ),
  );
  const all = [
    ...conflicts,
    ...missingHosts(report, names),
    ...withReason(hostsIn(report, 'unfinished'), 'switch not complete'),
  ];
  if (all.length > 0)
    throw new CliError(
      `check these hosts: ${all.join(', ')}`,
      conflicts.length > 0 ? exitCodes.crontabConflict : exitCodes.hostsMissing,
    );
}

function statusText(report: FleetReport, paint: Paint): string {
  const parts = [hostTable(report, false, paint)];
  for (const state of ['both', 'neither'] as const) {
    const lines = report.lines.filter((line) => textOf(line, 'state') === state);
    const [title, advice] = sections[state];
    if (lines.length > 0) parts.push(section(headingOf(title, lines, advice), lines, false, paint));
  }
  const isSwitched = new Set(
    report.hosts.filter((host) => countIn(host, 'switched') > 0).map((host) => textOf(host, 'node')),
  );
  const fresh = report.lines.filter(
    (line) => textOf(line, 'state') === 'ready' && listOf(line, 'hosts').some((name) => isSwitched.has(name)),
  );
  if (fresh.length > 0) {
    const advice = 'To move them too, repeat: carillon fleet switch';
    parts.push(section(headingOf('Still run by cron on hosts that were switched', fresh, advice), fresh, false, paint));
  }
  return parts.join('\n');
}
