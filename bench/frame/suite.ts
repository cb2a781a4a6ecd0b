import type { Effort } from './effort.ts';
import type { Figures } from './figures.ts';
import type { Findings, Reading } from './reading.ts';
import type { Scope } from './scope.ts';

/** The result of one repetition. */
export interface Sample {
  readonly operations: number;
  readonly elapsedMs: number;
  /** Latencies of single operations, in any order. Null if only the total duration is meaningful. */
  readonly latenciesMs: readonly number[] | null;
  /** Processor time of all threads of the process that does the work. Undefined if there are several processes. */
  readonly processorMs?: number;
}

/** One implementation of the work in a case. */
export interface Contender {
  readonly name: string;
  /** Does the work once. Throws if the result is wrong, because the speed of a wrong result is meaningless. */
  run(): Promise<Sample> | Sample;
}

/** Results of a baseline, compared with Carillon. */
export interface BaselineFigures extends Figures {
  /** Carillon's rate divided by this one, from the same run. */
  readonly ratio: number;
  /** The same for the rate per second of processor time. Null if that isn't measured. */
  readonly processorRatio: number | null;
}

/** The same work, done alternately by Carillon and by the simplest programs that could do it on this machine. */
export interface Case {
  readonly type: 'case';
  readonly name: string;
  /** What is counted, in the plural, such as `messages`. */
  readonly unit: string;
  readonly ours: Contender;
  /** At least one baseline is required. */
  readonly baselines: readonly Contender[];
  /** Returns the results that have a target. Undefined if there are none. Baselines are passed in their order. */
  readonly judge?: (ours: Figures, baselines: readonly BaselineFigures[]) => readonly Reading[];
}

/** A measurement that isn't a rate. It compares itself with its baselines. */
export interface Experiment {
  readonly type: 'experiment';
  readonly name: string;
  /** Throws if a result is wrong. */
  run(): Promise<Findings>;
}

export interface Suite {
  readonly name: string;
  /** One sentence that says what is compared with what. */
  readonly about: string;
  /** Whether the suite only runs if it is selected, because it requires another program or takes long. */
  readonly isOptional?: boolean;
  /** Starts what the cases need, and registers it in `scope`, which ends it. */
  open(scope: Scope, effort: Effort): Promise<readonly (Case | Experiment)[]>;
}
