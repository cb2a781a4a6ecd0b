import type { Process } from './history.ts';
import { jobOfInstance } from './instances.ts';
import { markOf } from './recipients.ts';
import type { Scenario } from './scenario.ts';

/** Returns the line with which a job fails. */
export const errorOf = ({ teams }: Scenario, job: string): string =>
  `error: ${teams === 'sameError' ? 'the database' : jobOfInstance(job)} is broken`;

/** The error of a call that gets no response. */
export const CALL_TIMEOUT = 'the call has timed out';

const loginOf = (job: string): string => `user ${markOf(job)}`;

/** Its first line tells the outputs of a job's attempts apart. */
export function outputOf(scenario: Scenario, { job, startMs }: Process, fails: boolean): string {
  const login = scenario.teams === undefined ? [] : [loginOf(job)];
  const lines = [`begun at ${startMs.toFixed(3)}`, ...login, fails ? errorOf(scenario, job) : 'fine'];
  return `${lines.join('\n')}\n`;
}

/** Returns the lines that no other job prints. */
export const privateLinesOf = (scenario: Scenario, job: string): readonly string[] =>
  scenario.teams === 'sameError' ? [loginOf(job)] : [loginOf(job), errorOf(scenario, job)];
