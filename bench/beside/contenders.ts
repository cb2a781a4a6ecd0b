import { fileURLToPath } from 'node:url';
import type { Effort } from '../frame/effort.ts';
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

/** Both programs are started and used in the same way. */
export interface Pair {
  readonly ours: Contender;
  readonly other: Contender;
}

/** Dkron has no route for readiness, but accepts jobs when there is a leader. */
const readyPath = '/v1/leader';

/**
 * Carillon is started with its launcher, as another build would be, because the launcher sets the number of threads and
 * options of the memory allocator.
 */
const launcher = fileURLToPath(new URL('../../../bin/carillon.cjs', import.meta.url));

/** `command`: a shell command, to which the flags are appended. */
export const pairWith = (command: string, name: string): Pair => ({
  ours: { name: 'Carillon', program: { command: ['/bin/sh', launcher], readyPath } },
  other: {
    name,
    program: { command: ['/bin/sh', '-c', `exec ${command} "$@"`, 'sh'], readyPath, directory: process.cwd() },
  },
});

/** Name of the baseline that runs the same commands in waiting shells, without a scheduler. */
export const barePool = 'bare pool of shells';

/** Returns a suite that consists of one experiment. */
export const experimentSuite = (
  name: string,
  about: string,
  experiment: (scope: Scope, effort: Effort) => Omit<Experiment, 'type'>,
): Suite => ({ name, about, open: async (scope, effort) => [{ type: 'experiment', ...experiment(scope, effort) }] });

/** Both are measured first equally often. */
const inTurns = ({ ours, other }: Pair, round: number): readonly Contender[] =>
  round % 2 === 0 ? [ours, other] : [other, ours];

/** The results of both programs in each round. */
export class Rounds<Found> {
  readonly #pair: Pair;
  readonly #found = new Map<Contender, Found[]>();

  private constructor(pair: Pair) {
    this.#pair = pair;
  }

  /** Calls `measure` for both programs in each round. */
  static async run<Found>(
    pair: Pair,
    rounds: number,
    measure: (one: Contender) => Promise<Found>,
  ): Promise<Rounds<Found>> {
    const all = new Rounds<Found>(pair);
    for (let round = 0; round < rounds; round += 1) {
      for (const one of inTurns(pair, round)) all.#found.set(one, [...all.of(one), await measure(one)]);
    }
    return all;
  }

  of(one: Contender): readonly Found[] {
    return this.#found.get(one) ?? [];
  }

  /** Returns the medians over the rounds for both programs. */
  reading(what: string, unit: ReadingUnit, value: (found: Found) => number): Reading {
    const { ours, other } = this.#pair;
    const middle = (one: Contender): number => median(this.of(one).map(value));
    return { what, unit, ours: middle(ours), baseline: { contender: other.name, value: middle(other) }, target: null };
  }
}
