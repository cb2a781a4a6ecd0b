import type { Command } from 'commander';
import { type JsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { runWord } from '../../state/runs/explanations/run-words.ts';
import { formatDuration } from '../../state/schedules/local-time.ts';
import { type ApiClient, codeOf, objectIn, objectsIn, objectsOf, refusalOf, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import {
  type Cell,
  type Column,
  painter,
  renderTable,
  type StyleName,
  shownDuration,
  shownTime,
} from '../show/table.ts';
import { notDoneText } from './not-done.ts';

export function addChainCommand(program: Command, host: CliHost): void {
  const chain = program
    .command('chain <run>')
    .description(
      'Show all runs that have triggered each other, on one time axis: what waited for what, what was late, and where the chain stopped. Takes the ID of one of its runs, or the name of a job for its latest run',
    )
    .summary('Show the runs of a chain of jobs on one time axis')
    .usage('<run> [options]');
  addApiOptions(chain).action((run: string, options: ApiOptions) => showChain(run, options, host));
}

async function showChain(run: string, { api, json }: ApiOptions, host: CliHost): Promise<void> {
  await withApi(api, host, async (client) => {
    const answer = await findChain(client, run);
    if (json) {
      host.output.out(`${answer.text}\n`);
      return;
    }
    const chain = objectIn(answer);
    const runs = objectsOf(chain, 'runs');
    const axis = { fromMs: Date.parse(textOf(chain, 'from')), toMs: Date.parse(textOf(chain, 'to')) };
    const rows = runs.map((one) => rowOf(one, runs, axis));
    host.output.out(`${visible(textOf(chain, 'answer'))}\n\n${renderTable(columns, rows, painter(host))}`);
    const missing = objectsOf(chain, 'not_repeated');
    const jobs = missing.map(({ job }) => `--job ${job}`).join(' ');
    const times = missing.map(({ scheduled_at: at }) => at).sort();
    const selection = `--from ${times[0]} --to ${times.at(-1)} ${jobs}`;
    host.output.out(notDoneText({ total: missing.length, runs: missing }, selection, shownTime, host));
    if (chain.complete === false) host.output.error(`The chain has more runs. Only ${runs.length} are shown\n`);
  });
}

const about = 'the chain';

async function findChain(client: ApiClient, run: string) {
  const request = (id: string) =>
    ({ method: 'GET', path: `v1/runs/${encodeURIComponent(id)}/chain?timezone=UTC`, about }) as const;
  const answer = await client.send(request(run));
  if (answer.status === 200) return answer;
  if (codeOf(answer) !== 'run_not_found') throw refusalOf(answer, about);
  const query = new URLSearchParams({ job: run, _start: '0', _end: '1' });
  const attempts = await client.ask({ method: 'GET', path: `v1/executions?${query}`, about: `job ${visible(run)}` });
  const [latest] = objectsIn(attempts);
  if (latest === undefined)
    throw new CliError(`${visible(run)} is neither the ID of a stored run, nor a job that has run`, exitCodes.notFound);
  return await client.ask(request(textOf(latest, 'run')));
}

const columns: readonly Column[] = [
  'JOB',
  'STATE',
  'STARTED',
  { title: 'TOOK', align: 'right' },
  'TIME',
  'AFTER',
  'WHY',
];

const styles: Readonly<Record<string, StyleName>> = { succeeded: 'green', failed: 'red', lost: 'red', running: 'cyan' };

interface Axis {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Number of characters of the time axis. */
const axisWidth = 32;

function rowOf(run: JsonObject, runs: readonly JsonObject[], axis: Axis): readonly Cell[] {
  const state = textOf(run, 'state');
  const [started, ended] = [textOf(run, 'started_at'), textOf(run, 'ended_at')];
  const parents = Array.isArray(run.after) ? run.after.map((at) => textOf(runs[Number(at)] ?? {}, 'job')) : [];
  const lateMs = numberOf(run, 'late_ms');
  const late = lateMs === 0 ? '' : `${formatDuration(lateMs)} late: ${textOf(run, 'delay')}`;
  return [
    textOf(run, 'job'),
    { text: runWord(state, run), style: styles[state] },
    shownTime(started),
    shownDuration(started, ended),
    barOf(started, ended, axis),
    [...new Set(parents)].join(' '),
    textOf(run, 'reason') || late,
  ];
}

/** Draws when the run was active, such as `····████····`. */
function barOf(started: string, ended: string, { fromMs, toMs }: Axis): string {
  if (started === '') return '·'.repeat(axisWidth);
  const placeOf = (atMs: number): number => ((atMs - fromMs) / Math.max(1, toMs - fromMs)) * axisWidth;
  const from = Math.min(axisWidth - 1, Math.max(0, Math.floor(placeOf(Date.parse(started)))));
  const end = ended === '' ? axisWidth : Math.round(placeOf(Date.parse(ended)));
  const length = Math.min(axisWidth - from, Math.max(1, end - from));
  return '·'.repeat(from) + '█'.repeat(length) + '·'.repeat(axisWidth - from - length);
}
