import { expect, it, onTestFinished } from 'vitest';
import { cli, noTerminal } from '../support/cli/cli.ts';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needsPostgres, PostgresServer } from '../support/services/postgres.ts';
import { waitUntil } from '../support/wait-until.ts';
import { leaderOf } from './support/fleet/leader.ts';

const DAYS = 30;
const days = Array.from({ length: DAYS }, (_, at) => `2025-06-${String(at + 1).padStart(2, '0')}`);

const schema = `
  create table orders as
    select date '2025-06-01' + n % ${DAYS} as day, n % 7 as customer, n as cents from generate_series(1, 3000) as n;
  create table staging (customer int, cents int);
  create table totals (day date, customer int, cents int);
  create table steps (name text, at timestamptz default clock_timestamp());`;

/** Only the first step selects a day, so a load that reads another night's rows stores them under its own date. */
const steps = {
  extract: "truncate staging; insert into staging select customer, cents from orders where day = '$DAY'",
  convert: 'update staging set cents = cents * 2',
  load: "insert into totals select '$DAY', customer, sum(cents) from staging group by customer",
};

const totals = 'select * from totals order by 1, 2';

it('a backfill through one staging table gives the rows of single nights, although the leader is killed', {
  ...needsPostgres,
  timeout: 600_000,
}, async () => {
  const database = new PostgresServer();
  onTestFinished(() => database.stop());
  await database.start();
  const nights = days.flatMap((day) => Object.values(steps).map((sql) => `${sql.replace('$DAY', day)};`));
  const expected = database.query([schema, ...nights, `${totals}; truncate totals`].join('\n'));
  expect(expected).toHaveLength(DAYS * 7);

  const nodes = await NodeProcess.startCluster({ servers: 3, agents: 1, flags: [fewThreads] });
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.dispose()))));
  const leader = await leaderOf(nodes.slice(0, 3));
  const carillon = async (words: readonly string[], input = ''): Promise<void> => {
    const { exitCode, error } = await cli(words, { environment: { CARILLON_API: leader.url } }, 0, noTerminal, input);
    expect(exitCode, error).toBe(0);
  };
  const jobs = Object.entries(steps).map(([name, sql], at) => ({
    name,
    ...(at === 0 ? { schedule: '0 2 * * *', timezone: 'UTC' } : { after: Object.keys(steps)[at - 1] }),
    node: 'a1',
    env: { DAY: `\${run.date}` },
    command: `${database.psql} -c "insert into steps values ('${name}'); ${sql}"`,
  }));
  await carillon(['apply', '-', '--yes'], JSON.stringify(jobs));
  await carillon(['jobs', 'backfill', 'extract', '--from', '2025-06-01', '--to', '2025-06-30', '--run']);

  const untilLoaded = (count: number) =>
    waitUntil(() => Number(database.query("select count(*) from steps where name = 'load'")[0]) >= count, {
      what: `${count} days are loaded`,
      deadlineMs: 240_000,
      intervalMs: 200,
    });
  await untilLoaded(DAYS / 3);
  await leader.kill();
  expect(database.query(totals).length).toBeLessThan(expected.length);
  await untilLoaded(DAYS);
  expect(database.query(totals)).toEqual(expected);
  expect(database.query('select name from steps order by at')).toEqual(days.flatMap(() => Object.keys(steps)));

  // These times include the start of a shell and of psql. The longest one is that of the election.
  const gapsMs = database.query(`
    select round(1000 * extract(epoch from gap)) from (select name, at - lag(at) over (order by at) as gap from steps) as gaps
    where name = 'extract' and gap is not null order by gap`);
  console.log(`From the last step of a cycle to the first of the next one, in ms: ${gapsMs.join(' ')}`);
});
