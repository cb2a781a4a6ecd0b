/** The members of a planned run in the API that show how far it has come. */
interface ShownPlan {
  readonly phase: 'planned' | 'queued' | 'running' | 'retrying' | 'not_done' | 'settled';
  readonly state: string;
  readonly result?: string | undefined;
}

/** Returns the phase of a planned run as pages and commands show it. For a settled run, this is how it has ended. */
export function describePhase({ phase, state, result }: ShownPlan): string {
  if (phase !== 'settled') return phase === 'not_done' ? 'not done' : phase;
  if (result === 'succeeded') return result;
  return state === 'cancelled' ? state : 'no longer needed';
}
