import type { Command } from 'commander';
import { numberOf, textOf } from '../../encoding/json-object.ts';
import { formatDuration } from '../../state/schedules/local-time.ts';
import type { Answer } from '../client/answer-types.ts';
import { objectIn, objectsOf } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, showAnswer } from '../program/shared.ts';
import type { CliHost } from '../program/types.ts';
import { type Column, painter, renderTable, shownTime } from '../show/table.ts';

export function addLoadCommand(program: Command, host: CliHost): void {
  const load = program
    .command('load')
    .description(
      "Show how many nodes and pools will be busy in each hour of the next day, according to the schedules and usual durations of the jobs, and which jobs have suddenly slowed down. For gradual changes, use 'carillon runs JOB --since 90d'",
    )
    .summary('Show the expected load of the next 24 hours')
    .usage('[options]');
  addApiOptions(load).action((options: ApiOptions) => showLoad(options, host));
}

const hourMs = 3_600_000;

async function showLoad(options: ApiOptions, host: CliHost): Promise<void> {
  await showAnswer({ path: 'v1/forecast/load', about: 'the load' }, options, host, (answer) => {
    const load = objectIn(answer);
    const pools = objectsOf(load, 'pools').filter(({ size }) => typeof size === 'number');
    const columns: readonly Column[] = [
      'FROM',
      { title: 'BUSY NODES', align: 'right' },
      { title: 'RUNS', align: 'right' },
      ...pools.map((pool): Column => ({ title: `POOL ${textOf(pool, 'name')}`, align: 'right' })),
    ];
    const perHour = hourMs / (1_000 * Math.max(1, numberOf(load, 'step_seconds')));
    const mostIn = (list: unknown, hour: number): number =>
      Math.max(0, ...numbersIn(list).slice(hour * perHour, (hour + 1) * perHour));
    const fromMs = Date.parse(textOf(load, 'from'));
    const rows = Array.from({ length: Math.ceil(numbersIn(load.runs).length / perHour) }, (_, hour) => [
      shownTime(new Date(fromMs + hour * hourMs).toISOString()),
      `${mostIn(load.busy_nodes, hour)} of ${numberOf(load, 'matching_nodes') || numberOf(load, 'nodes')}`,
      String(mostIn(load.runs, hour)),
      ...pools.map((pool) => `${mostIn(pool.runs, hour)} of ${numberOf(pool, 'size')}`),
    ]);
    const slower = objectsOf(load, 'slower').map((job) => [
      textOf(job, 'job'),
      durationOf(job, 'before_ms'),
      durationOf(job, 'now_ms'),
    ]);
    const changes = rows.filter((row, hour) => row.slice(1).join() !== rows[hour - 1]?.slice(1).join());
    host.output.out(renderTable(columns, changes, painter(host)));
    host.output.out(`These are the hourly peaks of the next ${rows.length} hours. Each row lasts until the next.\n`);
    if (slower.length > 0) host.output.out(`\n${renderTable(slowerColumns, slower, painter(host))}`);
  });
}

const slowerColumns: readonly Column[] = [
  'GETTING SLOWER',
  { title: 'BEFORE', align: 'right' },
  { title: 'NOW', align: 'right' },
];

const durationOf = (job: Answer<'GET /v1/forecast/load'>['slower'][number], key: 'before_ms' | 'now_ms'): string =>
  formatDuration(numberOf(job, key));
const numbersIn = (list: unknown): readonly number[] =>
  Array.isArray(list) ? list.filter((one) => typeof one === 'number') : [];
