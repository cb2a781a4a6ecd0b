import { assertNever } from '../../../common/assert.ts';
import type { Verdict } from './verdict-states.ts';

/** Returns a verdict as headings and lists show it. `blockers`: the parents for which a blocked job waits. */
export function describeVerdict(verdict: Verdict, blockers: readonly string[]): string {
  const words = wordsOf(verdict, blockers);
  const { earlier, state } = verdict;
  return earlier === undefined || earlier.state === state ? words : `${words} (${wordsOf(earlier, [])} before)`;
}

function wordsOf({ state, detail, decidedFor }: Verdict, blockers: readonly string[]): string {
  switch (state) {
    case 'fine':
      return 'succeeded';
    case 'new':
      return detail === 'no_node' ? 'no matching node' : 'not run yet';
    case 'open':
      return detail === 'running' ? 'running' : 'waiting';
    case 'partly_done':
      return detail === 'failures' ? 'partly failed' : 'partly done';
    case 'blocked':
      return blockers.length === 0 ? state : `blocked by ${blockers.join(' and ')}`;
    case 'stopped':
    case 'paused':
    case 'disabled':
    case 'skipped':
    case 'dismissed':
      return decidedFor === undefined ? state : `${state} with ${decidedFor}`;
    case 'unaccounted':
    case 'failed':
    case 'lost':
    case 'overdue':
    case 'missed':
      return state;
    default:
      return assertNever(state);
  }
}
