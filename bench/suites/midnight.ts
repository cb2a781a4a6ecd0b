import { join } from 'node:path';
import type { ComparisonOptions } from '../frame/options.ts';
import type { Reading } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import type { Experiment, Suite } from '../frame/suite.ts';
import { type Burst, measureBurst, type Outcome } from '../midnight/burst.ts';
import { type Figure, type Measured, type MidnightCase, midnightCases } from '../midnight/cases.ts';
import { type System, systemsOf } from '../midnight/systems.ts';

/** Dkron needs 3 GB for this number of jobs. */
const maxDkronJobs = 5_000;
const smokeJobs = 40;

export const midnightName = 'midnight';

export const midnightSuite = (options: ComparisonOptions): Suite => ({
  name: midnightName,
  about: 'daily jobs that are due at the same instant and call one application, beside the previous release and Dkron',
  isOptional: true,
  async open(scope, effort) {
    const systems = systemsOf(scope, options);
    const bursts = new Bursts(scope, options.profiles);
    const selected = midnightCases.filter(({ name }) => options.cases.length === 0 || options.cases.includes(name));
    return selected.flatMap((one) => {
      const able = systems.filter(({ key }) => !one.without?.includes(key));
      const jobs = options.jobs ?? effort.amount(one.jobs, smokeJobs);
      if (jobs <= maxDkronJobs || !able.some(({ key }) => key === 'dkron')) return experiments(bursts, one, able, jobs);
      const builds = able.filter(({ key }) => key !== 'dkron');
      const besideDkron = able.filter(({ key }) => key !== 'previous');
      return [...experiments(bursts, one, builds, jobs), ...experiments(bursts, one, besideDkron, maxDkronJobs)];
    });
  },
});

/** Measures each burst only once for each system, even if several cases need it. */
class Bursts {
  readonly #scope: Scope;
  readonly #profiles: string | null;
  readonly #outcomes = new Map<string, Outcome>();

  constructor(scope: Scope, profiles: string | null) {
    this.#scope = scope;
    this.#profiles = profiles;
  }

  async measure(system: System, one: MidnightCase, jobs: number): Promise<Measured> {
    const profiles = this.#profiles === null || system.key === 'dkron' ? null : join(this.#profiles, one.name);
    const outcome = await this.#outcomeOf(system, { jobs, ...one.burst }, profiles);
    if (one.reference === undefined) return { outcome, reference: outcome };
    return { outcome, reference: await this.#outcomeOf(system, one.reference(jobs), null) };
  }

  async #outcomeOf(system: System, burst: Burst, profiles: string | null): Promise<Outcome> {
    const key = JSON.stringify([system.key, burst]);
    const outcome = this.#outcomes.get(key) ?? (await measureBurst(this.#scope, system, burst, profiles));
    this.#outcomes.set(key, outcome);
    return outcome;
  }
}

/** Returns the experiment in which the first system is judged and the others are its baselines, or none without systems. */
function experiments(bursts: Bursts, one: MidnightCase, systems: readonly System[], jobs: number): Experiment[] {
  const [judged] = systems;
  if (judged === undefined) return [];
  const subject = judged.key === 'carillon' ? '' : ` of ${judged.name}`;
  const run: Experiment['run'] = async () => {
    const results = new Map<System, Measured>();
    for (const system of systems) results.set(system, await bursts.measure(system, one, jobs));
    return { readings: one.figures.flatMap((figure) => readingsOf(figure, results, jobs)), curves: [] };
  };
  return [{ type: 'experiment', name: `${one.name} (${jobs} jobs${subject}, ${one.about})`, run }];
}

function readingsOf(figure: Figure, results: ReadonlyMap<System, Measured>, jobs: number): readonly Reading[] {
  const [first, ...others] = [...results].map(([system, measured]) => ({ system, value: figure.value(measured) }));
  if (first === undefined) return [];
  const previous = others.find(({ system }) => system.key === 'previous')?.value ?? null;
  const target = figure.target?.(jobs, previous) ?? null;
  const reading: Reading = { what: figure.what, unit: figure.unit, ours: first.value, baseline: null, target };
  if (others.length === 0) return [reading];
  return others.map(({ system, value }) => ({ ...reading, baseline: { contender: system.name, value } }));
}
