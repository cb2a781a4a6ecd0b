import { nodeLimits } from '../../src/state/nodes/limits.ts';
import type { Effort } from '../frame/effort.ts';
import { atMost, type Reading, type ReadingUnit } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import type { Experiment } from '../frame/suite.ts';
import type { System } from '../midnight/systems.ts';
import { Fleet } from './fleet.ts';
import { type ChangeStep, changeSteps, type Day, type ReadStep, type Restart, readSteps, ScaleSteps } from './scale.ts';
import { throttle } from './throttle.ts';

export const scaleCases = ['scale', 'starved-scale'];

const limits = {
  /** A step that takes longer is given up, so that the others are still measured. */
  stepMs: 200_000,
  /** The server's share of a core in the starved case. */
  starvedCores: 0.25,
} as const;

const bounds = {
  bystanderLateMs: 2_000,
  /** The processor time for each host, as a multiple of that in a tenth of the fleet. */
  changeCost: 1.3,
  /** The processor time of a request, as a multiple of that in a tenth of the fleet. */
  readCost: 3,
  idleMegabytes: 600,
  peakMegabytes: 1_000,
} as const;

export interface ScaleSetting {
  readonly scope: Scope;
  readonly effort: Effort;
  readonly system: System;
  /** Null for the default of each case. */
  readonly hosts: number | null;
  readonly profiles: string | null;
}

const reading = (what: string, unit: ReadingUnit, ours: number, bound?: number): Reading => ({
  what,
  unit,
  ours,
  baseline: null,
  target: bound === undefined ? null : atMost(bound, ''),
});

function withSteps<Result>(
  { scope, effort, system, profiles }: ScaleSetting,
  hosts: number,
  work: (steps: ScaleSteps, fleet: Fleet) => Promise<Result>,
): Promise<Result> {
  const shape = { system, servers: 1, hosts, seed: effort.seed, profiles, canServersRunJobs: true };
  const load = {
    system,
    folder: scope.makeDirectory(),
    stepLimitMs: limits.stepMs,
    idleMs: effort.amount(20_000, 100),
    reads: effort.amount(3, 1),
  };
  return Fleet.with(scope, shape, async (fleet) => work(await ScaleSteps.prepare(fleet, load), fleet));
}

/** What must hold however little processor time the server has. */
function safetyReadings({ steps, wrongStarts, restartedActors, lostAttempts }: Day): readonly Reading[] {
  const costs = [...steps.values()];
  const droppedAgents = costs.reduce((sum, cost) => sum + cost.droppedAgents, 0);
  return [
    reading('steps that failed', 'count', costs.filter(({ failure }) => failure !== null).length, 0),
    reading('hosts that did not start a run once', 'count', wrongStarts, 0),
    reading('restarted actors', 'count', restartedActors, 0),
    reading('dropped agents', 'count', droppedAgents, 0),
    reading('lost attempts', 'count', lostAttempts, 0),
  ];
}

const restartReadings = ({ step, wrongStarts, restartedActors, lostAttempts }: Restart): readonly Reading[] => [
  reading('restart: hosts that did not start it once', 'count', wrongStarts, 0),
  reading('restart: restarted actors', 'count', restartedActors, 0),
  reading('restart: dropped agents', 'count', step.droppedAgents, 0),
  reading('restart: lost attempts', 'count', lostAttempts, 0),
];

const longestDelayMs = ({ steps }: Day): number =>
  Math.max(...[...steps.values()].map(({ bystanderLateMs }) => bystanderLateMs));

async function measureScale(setting: ScaleSetting, hosts: number): Promise<readonly Reading[]> {
  const fewHosts = Math.ceil(hosts / 10);
  const few = await withSteps(setting, fewHosts, (steps) => steps.day());
  return withSteps(setting, hosts, async (steps, { registrationMs }) => {
    const day = await steps.day();
    const restart = await steps.restart();
    const growthOf = (step: ChangeStep | ReadStep): number =>
      (day.steps.get(step)?.processorMs ?? Number.NaN) / (few.steps.get(step)?.processorMs ?? Number.NaN);
    return [
      ...safetyReadings(day),
      reading('an unrelated job, at most late by', 'ms', longestDelayMs(day), bounds.bystanderLateMs),
      ...changeSteps.map((step) =>
        reading(
          `${step}: CPU time per host ÷ with ${fewHosts}`,
          'times',
          (growthOf(step) * fewHosts) / hosts,
          bounds.changeCost,
        ),
      ),
      ...readSteps.map((step) =>
        reading(`${step}: CPU time ÷ with ${fewHosts}`, 'times', growthOf(step), bounds.readCost),
      ),
      reading('private memory, idle', 'MB', day.idleMegabytes, bounds.idleMegabytes),
      reading(
        'private memory, highest',
        'MB',
        Math.max(day.peakMegabytes, restart.peakMegabytes),
        bounds.peakMegabytes,
      ),
      reading('all have registered after', 'ms', registrationMs),
      reading('restart: all have started the run after', 'ms', restart.returnMs, registrationMs),
      ...restartReadings(restart),
    ];
  });
}

function measureStarved(setting: ScaleSetting, hosts: number): Promise<readonly Reading[]> {
  return withSteps(setting, hosts, async (steps, { leader }) => {
    const endThrottle = throttle([leader.pid], limits.starvedCores);
    const day = await steps.day().finally(endThrottle);
    const restart = await steps.restart(limits.starvedCores);
    return [
      ...safetyReadings(day),
      reading('an unrelated job, at most late by', 'ms', longestDelayMs(day)),
      reading('restart: all have started the run after', 'ms', restart.returnMs),
      ...restartReadings(restart),
    ];
  });
}

const experimentOf = (name: string, measure: () => Promise<readonly Reading[]>): Experiment => ({
  type: 'experiment',
  name,
  run: async () => ({ readings: await measure(), curves: [] }),
});

export function scaleExperiments(setting: ScaleSetting): readonly Experiment[] {
  const hosts = setting.hosts ?? setting.effort.amount(nodeLimits.outboundAgents, 20);
  const starvedHosts = setting.hosts ?? setting.effort.amount(1_000, 20);
  return [
    experimentOf(`scale (${hosts} hosts)`, () => measureScale(setting, hosts)),
    experimentOf(`starved-scale (${starvedHosts} hosts, ${limits.starvedCores} cores)`, () =>
      measureStarved(setting, starvedHosts),
    ),
  ];
}
