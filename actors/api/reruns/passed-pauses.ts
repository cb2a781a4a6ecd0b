import { prefixesFor } from '../../../src/state/access/sessions.ts';
import { isRunnable } from '../../../src/state/pauses/pause-rules.ts';
import type { Caller } from '../access/authentication.ts';

/** Returns `runnable` for the commands of this caller. */
export function limitOfRequester(caller: Caller | null): readonly string[] | undefined {
  const prefixes = prefixesFor(caller, 'runner');
  if (caller === null || prefixes.includes('')) return undefined;
  return prefixes;
}

/** Returns a function that says whether a chain that this caller starts passes the pause of a later step. */
export function pauseTestFor(caller: Caller | null): (job: string) => boolean {
  const runnable = limitOfRequester(caller) ?? [];
  // A viewer starts nothing, and sees what a runner would cause.
  return (job) => runnable.length === 0 || isRunnable(runnable, job);
}
