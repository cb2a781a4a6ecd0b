import { assertNever } from '../../../common/assert.ts';
import type { Verdict } from './verdict-states.ts';

/** What is known about a blocked job: the parents for which it waits or, with `per_node`, on how many nodes it does. */
interface Blockage {
  readonly parents?: readonly string[] | undefined;
  readonly nodes?: number | undefined;
}

/** Returns a verdict as headings and lists show it. */
export function describeVerdict(verdict: Verdict, blockage: Blockage = {}): string {
  const words = wordsOf(verdict, blockage);
  const { earlier, state } = verdict;
  return earlier === undefined || earlier.state === state ? words : `${words} (${wordsOf(earlier, {})} before)`;
}

function wordsOf({ state, detail, decidedFor }: Verdict, { parents = [], nodes = 0 }: Blockage): string {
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
      if (nodes > 0) return `blocked on ${nodes} ${nodes === 1 ? 'node' : 'nodes'}`;
      return parents.length === 0 ? state : `blocked by ${parents.join(' and ')}`;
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
