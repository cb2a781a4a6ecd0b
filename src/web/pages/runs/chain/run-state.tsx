import { State } from '../../../components/state.tsx';
import { shownRunStates } from '../../../format/states.ts';
import type { ChainStates } from './rows.ts';

interface Props {
  readonly job: string;
  readonly states: ChainStates;
  readonly hasWords?: boolean;
}

/** The state of a job in one run of its chain. */
export function ChainState({ job, states, hasWords = false }: Props) {
  const state = Object.hasOwn(states, job) ? states[job] : undefined;
  if (state === undefined) return <State state="fresh" label="Not run" iconOnly={!hasWords} />;
  if (state !== 'not_started') return <State state={shownRunStates[state]} iconOnly={!hasWords} />;
  return <State state="skipped" label="Didn't run" iconOnly={!hasWords} />;
}
