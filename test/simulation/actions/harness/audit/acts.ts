import type { Act } from '../cluster.ts';

/* Reads from the list of acts what people have done, and in which state they have left the hosts. */

/** Whether the act names one of these jobs or an instance of it. */
export function isAbout({ line }: Act, jobs: readonly string[]): boolean {
  const words = line.split(/[\s/@?]/);
  return jobs.some((job) => words.includes(job));
}

function lastAct(acts: readonly Act[], atMs: number, pattern: RegExp): Act | undefined {
  return acts.findLast((act) => act.atMs <= atMs && pattern.test(act.line));
}

/** A host that has just returned may not be a member yet. */
const JOINING_MS = 12_000;

export function wasAvailable(acts: readonly Act[], host: string, atMs: number): boolean {
  const power = lastAct(acts, atMs, new RegExp(`^switch (on|off) ${host}$`));
  const cordon = lastAct(acts, atMs, new RegExp(`\\b(un)?cordon ${host}$`));
  const isOn = power === undefined || (power.line.startsWith('switch on') && atMs >= power.atMs + JOINING_MS);
  return isOn && (cordon === undefined || cordon.line.includes('uncordon'));
}

/** Each agent begins with the tag `kind=agent`. */
export function hasAgentTag(acts: readonly Act[], host: string, atMs: number): boolean {
  const tagging = lastAct(acts, atMs, new RegExp(`^nodes tag ${host} `));
  return tagging === undefined || tagging.line.includes('kind=agent');
}
