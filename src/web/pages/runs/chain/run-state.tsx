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
  return state === 'not_started' ? (
    <State state="disabled" label="Blocked" iconOnly />
  ) : (
    <State state={shownRunStates[state]} iconOnly />
  );
}
