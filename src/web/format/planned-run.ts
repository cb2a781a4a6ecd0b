import type { PlannedRun } from '../../../dist/api-types.d.ts';
import { describePhase } from '../../common/plan-words.ts';
import { capital } from './formats.ts';
import { type StateName, shownRunStates } from './states.ts';

function stateOf({ phase, result }: PlannedRun): StateName {
  if (phase === 'running') return phase;
  if (phase === 'settled') return result === 'succeeded' ? result : 'skipped';
  if (phase !== 'not_done') return 'waiting';
  return result === undefined ? 'notDone' : shownRunStates[result];
}

/** Returns the icon and the words for the phase of a planned run. */
export const shownPhase = (run: PlannedRun) => ({ state: stateOf(run), label: capital(describePhase(run)) });

/** Puts the key of a planned run in front of the other words about it. Other runs have no key. */
export const withKey = ({ key }: { readonly key?: string | undefined }, words: string): string =>
  [key && `Key ${key}`, words].filter(Boolean).join(' · ');
