import type { Received, Sent } from '../support/receivers.ts';
import type { Action, Scenario } from './scenario.ts';

/** A contradiction between the model and Carillon. `rule` is the same for all contradictions of one kind. */
export interface Contradiction {
  readonly rule: string;
  readonly details: string;
}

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
  /** The value of the parameter that distinguishes requests. */
  readonly order: string;
  readonly isTrial: boolean;
  /** The processes whose results it got from its parents. A result that was no longer stored is empty. */
  readonly inputs: readonly string[];
  /** The keys of `executor_config` that it got. */
  readonly settings: readonly string[];
  readonly startMs: number;
  endMs: number;
  /** `stopped`: it got a signal. `vanished`: its machine crashed, or it was still running at the end. */
  end: 'success' | 'idle' | 'failure' | 'timeout' | 'stopped' | 'vanished';
}

/** A run that a rerun or a backfill has promised. */
export interface Step {
  readonly job: string;
  readonly scheduledMs: number;
  readonly order: string;
  /** What Carillon says about it in the end, such as `waiting` or `cancelled`. */
  readonly state: string;
}

/** What Carillon has answered to an action. */
export interface Answer {
  /** The run that it has started. */
  readonly run?: string;
  /** What it has done with a delivery, such as `duplicate`. */
  readonly outcome?: string;
  readonly steps?: readonly Step[];
}

/** An action that Carillon has accepted, or a fault. Its effect has lasted from `atMs` until `untilMs`. */
export type Deed = Action & Answer & { readonly atMs: number; readonly untilMs: number };

/** Carillon's record of consecutive runs that didn't start for the same reason. */
export interface Note {
  readonly job: string;
  readonly state: 'missed' | 'skipped';
  readonly fromMs: number;
  readonly toMs: number;
  readonly count: number;
  /** The text for programs, which never changes. */
  readonly reason: string;
  readonly isManual: boolean;
  /** The time of the first view at which it existed. A cycle can be blocked long after the time that it is for. */
  readonly seenMs: number;
}

/** An item in the list of work that wasn't done. */
export interface Listed {
  readonly scheduledMs: number;
  readonly order: string;
  readonly state: string;
  /** The nodes on which the work is missing. Without them, it is missing as a whole. */
  readonly nodes?: readonly string[];
}

/** What the API says about a job. */
export interface JobView {
  readonly isFailing: boolean;
  /** What each open problem says about the job, such as `failed`. */
  readonly problems: readonly string[];
  readonly isPausedByFailures: boolean;
  readonly notDone: readonly Listed[];
  /** The scheduled times of the attempts that run or wait. */
  readonly underWayMs: readonly number[];
}

export interface View {
  readonly atMs: number;
  readonly jobs: ReadonlyMap<string, JobView>;
  /** The titles of the open problems about channels. */
  readonly channelProblems: readonly string[];
  readonly openProblems: readonly string[];
}

/** A response to the team of a job. */
export interface TeamView {
  readonly atMs: number;
  readonly job: string;
  readonly page: string;
  readonly text: string;
}

/** What has happened in a scenario, and what Carillon has said about it. */
export interface History {
  /** It contains the actions that were chosen during the simulation, so it can be played again without choices. */
  readonly scenario: Scenario;
  readonly processes: readonly Process[];
  readonly deeds: readonly Deed[];
  readonly refused: readonly Action[];
  readonly views: readonly View[];
  readonly notes: readonly Note[];
  readonly teamViews: readonly TeamView[];
  readonly sent: readonly Sent[];
  /** The messages about jobs that their reliable recipients have accepted. */
  readonly received: readonly Received[];
  /** From this time on, all machines work and all commands succeed, and a user repeats everything that is listed. */
  readonly repairMs: number;
  /** The model ignores commands after this time, all of which succeed. Waiting messages still arrive. */
  readonly endMs: number;
  /** From this time on, nothing is left to say, not even about channels. Null if the scenario doesn't wait that long. */
  readonly calmMs: number | null;
  /** What was wrong in single responses, and in a new cluster that restored a backup from the end. */
  readonly incidents: readonly Contradiction[];
}
