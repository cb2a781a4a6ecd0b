import { prefixesFor } from '../../../src/state/access/sessions.ts';
import { release012Level } from '../../../src/state/machine/command-levels.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { isRunnable } from '../../../src/state/pauses/pause-rules.ts';
import type { Caller } from '../access/authentication.ts';

type Reads = Pick<StateReads, 'single'>;

/** Returns `runnable` for the commands of this caller. */
export function limitOfRequester(state: Reads, caller: Caller | null): readonly string[] | undefined {
  const prefixes = prefixesFor(caller, 'runner');
  if (caller === null || prefixes.includes('')) return undefined;
  return (state.single('ruleLevel') ?? 0) >= release012Level ? prefixes : undefined;
}

/** Returns a function that says whether a chain that this caller starts passes the pause of a later step. */
export function pauseTestFor(state: Reads, caller: Caller | null): (job: string) => boolean {
  const runnable = limitOfRequester(state, caller) ?? [];
  // A viewer starts nothing, and sees what a runner would cause.
  return (job) => runnable.length === 0 || isRunnable(runnable, job);
}
