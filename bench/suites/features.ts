import { figure } from '../bad-day/figures.ts';
import { compareWithDkron } from '../features/beside-dkron.ts';
import { drawnName, writeEstate } from '../features/estate.ts';
import { type Cost, Player } from '../features/player.ts';
import { changes, creations, type Row, reads } from '../features/rows.ts';
import type { Effort } from '../frame/effort.ts';
import type { ComparisonOptions } from '../frame/options.ts';
import { atMost, type Findings, type Reading } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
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

interface Played extends Cost {
  readonly row: Row;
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
  const failed = 2 * [...creations, ...reads, ...changes].length - usual.length - large.length;
  return {
    readings: [...readings, figure('failed rows', 'count', failed, atMost(0, 'see standard error'))],
    curves: [],
  };
}

function readingsOf({ row, processorMs, floorMs, roundTrips, delayMs }: Played, usualMs: number): readonly Reading[] {
  const reading = (what: string, unit: Reading['unit'], ours: number, bound: number): Reading => ({
    what: `${row.line}: ${what}`,
    unit,
    ours,
    baseline: null,
    target: atMost(bound, ''),
  });
  const baseline = { contender: 'floor', value: floorMs };
  return [
    { what: `${row.line}: CPU time`, unit: 'ms', ours: processorMs, baseline, target: null },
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
  const costs = new Map<Row, Cost>();
  const play = async (rows: readonly Row[]): Promise<void> => {
    for (const row of rows)
      await player.measure(row.line).then(
        (cost) => costs.set(row, cost),
        (error: Error) => process.stderr.write(`${row.line}: ${error.message}\n`),
      );
  };
  await play(creations);
  await makeHistory(player, size);
  await play([...reads, ...changes]);
  const played: Played[] = [];
  for (const [row, cost] of costs) {
    const floor = row.line.startsWith('carillon') ? commandFloor : requestFloor;
    played.push({ ...cost, row, floorMs: floor.processorMs, delayMs: await delayDuring(cost) });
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
