import { figure } from '../bad-day/figures.ts';
import { compareWithDkron } from '../features/beside-dkron.ts';
import { drawnName, writeEstate } from '../features/estate.ts';
import { type Cost, Player } from '../features/player.ts';
import { changes, creations, type Row, reads, repeatableChanges } from '../features/rows.ts';
import type { Effort } from '../frame/effort.ts';
import type { ComparisonOptions } from '../frame/options.ts';
import { atMost, type Findings, type Reading } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import { median } from '../frame/statistics.ts';
import type { Experiment, Suite } from '../frame/suite.ts';
import { findDkron } from '../midnight/systems.ts';
import { startApplication } from '../reminders/application.ts';
import { closedLoop } from '../support/closed-loop.ts';
import { until } from '../support/cluster.ts';
import { call } from '../support/http.ts';
import { NodeProcess } from '../support/node-process.ts';

const GROWTH = 10;
const targets = { growth: { one: 2, all: 12 }, roundTrips: 20, delayMs: 500 } as const;
/** Smaller costs are within the noise of the server's periodic work, so growth is measured from this one. */
const NOISE_MS = 10;
/**
 * Periodic work and garbage collections can cost ten times as much as a small row, so these rows count with their median. All
 * others are played between two rounds, so that a row finds no response that the server has cached for a few seconds.
 */
const ROUNDS = 3;

export const featuresName = 'features';
export const featureCases = ['mixed', 'dkron'];

export const featuresSuite = (options: ComparisonOptions): Suite => ({
  name: featuresName,
  about: 'commands, the requests of pages, and changes, with mixed jobs and with ten times as many',
  isOptional: true,
  async open(scope, effort) {
    const size = effort.amount(300, 10);
    const isSelected = (name: string): boolean => options.cases.length === 0 || options.cases.includes(name);
    const experiments: Experiment[] = [];
    if (isSelected('mixed'))
      experiments.push({ type: 'experiment', name: `${size * GROWTH} jobs`, run: () => compare(scope, effort, size) });
    const dkron = isSelected('dkron') ? findDkron(options, options.cases.includes('dkron')) : null;
    if (dkron !== null) {
      const run = () => compareWithDkron(scope, dkron, size * GROWTH);
      experiments.push({ type: 'experiment', name: `${size * GROWTH} plain jobs beside Dkron, p50`, run });
    }
    return experiments;
  },
});

interface Played extends Pick<Cost, 'processorMs' | 'roundTrips'> {
  readonly row: Row;
  /** The CPU time in the first round, in which caches are empty. Null if the row is only played once. */
  readonly firstMs: number | null;
  /** The cost of a bare client, or of a request that reads nothing. */
  readonly floorMs: number;
  /** The longest delay of a job that is due each second. */
  readonly delayMs: number;
}

async function compare(scope: Scope, effort: Effort, size: number): Promise<Findings> {
  const usual = await scope.within((inner) => playAll(inner, size, effort.seed));
  const large = await scope.within((inner) => playAll(inner, size * GROWTH, effort.seed));
  const usualMs = new Map(usual.map(({ row, processorMs }) => [row, processorMs]));
  const readings = large.flatMap((played) => readingsOf(played, usualMs.get(played.row) ?? 0));
  const failed = 2 * [...creations, ...reads, ...repeatableChanges, ...changes].length - usual.length - large.length;
  return {
    readings: [...readings, figure('failed rows', 'count', failed, atMost(0, 'see standard error'))],
    curves: [],
  };
}

function readingsOf(played: Played, usualMs: number): readonly Reading[] {
  const { row, processorMs, firstMs, floorMs, roundTrips, delayMs } = played;
  const reading = (what: string, unit: Reading['unit'], ours: number, bound: number): Reading => ({
    what: `${row.line}: ${what}`,
    unit,
    ours,
    baseline: null,
    target: atMost(bound, ''),
  });
  const baseline = { contender: 'floor', value: floorMs };
  const time = (what: string, ours: number): Reading => ({
    what: `${row.line}: ${what}`,
    unit: 'ms',
    ours,
    baseline,
    target: null,
  });
  return [
    time('CPU time', processorMs),
    ...(firstMs === null ? [] : [time('CPU time at first', firstMs)]),
    reading('growth', 'times', processorMs / Math.max(NOISE_MS, usualMs), targets.growth[row.result]),
    reading('round trips', 'count', roundTrips, targets.roundTrips),
    reading('delay of an unrelated job', 'ms', delayMs, targets.delayMs),
  ];
}

async function playAll(scope: Scope, size: number, seed: number): Promise<readonly Played[]> {
  const node = await NodeProcess.start(scope);
  const folder = scope.makeDirectory();
  writeEstate(folder, size, seed);
  const player = await Player.start(scope, node, folder);
  const delayDuring = await startUnrelatedJob(scope, node);
  await player.perform('carillon secrets set database');
  const commandFloor = await player.measureBareClient();
  const requestFloor = await player.measure('GET /health');
  const costs = new Map<Row, readonly Cost[]>();
  const failed = new Set<Row>();
  const play = async (rows: readonly Row[]): Promise<void> => {
    for (const row of rows)
      await player.measure(row.line).then(
        (cost) => costs.set(row, [...(costs.get(row) ?? []), cost]),
        (error: Error) => {
          failed.add(row);
          process.stderr.write(`${row.line}: ${error.message}\n`);
        },
      );
  };
  await play(creations);
  await makeHistory(player, size);
  await play([...reads, ...repeatableChanges]);
  const smallRows = [...reads, ...repeatableChanges].filter(({ result }) => result === 'one');
  for (let round = 1; round < ROUNDS; round += 1) await play(smallRows);
  await play(changes);
  const played: Played[] = [];
  for (const [row, rounds] of costs) {
    if (failed.has(row)) continue;
    const floor = row.line.startsWith('carillon') ? commandFloor : requestFloor;
    const timesMs = rounds.map(({ processorMs }) => processorMs);
    played.push({
      row,
      processorMs: median(timesMs),
      firstMs: rounds.length > 1 ? (timesMs[0] ?? null) : null,
      floorMs: floor.processorMs,
      roundTrips: Math.max(...rounds.map(({ roundTrips }) => roundTrips)),
      delayMs: Math.max(...(await Promise.all(rounds.map(delayDuring)))),
    });
  }
  return played;
}

/** Runs a fifth of the jobs with their steps, and gives `work` a long history. */
async function makeHistory(player: Player, size: number): Promise<void> {
  const run = async (job: string): Promise<void> =>
    void (await player.perform(`POST /v1/jobs/${job}/runs {"anyway":true}`));
  await closedLoop(8, size / 5, (at) => run(drawnName(5 * at + 3)));
  await closedLoop(8, Math.ceil(size / 3), () => run('work'));
  await run('broken');
  await until('a problem is listed', async () => (await player.perform('GET /v1/problems')).includes('"broken"'));
  await player.untilQuiet();
}

/** Returns a function that finds the longest delay of the calls that were due in a period. */
async function startUnrelatedJob(scope: Scope, node: NodeProcess): Promise<(period: Cost) => Promise<number>> {
  const { url, arrivals } = await startApplication(scope);
  const job = { name: 'unrelated', schedule: '* * * * * *', timezone: 'UTC', url: `${url}/\${run.scheduled_at}` };
  await call(node, '/v1/jobs', { ...job, catchup: { policy: 'all', window: '10m' } });
  const calls = () => [...arrivals].map(([due, atMs]) => ({ dueMs: Date.parse(decodeURIComponent(due)), atMs }));
  return async ({ fromMs, toMs }) => {
    await until('the unrelated job runs', async () => calls().some(({ dueMs }) => dueMs > toMs));
    const due = calls().filter(({ dueMs }) => dueMs >= fromMs && dueMs <= toMs);
    return Math.max(0, ...due.map(({ dueMs, atMs }) => atMs - dueMs));
  };
}
