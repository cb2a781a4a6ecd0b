import { textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type ApiClient, objectIn, objectsIn } from '../client/api-client.ts';
import { timeFormatFor } from '../client/time-zones.ts';
import { type ApiOptions, showAnswer } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { wordOf } from '../show/shell-words.ts';
import { type Cell, type Column, painter, renderTable, type StyleName } from '../show/table.ts';
import type { TimeFormat } from '../show/time-zone.ts';
import { jobPath } from './attempt-requests.ts';
import { shortAttemptColumns, shortAttemptRow } from './attempts.ts';
import { ALL_NODES, type JobNodes } from './node-requests.ts';

type Group = JobNodes['groups'][number];
type JobNode = JobNodes['nodes'][number];

export interface NodeOptions extends ApiOptions {
  readonly nodes?: true;
  readonly failing?: true;
  readonly withoutSuccess?: string;
  readonly node?: string;
}

export const asksForNodes = ({ nodes, failing, withoutSuccess, node }: NodeOptions): boolean =>
  [nodes, failing, withoutSuccess, node].some((option) => option !== undefined);

const styles: Readonly<Record<Group['state'], StyleName>> = {
  failed: 'red',
  lost: 'red',
  unaccounted: 'red',
  partly_done: 'yellow',
  disabled: 'yellow',
  skipped: 'yellow',
  dismissed: 'yellow',
  away: 'yellow',
  cordoned: 'yellow',
  slow: 'yellow',
  blocked: 'yellow',
  overdue: 'yellow',
  paused: 'yellow',
  stopped: 'yellow',
  missed: 'yellow',
  new: 'yellow',
  fine: 'green',
};

const groupColumns: readonly Column[] = [
  { title: 'NODES', align: 'right' },
  'LATEST RESULT',
  'SINCE',
  'LAST SUCCESS',
  { title: 'NAMES', ifNarrow: 'below' },
];

export function groupsTable(groups: readonly Group[], time: TimeFormat, host: CliHost): string {
  const rows = groups.map(({ count, state, title, since, last_success: success, names }): readonly Cell[] => [
    String(count),
    { text: title, style: styles[state] },
    time(since ?? ''),
    success === null ? 'never' : time(success),
    names,
  ]);
  return renderTable(groupColumns, rows, painter(host));
}

/** The table of nodes in `status JOB`, and the commands that lead on from it. */
export function nodesText(nodes: JobNodes, time: TimeFormat, host: CliHost, isAtWork = false): string {
  const { job, totals, groups } = nodes;
  if (totals.nodes === 0) return '\nNo node matches the tags of the job\n';
  const name = wordOf(job);
  const failed = groups.find(({ state }) => state === 'failed')?.example;
  const example = failed ?? groups[0]?.example;
  // `--failed-nodes` only repeats the latest work of a node, once the job's runs have ended. Earlier work has its own advice, below its list.
  const lacksLatestWork = ({ state, since, last_success: success }: Group): boolean =>
    state === 'stopped' || (state === 'missed' && (success === null || since === null || success <= since));
  const hints = [
    !isAtWork &&
      groups.some(lacksLatestWork) &&
      `To repeat what was missed or stopped: carillon rerun ${name} --failed-nodes`,
    failed !== undefined && `To list the failing nodes: carillon status ${name} --failing`,
    failed?.execution !== undefined && `To print an output: carillon logs ${name} ${wordOf(failed.execution)}`,
    example !== undefined && `To see the history of a node: carillon status ${name} --node ${wordOf(example.node)}`,
  ];
  const lines = hints.filter((hint) => hint !== false).map((hint) => `${visible(hint)}\n`);
  // If the heading names other trouble, "Failing on 0" would seem to contradict it.
  const failing =
    totals.failed === 0 && nodes.trouble !== undefined ? '' : `Failing on ${totals.failed} of ${totals.nodes} nodes\n`;
  return `\n${failing}${groupsTable(groups, time, host)}${lines.join('')}`;
}

const LONGEST_RUNNING = 3;

/** A node that hangs is fine in the table until it has an alarm, or the job is due again. */
export async function readRunningLines(client: ApiClient, job: string, time: TimeFormat): Promise<readonly string[]> {
  const query = new URLSearchParams({ job, state: 'running', _order: 'ASC', _end: String(LONGEST_RUNNING + 1) });
  const answer = await client.ask({ method: 'GET', path: `v1/executions?${query}`, about: `job ${visible(job)}` });
  return objectsIn(answer).map((attempt, at) =>
    at < LONGEST_RUNNING
      ? `Running on ${textOf(attempt, 'node_name')} since ${time(textOf(attempt, 'started_at'))}`
      : 'Running on further nodes, which have started since',
  );
}

const nodeColumns: readonly Column[] = [
  'NODE',
  'STATE',
  { title: 'IN A ROW', align: 'right' },
  'SINCE',
  'LAST SUCCESS',
  { title: 'ERROR', ifNarrow: 'below' },
];

function nodeRow(one: JobNode, time: TimeFormat): readonly Cell[] {
  const { node, state, absence = state, since, failures_in_row: failures, last_success: success } = one;
  return [
    node,
    { text: absence === state ? state : `${state}, ${absence}`, style: styles[state] },
    failures === 0 ? '' : String(failures),
    time(since ?? ''),
    success === null ? 'never' : time(success.at),
    failures === 0 ? '' : (one.last_failure?.error ?? ''),
  ];
}

/** Lists the selected nodes of a job, or the history of one of them. */
export async function showNodes(job: string, options: NodeOptions, host: CliHost): Promise<void> {
  const { nodes, failing, withoutSuccess, node } = options;
  const about = `job ${visible(job)}`;
  if (node !== undefined) {
    if (nodes || failing || withoutSuccess !== undefined)
      throw new CliError('--node cannot be used together with --nodes, --failing or --without-success');
    return showHistory(job, node, options, host);
  }
  const query = new URLSearchParams({
    _end: ALL_NODES,
    ...(failing && { failing: 'true' }),
    ...(withoutSuccess !== undefined && { no_success_since: withoutSuccess }),
  });
  await showAnswer({ path: jobPath(job, `/nodes?${query}`), about }, options, host, async (answer, client) => {
    const { totals, nodes: selected } = objectIn(answer);
    if (totals.nodes === 0)
      throw new CliError(
        `${about} has no table of nodes: only jobs that run on all of several matching nodes have one`,
      );
    if (selected.length === 0) return host.output.error(`None of the ${totals.nodes} nodes is selected\n`);
    const time = await timeFormatFor(client, job);
    const rows = selected.map((one) => nodeRow(one, time));
    host.output.out(renderTable(nodeColumns, rows, painter(host)));
  });
}

async function showHistory(job: string, node: string, options: ApiOptions, host: CliHost): Promise<void> {
  const path = jobPath(job, `/nodes/${encodeURIComponent(node)}` as const);
  await showAnswer(
    { path, about: `job ${visible(job)} on ${visible(node)}` },
    options,
    host,
    async (answer, client) => {
      const { node: row, attempts } = objectIn(answer);
      const time = await timeFormatFor(client, job);
      const rows = attempts.map((attempt) => shortAttemptRow(attempt, host.clock.nowMs(), time));
      host.output.out(renderTable(nodeColumns, [nodeRow(row, time)], painter(host)));
      if (rows.length > 0) host.output.out(`\n${renderTable(shortAttemptColumns, rows, painter(host))}`);
    },
  );
}
