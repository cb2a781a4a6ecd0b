import { listProcesses } from '../../runner/processes.mjs';

export { endProcesses } from '../../runner/processes.mjs';

/**
 * Returns the PIDs of all processes whose environment contains `marker`. Jobs get it through `env`, and their
 * descendants inherit it. Zombies aren't included. Without /proc, it misses programs such as `sleep`.
 */
export const processesWith = (marker: string): number[] =>
  listProcesses().flatMap(({ pid, words }) => (words.includes(marker) ? [pid] : []));
