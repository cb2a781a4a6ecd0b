import { State } from '../../../components/state.tsx';
import { shownRunStates } from '../../../format/states.ts';
import type { Neighbour } from './rows.ts';

interface Props {
  readonly job: string;
  readonly states: Neighbour['states'];
  readonly hasWords?: boolean;
}

/** The state of a job in one run of its chain. */
export function ChainState({ job, states, hasWords = false }: Props) {
  const state = Object.hasOwn(states, job) ? states[job] : undefined;
  if (state === undefined) return <State state="fresh" label="Not run" iconOnly={!hasWords} />;
  if (state !== 'not_started') return <State state={shownRunStates[state]} iconOnly={!hasWords} />;
  // If all other jobs have succeeded, a parent had nothing to do, and no work is missing.
  const isIdle = Object.values(states).every((other) => other === 'succeeded' || other === 'not_started');
  return isIdle ? (
    <State state="skipped" label="Didn't run" iconOnly={!hasWords} />
  ) : (
    <State state="blocked" iconOnly={!hasWords} />
  );
}
