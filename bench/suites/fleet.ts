import { nodeLimits } from '../../src/state/nodes/limits.ts';
import { childCost, plainCost, rolloutCost, warmUp } from '../fleet/cost.ts';
import { Fleet } from '../fleet/fleet.ts';
import { type HoursOutcome, measureHours } from '../fleet/hours.ts';
import { measurePerNode, type PerNodeOutcome } from '../fleet/per-node.ts';
import { scaleCases, scaleExperiments } from '../fleet/scale-figures.ts';
import { type Recovery, troubles } from '../fleet/trouble.ts';
import { measureVerdicts, type VerdictCost } from '../fleet/verdicts.ts';
import type { Effort } from '../frame/effort.ts';
import type { ComparisonOptions } from '../frame/options.ts';
import { atMost, type Reading, type ReadingUnit } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import type { Experiment, Suite } from '../frame/suite.ts';
import { type System, systemsOf } from '../midnight/systems.ts';

export const fleetName = 'fleet';
export const fleetCases = ['cost', ...troubles.map(({ name }) => name), 'per-node', 'hours', 'verdicts', ...scaleCases];

interface Setting {
  readonly scope: Scope;
  readonly effort: Effort;
  readonly profiles: string | null;
  readonly hosts: number;
  /** The first one is judged, and the second one is its baseline. */
  readonly systems: readonly System[];
}

interface Figure<Measured> {
  readonly what: string;
  readonly unit: ReadingUnit;
  value(measured: Measured): number;
  /** The highest value that meets the target. A function gets the value of the previous release. */
  readonly bound?: number | ((previous: number) => number);
}

export const fleetSuite = (options: ComparisonOptions): Suite => ({
  name: fleetName,
  about:
    'jobs on all of many outbound agents, whose attempts take time, print, fail and hang, beside the previous release',
  isOptional: true,
  async open(scope, effort) {
    const systems = systemsOf(scope, {
      ...options,
      systems: options.systems.length === 0 ? ['carillon', 'previous'] : options.systems,
    });
    const hosts = options.hosts ?? effort.amount(1_000, 20);
    const setting = { scope, effort, profiles: options.profiles, hosts, systems };
    // The previous release has no such jobs.
    const ours = systems.filter(({ key }) => key === 'carillon');
    // The previous release may need the whole time limit for each trouble, and no target refers to it.
    const troubled = options.systems.length === 0 ? ours : systems;
    const experiments = [
      costExperiment(setting),
      ...troubles.map((trouble) => troubleExperiment({ ...setting, systems: troubled }, trouble)),
      ...(ours.length === 0 ? [] : [perNodeExperiment({ ...setting, systems: ours }, options.jobs)]),
      ...(ours.length === 0 ? [] : [hoursExperiment({ ...setting, systems: ours })]),
      verdictExperiment(setting),
      ...ours.flatMap((system) =>
        scaleExperiments({ scope, effort, system, hosts: options.hosts, profiles: options.profiles }),
      ),
    ];
    const isSelected = (name: string): boolean => options.cases.some((one) => name.startsWith(`${one} `));
    return experiments.filter(({ name }) => options.cases.length === 0 || isSelected(name));
  },
});

function experiment<Measured>(
  name: string,
  systems: readonly System[],
  figures: readonly Figure<Measured>[],
  measure: (system: System) => Promise<Measured>,
): Experiment {
  const run: Experiment['run'] = async () => {
    const results: Measured[] = [];
    for (const system of systems) results.push(await measure(system));
    return { readings: readingsOf(systems, figures, results), curves: [] };
  };
  return { type: 'experiment', name, run };
}

function readingsOf<Measured>(
  systems: readonly System[],
  figures: readonly Figure<Measured>[],
  results: readonly Measured[],
): readonly Reading[] {
  return figures.map(({ what, unit, value, bound }): Reading => {
    const [ours = Number.NaN, previous] = results.map(value);
    const limit = typeof bound !== 'function' ? bound : previous && bound(previous);
    const baseline = previous === undefined ? null : { contender: systems[1]?.name ?? '', value: previous };
    return { what, unit, ours, baseline, target: limit === undefined ? null : atMost(limit, '') };
  });
}

function costExperiment({ scope, effort, profiles, hosts, systems }: Setting): Experiment {
  const fewHosts = Math.ceil(hosts / 10);
  const attempts = effort.amount(2 * hosts, 1);
  const measure = async (system: System) => {
    const shape = { system, servers: 1, seed: effort.seed, profiles };
    const few = await Fleet.with(scope, { ...shape, hosts: fewHosts }, async (fleet) => {
      await warmUp(fleet, attempts);
      return plainCost(fleet, attempts);
    });
    return Fleet.with(scope, { ...shape, hosts }, async (fleet) => {
      await warmUp(fleet, attempts);
      const plain = await plainCost(fleet, attempts);
      return { few, plain, rollout: await rolloutCost(fleet, hosts), child: await childCost(fleet, hosts) };
    });
  };
  const figures: readonly Figure<Awaited<ReturnType<typeof measure>>>[] = [
    { what: `plain job on ${fewHosts} hosts`, unit: 'ms', value: ({ few }) => few.attemptMs },
    { what: 'plain job', unit: 'ms', value: ({ plain }) => plain.attemptMs, bound: (previous) => 1.1 * previous },
    { what: 'rollout', unit: 'ms', value: ({ rollout }) => rollout.attemptMs },
    { what: 'child', unit: 'ms', value: ({ child }) => child.attemptMs },
    {
      what: `plain job, ${hosts} ÷ ${fewHosts} hosts`,
      unit: 'times',
      value: ({ plain, few }) => plain.attemptMs / few.attemptMs,
      bound: 1.3,
    },
    ...(['rollout', 'child'] as const).map((kind) => ({
      what: `${kind} ÷ plain job`,
      unit: 'times' as const,
      value: (costs: Awaited<ReturnType<typeof measure>>) => costs[kind].attemptMs / costs.plain.attemptMs,
      bound: 2,
    })),
    {
      what: 'attempts without a result',
      unit: 'count',
      value: (costs) => Object.values(costs).reduce((sum, { missing }) => sum + missing, 0),
      bound: 0,
    },
  ];
  return experiment(`cost (${hosts} hosts, CPU time per attempt)`, systems, figures, measure);
}

const recoveryFigures: readonly Figure<Recovery>[] = [
  { what: 'hosts without their true result', unit: 'count', value: ({ wrongResults }) => wrongResults, bound: 0 },
  { what: 'agents that have not returned', unit: 'count', value: ({ absentAgents }) => absentAgents, bound: 0 },
  { what: 'started twice', unit: 'count', value: ({ doubledStarts }) => doubledStarts, bound: 0 },
  { what: 'recorded as lost at first', unit: 'count', value: ({ lostAtFirst }) => lostAtFirst },
  { what: 'new connections', unit: 'count', value: ({ reconnections }) => reconnections },
  { what: 'from the last end until all is recorded', unit: 'ms', value: ({ recoveryMs }) => recoveryMs },
];

function troubleExperiment(
  { scope, effort, profiles, hosts, systems }: Setting,
  { name, cause }: (typeof troubles)[number],
): Experiment {
  return experiment(`${name} (${hosts} hosts)`, systems, recoveryFigures, (system) =>
    Fleet.with(scope, { system, servers: 1, hosts, seed: effort.seed, profiles }, (fleet) =>
      cause(fleet, effort.amount(60_000, 3_000)),
    ),
  );
}

const twiceOf = (hosts: number): number => Math.min(2 * hosts, nodeLimits.outboundAgents);

const SECOND_MS = 1_000;
const GIBIBYTE_MB = 2 ** 30 / 1e6;

const perNodeFigures: readonly Figure<PerNodeOutcome>[] = [
  { what: 'creating all instances', unit: 'ms', value: ({ creationMs }) => creationMs },
  { what: 'private memory of a server', unit: 'MB', value: ({ peakMegabytes }) => peakMegabytes, bound: GIBIBYTE_MB },
  { what: 'an edit', unit: 'ms', value: ({ editMs }) => editMs, bound: SECOND_MS },
  { what: 'requests of the Jobs page', unit: 'ms', value: ({ jobsPageMs }) => jobsPageMs, bound: SECOND_MS },
  { what: "requests of the job's page", unit: 'ms', value: ({ jobPageMs }) => jobPageMs, bound: SECOND_MS },
  { what: 'due times around a killed leader', unit: 'count', value: ({ dueTimes }) => dueTimes },
  { what: 'started twice', unit: 'count', value: ({ doubled }) => doubled, bound: 0 },
  { what: 'not started', unit: 'count', value: ({ unstarted }) => unstarted },
  { what: 'unrecorded', unit: 'count', value: ({ unrecorded }) => unrecorded, bound: 0 },
];

function perNodeExperiment({ scope, effort, profiles, systems, ...setting }: Setting, jobs: number | null): Experiment {
  const hosts = twiceOf(setting.hosts);
  const load = {
    jobs: jobs ?? effort.amount(30, 2),
    schedule: effort.isSmoke ? 'H * * * * *' : 'H H * * * *',
    periodMs: effort.amount(60, 5) * SECOND_MS,
  };
  return experiment(`per-node (${hosts} hosts, ${load.jobs} jobs)`, systems, perNodeFigures, (system) =>
    Fleet.with(scope, { system, servers: 3, hosts, seed: effort.seed, profiles }, (fleet) =>
      measurePerNode(fleet, load),
    ),
  );
}

const hoursFigures: readonly Figure<HoursOutcome>[] = [
  { what: 'log entries while they wait', unit: 'count', value: ({ waitingEntries }) => waitingEntries, bound: 0 },
  { what: 'starts before the opening', unit: 'count', value: ({ earlyStarts }) => earlyStarts, bound: 0 },
  {
    what: 'an unrelated job, at most late by',
    unit: 'ms',
    value: ({ bystanderLateMs }) => bystanderLateMs,
    bound: 2_000,
  },
  {
    what: 'instances that did not start',
    unit: 'count',
    value: ({ unstartedInstances }) => unstartedInstances,
    bound: 0,
  },
  {
    what: 'reminders in each second',
    unit: 'count',
    value: ({ remindersPerSecond }) => Math.round(remindersPerSecond),
  },
];

function hoursExperiment({ scope, effort, profiles, hosts: usual, systems }: Setting): Experiment {
  const hosts = twiceOf(usual);
  const load = { reminders: effort.amount(100_000, 100), periodMs: effort.amount(30, 5) * SECOND_MS };
  return experiment(`hours (${hosts} instances, ${load.reminders} reminders)`, systems, hoursFigures, (system) =>
    Fleet.with(scope, { system, servers: 1, hosts, seed: effort.seed, profiles }, (fleet) => measureHours(fleet, load)),
  );
}

const aFifthMore = (previous: number): number => 1.2 * previous;

const verdictFigures: readonly Figure<VerdictCost>[] = [
  {
    what: 'API thread in an idle second',
    unit: 'ms',
    value: ({ idleMs }) => idleMs,
    bound: (previous) => previous + 2,
  },
  {
    what: 'log entries while idle',
    unit: 'count',
    value: ({ idleEntries }) => idleEntries,
    bound: (previous) => previous,
  },
  { what: 'the page Jobs', unit: 'ms', value: ({ pageMs }) => pageMs.jobs, bound: aFifthMore },
  { what: 'nodes of a job with per_node', unit: 'ms', value: ({ pageMs }) => pageMs.instances, bound: aFifthMore },
  { what: 'nodes of a job on all nodes', unit: 'ms', value: ({ pageMs }) => pageMs.sharedRuns, bound: aFifthMore },
];

function verdictExperiment({ scope, effort, profiles, hosts, systems }: Setting): Experiment {
  const load = {
    jobs: effort.amount(50_000, 100),
    idleMs: effort.amount(60, 1) * SECOND_MS,
    // During the first 200 visits or so, compiling the code costs up to twice as much as running it.
    visitsPerRound: effort.amount(200, 2),
  };
  const measure = (fleets: readonly Fleet[]): Promise<readonly VerdictCost[]> => {
    const system = systems[fleets.length];
    if (system === undefined) return measureVerdicts(scope, fleets, load);
    return Fleet.with(scope, { system, servers: 1, hosts, seed: effort.seed, profiles }, (fleet) =>
      measure([...fleets, fleet]),
    );
  };
  const run: Experiment['run'] = async () => ({
    readings: readingsOf(systems, verdictFigures, await measure([])),
    curves: [],
  });
  return { type: 'experiment', name: `verdicts (${hosts} hosts, ${load.jobs} idle jobs, CPU time)`, run };
}
