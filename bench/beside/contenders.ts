import { fileURLToPath } from 'node:url';
import { assert } from '../../src/common/assert.ts';
import type { Effort } from '../frame/effort.ts';
import type { OtherServer } from '../frame/options.ts';
import type { Reading, ReadingUnit } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import { median } from '../frame/statistics.ts';
import type { Experiment, Suite } from '../frame/suite.ts';
import type { NodeProgram } from '../support/node-process.ts';

/** A program that is measured. */
export interface Contender {
  readonly name: string;
  readonly program: NodeProgram;
}

/** All programs are started and used in the same way. */
export interface Lineup {
  readonly ours: Contender;
  readonly others: readonly Contender[];
}

export const allOf = ({ ours, others }: Lineup): readonly Contender[] => [ours, ...others];

/** Dkron has no route for readiness, but accepts jobs when there is a leader. */
export const readyPath = '/v1/leader';

/**
 * Carillon is started with its launcher, as another build would be, because the launcher sets the number of threads and
 * options of the memory allocator.
 */
const launcher = fileURLToPath(new URL('../../../bin/carillon.cjs', import.meta.url));

export const lineupWith = (others: readonly OtherServer[]): Lineup => ({
  ours: { name: 'Carillon', program: { command: ['/bin/sh', launcher], readyPath } },
  others: others.map(({ name, command }) => ({
    name,
    program: { command: ['/bin/sh', '-c', `exec ${command} "$@"`, 'sh'], readyPath, directory: process.cwd() },
  })),
});

/** Prepares something for each program, one after the other. Returns a function that looks it up. */
export async function prepareEach<Prepared>(
  lineup: Lineup,
  prepare: (one: Contender) => Promise<Prepared>,
): Promise<(one: Contender) => Prepared> {
  const all = new Map<Contender, Prepared>();
  for (const one of allOf(lineup)) all.set(one, await prepare(one));
  return (one) => {
    const prepared = all.get(one);
    assert(prepared !== undefined, `${one.name} is in the lineup`);
    return prepared;
  };
}

/** Name of the baseline that runs the same commands in waiting shells, without a scheduler. */
export const barePool = 'bare pool of shells';

/** Returns a suite that consists of one experiment. */
export const experimentSuite = (
  name: string,
  about: string,
  experiment: (scope: Scope, effort: Effort) => Omit<Experiment, 'type'>,
): Suite => ({ name, about, open: async (scope, effort) => [{ type: 'experiment', ...experiment(scope, effort) }] });

/** The results of all programs in each round. */
export class Rounds<Found> {
  readonly #lineup: Lineup;
  readonly #found = new Map<Contender, Found[]>();

  private constructor(lineup: Lineup) {
    this.#lineup = lineup;
  }

  /** Calls `measure` for all programs in each round. They take turns in being first. */
  static async run<Found>(
    lineup: Lineup,
    rounds: number,
    measure: (one: Contender) => Promise<Found>,
  ): Promise<Rounds<Found>> {
    const results = new Rounds<Found>(lineup);
    const all = allOf(lineup);
    for (let round = 0; round < rounds; round += 1) {
      const first = round % all.length;
      for (const one of [...all.slice(first), ...all.slice(0, first)])
        results.#found.set(one, [...results.of(one), await measure(one)]);
    }
    return results;
  }

  /** Measures all programs once and at the same time, so that other load on the machine affects all of them. */
  static async runTogether<Found>(lineup: Lineup, measure: (one: Contender) => Promise<Found>): Promise<Rounds<Found>> {
    const results = new Rounds<Found>(lineup);
    await Promise.all(allOf(lineup).map(async (one) => results.#found.set(one, [await measure(one)])));
    return results;
  }

  of(one: Contender): readonly Found[] {
    return this.#found.get(one) ?? [];
  }

  /** Returns the median over the rounds for Carillon alone. */
  ownReading(what: string, unit: ReadingUnit, value: (found: Found) => number): Reading {
    return { what, unit, ours: median(this.of(this.#lineup.ours).map(value)), baseline: null, target: null };
  }

  /** Returns the medians over the rounds, as one reading for each of the other programs. */
  readings(what: string, unit: ReadingUnit, value: (found: Found) => number): readonly Reading[] {
    const own = this.ownReading(what, unit, value);
    const beside = this.#lineup.others.map((one) => ({
      ...own,
      baseline: { contender: one.name, value: median(this.of(one).map(value)) },
    }));
    return beside.length === 0 ? [own] : beside;
  }
}

/** Adds a comparison with the bare pool of shells to the readings of one figure. */
export const withBarePool = (readings: readonly Reading[], value: number): readonly Reading[] => [
  ...readings,
  ...readings.slice(0, 1).map((reading) => ({ ...reading, baseline: { contender: barePool, value } })),
];
