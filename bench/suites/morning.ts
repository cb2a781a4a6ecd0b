import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Pool } from 'undici';
import { limits as preparation } from '../../actors/api/runs/report/prepared-outcomes.ts';
import { assert } from '../../src/common/assert.ts';
import type { Effort } from '../frame/effort.ts';
import { atMost, type Findings, type Reading } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import type { Suite } from '../frame/suite.ts';
import { customerJob, type Night, writeNight } from '../morning/night.ts';
import { ask, openPool } from '../support/http.ts';
import { carillon, choosePorts, NodeProcess } from '../support/node-process.ts';

const MINUTE_MS = 60_000;
const job = customerJob(1);

export const morningSuite: Suite = {
  name: 'morning',
  about: 'everyday commands and the requests of pages, after hourly jobs have run for a day and then all failed',
  isOptional: true,
  async open(scope, effort) {
    const lastDueMs = (Math.floor(Date.now() / MINUTE_MS) - 1) * MINUTE_MS;
    const night = { node: 'bench', jobs: effort.amount(20_000, 30), hours: effort.amount(25, 3), lastDueMs };
    const name = `${night.jobs} jobs with ${night.jobs * night.hours} runs`;
    return [{ type: 'experiment', name, run: () => measure(scope, effort, night) }];
  },
};

async function command(...args: readonly string[]): Promise<string> {
  const [program = '', ...first] = carillon.command;
  const options = { env: { PATH: process.env.PATH }, maxBuffer: 1 << 30 };
  const { stdout, stderr } = await promisify(execFile)(program, [...first, ...args], options);
  return stdout + stderr;
}

/** The commands, each with a text that only a true total can produce. */
const commandsFor = ({ jobs }: Night): readonly (readonly [words: string, expected: string])[] => [
  ['runs', `${jobs.toLocaleString('en')} failed`],
  ['status', `${jobs} failing`],
  ['problems', ` ${jobs} `],
  ['jobs list', customerJob(jobs - 1)],
  [`status ${job}`, 'failed'],
  [`why ${job}`, 'failed'],
  ['rerun --not-done', `these ${jobs} runs`],
];

/** The requests that each page sends when it is opened. */
function pagesFor(problem: string): Readonly<Record<string, readonly string[]>> {
  const period = `from=${new Date(Date.now() - 86_400_000).toISOString()}&to=${new Date().toISOString()}`;
  const counts = ['status=failed', 'status=success', 'disabled=true', 'not_repeated=true'];
  const notDone = 'not-repeated-runs?limit=5';
  return {
    Jobs: ['jobs?_start=0&_end=100&runs=20', ...counts.map((filter) => `jobs?${filter}&_end=0`), 'problems?_end=0'],
    Runs: [`runs/summary?${period}`, `runs?${period}&_end=50`, notDone, 'queues'],
    Problems: ['problems', 'resolved-problems', notDone, 'queues'],
    'of a problem': [`problems/${problem}`],
    'of a job': [`jobs/${job}`, `executions?job=${job}`, `problems?job=${job}`, `${notDone}&job=${job}`],
    'of a job, its 400 days': [`jobs/${job}/days`],
  };
}

const get = (pool: Pool, path: string) => ask(pool, { method: 'GET', path: `/v1/${path}`, status: 200 });

async function measure(scope: Scope, effort: Effort, night: Night): Promise<Findings> {
  const dataDirectory = join(scope.makeDirectory(), 'data');
  await writeNight(dataDirectory, night);
  await command('recover', `--data-dir=${dataDirectory}`, '--rebuild-log', '--yes');
  const [ports] = await choosePorts(1);
  assert(ports !== undefined, 'ports must have been chosen');
  const flags = ['--server', '--bootstrap-expect=1'];
  const node = new NodeProcess(scope, carillon, { name: night.node, dataDirectory, ports, flags });
  const readings: Reading[] = [];
  const time = async (what: string, work: () => Promise<unknown>, hasTarget = !effort.isSmoke): Promise<void> => {
    const begunMs = performance.now();
    await work();
    const target = hasTarget ? atMost(1_500, 'about a second') : null;
    readings.push({ what, unit: 'ms', ours: performance.now() - begunMs, baseline: null, target });
  };
  const run = async (words: string, expected: string): Promise<void> => {
    const output = await command(...words.split(' '), `--api=${node.url}`);
    assert(output.includes(expected), `carillon ${words} must print ${expected}`);
  };
  node.spawn();
  await node.untilServes();
  await time('carillon runs, right after the start', () => run('runs', 'failed'), false);
  await node.stop();
  node.spawn();
  await node.untilServes();
  await pause(effort.amount(10_000, 0));
  await time('carillon runs, ten seconds after the start', () => run('runs', 'failed'));
  // In the morning, the last burst has been over for a while.
  await pause(effort.amount(2 * preparation.quietMs, 0));
  for (const [words, expected] of commandsFor(night)) await time(`carillon ${words}`, () => run(words, expected));
  const pool = openPool(scope, node.url, 6);
  const { causes }: { causes: { id: string }[] } = JSON.parse((await get(pool, 'problems')).body);
  for (const [page, paths] of Object.entries(pagesFor(causes[0]?.id ?? '')))
    await time(`page ${page}`, () => Promise.all(paths.map((path) => get(pool, path))));
  return { readings, curves: [] };
}
