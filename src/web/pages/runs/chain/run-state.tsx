import { State } from '../../../components/state.tsx';
import { shownRunStates } from '../../../format/states.ts';
import type { Neighbour } from './rows.ts';

interface Props {
  readonly job: string;
  readonly states: Neighbour['states'];
}

/** The state of a job in one run of its chain. */
export function ChainState({ job, states }: Props) {
  const state = Object.hasOwn(states, job) ? states[job] : undefined;
  if (state === undefined) return <State state="fresh" label="Not run" iconOnly />;
  if (state !== 'not_started') return <State state={shownRunStates[state]} iconOnly />;
  // If all other jobs have succeeded, a parent had nothing to do, and no work is missing.
  const isIdle = Object.values(states).every((other) => other === 'succeeded' || other === 'not_started');
  return isIdle ? <State state="skipped" label="Didn't run" iconOnly /> : <State state="blocked" iconOnly />;
}
