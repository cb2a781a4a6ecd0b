import type { Received } from '../support/receivers.ts';
import type { Contradiction } from './run-rules.ts';
import type { Action, Scenario } from './scenario.ts';

/** One start of a command. All times are milliseconds since the simulation began. */
export interface Process {
  readonly id: string;
  readonly run: string;
  /** The first name of the job. */
  readonly job: string;
  readonly node: string;
  readonly attempt: number;
  readonly cause: 'schedule' | 'manual' | 'parent';
  readonly scheduledMs: number;
  /** The value of the parameter that distinguishes planned runs. */
  readonly order: string;
  readonly isTrial: boolean;
  /** The processes whose results it got from its parents. A result that was no longer stored is empty. */
  readonly inputs: readonly string[];
  readonly startMs: number;
  endMs: number;
  /** `stopped`: it got a signal. `vanished`: its machine crashed. */
  end: 'success' | 'idle' | 'failure' | 'stopped' | 'vanished';
}

/** An action that has taken place. `run`: the run that it has started, if the response names one. */
export type Deed = Action & { readonly atMs: number; readonly untilMs: number; readonly run?: string };

/** What the API says about a job. */
export interface JobView {
  readonly isFailing: boolean;
  /** What each open problem says about the job, such as `failed`. */
  readonly problems: readonly string[];
  readonly isPausedByFailures: boolean;
  /** The times of the runs that it lists as not repeated. */
  readonly notRepeatedMs: readonly number[];
}

export interface View {
  readonly atMs: number;
  readonly jobs: ReadonlyMap<string, JobView>;
}

/** What has happened in a scenario, and what Carillon has said about it. */
export interface History {
  readonly scenario: Scenario;
  readonly processes: readonly Process[];
  readonly deeds: readonly Deed[];
  readonly views: readonly View[];
  readonly received: readonly Received[];
  /** From this time on, all machines work and all commands succeed, and a user repeats everything that is listed. */
  readonly repairMs: number;
  /** The model ignores commands after this time, all of which succeed. Waiting messages still arrive. */
  readonly endMs: number;
  /** What was wrong in a new cluster that restored a backup from that time. */
  readonly afterRestore: readonly Contradiction[];
}
