import type { Command } from 'commander';
import { numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import type { Listed } from '../client/answer-types.ts';
import { objectIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions, showList } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import type { Column } from '../show/table.ts';

const columns: readonly Column[] = [
  'POOL',
  { title: 'SIZE', align: 'right' },
  { title: 'JOBS', align: 'right' },
  { title: 'RUNNING', align: 'right' },
  { title: 'WAITING', align: 'right' },
  'RATE',
];

interface PoolOptions extends ApiOptions {
  readonly rate?: string;
}

export function addPoolsCommand(program: Command, host: CliHost): void {
  const pools = program.command('pools').description('Limit the number of concurrent attempts across several jobs');
  addApiOptions(
    pools.command('list').description('List the pools with their running and waiting attempts').usage('[options]'),
  ).action((options: ApiOptions) => showList({ path: 'v1/pools', about: 'the pools', columns, rowOf }, options, host));
  addApiOptions(
    pools
      .command('set <pool> <size>')
      .description('Set the maximum number of concurrent attempts in a pool')
      .usage('<pool> <size> [options]')
      .option('--rate <rate>', 'Also limit how many attempts start, evenly spaced: 5/s, 100/m, 1000/h, or none'),
  ).action((pool: string, size: string, options: PoolOptions) => {
    if (!/^\d+$/.test(size))
      throw new CliError(`pools set: "${size}" is not a valid size: expected a whole number, such as 5`);
    return changePool('PUT', pool, size, options, host);
  });
  addApiOptions(
    pools
      .command('remove <pool>')
      .description('Remove the limit of a pool; its jobs then run without a limit')
      .usage('<pool> [options]'),
  ).action((pool: string, options: ApiOptions) => changePool('DELETE', pool, null, options, host));
}

const rowOf = (pool: Listed<'GET /v1/pools'>) => [
  textOf(pool, 'name'),
  sizeOf(pool),
  ...(['jobs', 'running', 'waiting'] as const).map((key) => String(numberOf(pool, key))),
  pool.rate ?? '-',
];

const sizeOf = (pool: Listed<'GET /v1/pools'>): string => (typeof pool.size === 'number' ? String(pool.size) : 'any');

async function changePool(
  method: 'PUT' | 'DELETE',
  name: string,
  size: string | null,
  { api, json, rate }: PoolOptions,
  host: CliHost,
): Promise<void> {
  await withApi(api, host, async (client) => {
    const path = `v1/pools/${encodeURIComponent(name)}` as const;
    const body =
      size === null ? {} : { body: JSON.stringify({ size: Number(size), rate: rate === 'none' ? '' : rate }) };
    const answer = await client.ask({ method, path, about: `the pool ${name}`, ...body });
    const pool = objectIn(answer);
    const most = size === null ? 'no limit on concurrent attempts' : `at most ${sizeOf(pool)} concurrent attempts`;
    const pace = pool.rate === undefined ? '' : `, and starts at most ${visible(pool.rate)}`;
    host.output.out(json ? `${answer.text}\n` : `The pool ${visible(name)} has ${most}${pace}\n`);
  });
}
