import { markOf } from './recipients.ts';
import type { Scenario } from './scenario.ts';

/** Returns the line with which a job fails. */
export const errorOf = ({ teams }: Scenario, job: string): string =>
  `error: ${teams === 'sameError' ? 'the database' : job} is broken`;

const loginOf = (job: string): string => `user ${markOf(job)}`;

export function outputOf(scenario: Scenario, job: string, fails: boolean): string {
  const last = fails ? errorOf(scenario, job) : 'fine';
  return scenario.teams === undefined ? `${last}\n` : `${loginOf(job)}\n${last}\n`;
}

/** Returns the lines that no other job prints. */
export const privateLinesOf = (scenario: Scenario, job: string): readonly string[] =>
  scenario.teams === 'sameError' ? [loginOf(job)] : [loginOf(job), errorOf(scenario, job)];
