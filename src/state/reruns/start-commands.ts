import type { Command } from '../machine/commands.ts';
import type { StartRerun } from './command-fields.ts';
import { jobsOfSteps } from './commands.ts';
import { rerunLimits } from './limits.ts';

/**
 * Returns the commands that start a rerun, which must be applied in this order. Only the last one starts anything, so a
 * request that is interrupted has no effect.
 */
export function commandsToStart(rerun: Omit<StartRerun, 'draft'>): readonly Command[] {
  const { plan, steps } = rerun;
  const { stepsPerCommand } = rerunLimits;
  const drafts: Command[] = [];
  let first = 0;
  for (; steps.length - first > stepsPerCommand; first += stepsPerCommand)
    drafts.push({ type: 'draftRerun', plan, first, steps: steps.slice(first, first + stepsPerCommand) });
  const draft = first > 0 && { draft: { steps: first, jobs: jobsOfSteps(steps) } };
  return [...drafts, { type: 'startRerun', ...rerun, steps: steps.slice(first), ...draft }];
}
