import { State } from '../../../components/state.tsx';
import { shownRunStates } from '../../../format/states.ts';
import type { ChainRun } from './rows.ts';

/** The state of a job in one run of its chain. `state` is undefined if that run didn't include the job. */
export function ChainState({ state }: { readonly state: ChainRun['state'] | undefined }) {
  if (state === undefined) return <State state="fresh" label="Not run" iconOnly />;
  return state === 'not_started' ? (
    <State state="disabled" label="Blocked" iconOnly />
  ) : (
    <State state={shownRunStates[state]} iconOnly />
  );
}
