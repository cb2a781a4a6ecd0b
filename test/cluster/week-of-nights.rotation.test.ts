import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { SkippingClock } from '../support/processes/skipping-clock.ts';
import { waitUntil } from '../support/wait-until.ts';
import { call } from './support/outbound.ts';

const STEP_MS = 120_000;
const folder = mkdtempSync(path.join(tmpdir(), 'carillon-week-'));
const fileOf = (name: string): string => path.join(folder, name);

let clock: SkippingClock;
let nodes: readonly NodeProcess[] = [];
const server = (): NodeProcess => nodes[0] ?? expect.fail('no server is running');

beforeAll(async () => {
  writeFileSync(fileOf('journal'), '');
  clock = await SkippingClock.start(Date.parse('2027-03-01T00:00:00Z'));
  const ownOptions = (name: string) => ({ env: clock.env, flags: [`--tag=host=${name}`] });
  nodes = await NodeProcess.startCluster({ servers: 1, agents: 1, flags: [fewThreads], ownOptions });
}, STEP_MS);

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.dispose()));
  clock.close();
  rmSync(folder, { recursive: true });
});

const carillon = (...words: readonly string[]) =>
  promisify(execFile)(path.resolve('bin/carillon'), [...words, `--api=${server().url}`]);

/** Each step passes on its name with all its inputs. A file with the name of the step makes it go wrong. */
function step(name: string, host: string, start: string | readonly string[]) {
  const isFirst = typeof start === 'string';
  const inputs = isFirst ? '$PARAM_DAY' : start.map((parent) => `$VALUE_${parent.toUpperCase()}`).join(',');
  const script = [
    '#!/bin/sh',
    `result="${name}(${inputs})"`,
    `if [ -e ${fileOf(name)} ]; then . ${fileOf(name)}; fi`,
    `echo "${name}=$result" >> "$CARILLON_VALUES"`,
    `echo "$PARAM_DAY $result" >> ${fileOf('journal')}`,
  ].join('\n');
  const params = [{ name: 'day', default: `\${run.date}` }];
  return {
    name,
    tags: { host },
    timezone: 'UTC',
    params,
    script,
    ...(isFirst ? { schedule: start } : { after: { jobs: start } }),
  };
}

const jobs = [
  step('orders', 's1', '0 1 * * *'),
  step('clean', 's1', ['orders']),
  step('enrich', 'a1', ['orders']),
  step('merge', 'a1', ['clean', 'enrich']),
  step('prices', 'a1', '30 1 * * *'),
  step('revenue', 's1', ['merge', 'prices']),
];

/** Returns the lines that these steps write for a day. `given` replaces the results of some steps. */
function linesOf(day: string, steps: readonly string[], given: Readonly<Record<string, string>> = {}): string[] {
  const { orders = `orders(${day})`, prices = `prices(${day})` } = given;
  const clean = `clean(${orders})`;
  const enrich = `enrich(${orders})`;
  const merge = `merge(${clean},${enrich})`;
  const results: Record<string, string> = {
    orders,
    clean,
    enrich,
    merge,
    prices,
    revenue: `revenue(${merge},${prices})`,
  };
  return steps.map((name) => `${day} ${results[name]}`);
}

const diamond = ['orders', 'clean', 'enrich', 'merge'];
const expected: string[] = [];
const journal = (): string[] => readFileSync(fileOf('journal'), 'utf8').split('\n').slice(0, -1);
const until = (what: string, isTrue: () => boolean | Promise<boolean>) =>
  waitUntil(isTrue, { what, deadlineMs: STEP_MS, intervalMs: 100 });

async function isIdle(): Promise<boolean> {
  const list = (state: string) => call<readonly unknown[]>(server(), 'GET', `/v1/executions?state=${state}`);
  return (await list('waiting')).length + (await list('running')).length === 0;
}

/** Waits for these lines, and checks that nothing else has run. */
async function expectRuns(lines: readonly string[]): Promise<void> {
  expected.push(...lines);
  await until(lines.join(', '), async () => journal().length >= expected.length && (await isIdle()));
  expect(journal().sort()).toEqual(expected.toSorted());
}

const skipTo = (day: string, time: string): Promise<void> => clock.skipTo(Date.parse(`${day}T${time}Z`) - 1_000);

async function playNight(day: string, given: Readonly<Record<string, string>> = {}): Promise<void> {
  await skipTo(day, '01:00');
  await expectRuns(linesOf(day, diamond, given));
  await skipTo(day, '01:30');
  await expectRuns(linesOf(day, ['prices', 'revenue'], given));
}

async function withDefect(name: string, defect: string, play: () => Promise<void>): Promise<void> {
  writeFileSync(fileOf(name), defect);
  await play();
  rmSync(fileOf(name));
}

const notDone = async (): Promise<readonly string[]> => {
  const { runs } = await call<{ runs: readonly { job: string }[] }>(server(), 'GET', '/v1/not-repeated-runs');
  return runs.map(({ job }) => job).sort();
};

it("one command repairs each bad night of a week, and later steps run once with that night's values", {
  timeout: 5 * STEP_MS,
}, async () => {
  const [hung, wrong, manual] = ['2027-03-02', '2027-03-03', '2027-03-04'] as const;
  writeFileSync(fileOf('jobs.json'), JSON.stringify({ jobs }));
  await carillon('apply', fileOf('jobs.json'), '--yes');
  await playNight('2027-03-01');

  await withDefect('clean', `touch ${fileOf('hangs')}; exec sleep 600`, async () => {
    await skipTo(hung, '01:00');
    await until('clean hangs', () => existsSync(fileOf('hangs')));
    await carillon('stop', 'clean');
    await expectRuns(linesOf(hung, ['orders', 'enrich']));
    await skipTo(hung, '01:30');
    await expectRuns(linesOf(hung, ['prices']));
  });
  await withDefect('orders', 'result=garbage', () => playNight(wrong, { orders: 'garbage' }));
  await withDefect('prices', 'exit 1', async () => {
    await skipTo(manual, '01:00');
    await expectRuns(linesOf(manual, diamond));
    await skipTo(manual, '01:30');
    await until('prices has failed', async () => (await notDone()).includes('prices'));
  });
  await playNight('2027-03-05');
  expect(await notDone()).toEqual(['clean', 'merge', 'prices', 'revenue', 'revenue']);

  await carillon('rerun', '--job', 'clean', '--for', hung, '--run');
  await expectRuns(linesOf(hung, ['clean', 'merge', 'revenue']));
  await carillon('jobs', 'done', 'prices', '--for', manual, '--value', 'prices=typed', '--run');
  await expectRuns(linesOf(manual, ['revenue'], { prices: 'typed' }));
  await playNight('2027-03-06');
  await carillon('rerun', '--job', 'orders', '--for', wrong, '--run');
  await expectRuns(linesOf(wrong, [...diamond, 'revenue']));
  await playNight('2027-03-07');
  expect(await notDone()).toEqual([]);
});
