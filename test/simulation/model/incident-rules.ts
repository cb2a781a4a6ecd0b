import type { Books } from './books.ts';
import type { Contradiction } from './history.ts';
import { incidentIn } from './messages.ts';
import { serverFaults } from './scenario.ts';

/** The end of an incident arrives within this time after its problem has ended. */
const RESOLVING_MS = 5_000;

/** A program gets each incident once, and then its end. A leader that is killed may not have stored a delivery. */
export function* checkIncidents({ history }: Books): Generator<Contradiction> {
  const { received, deeds, views, endMs } = history;
  const mayRepeat = deeds.some(({ type }) => serverFaults.some((fault) => fault === type));
  const open = new Map<string, { readonly problem: string; readonly atMs: number }>();
  for (const message of received) {
    const name = incidentIn(message);
    if (name === undefined) continue;
    const { event, problem } = JSON.parse(message.text);
    const key = `${message.to} ${name} ${problem}`;
    const details = `${key} at ${Math.round(message.atMs)}`;
    if (event === 'recovery') {
      if (!open.delete(key) && !mayRepeat) yield { rule: 'an incident is resolved that was not opened', details };
    } else if (open.has(key) && !mayRepeat) yield { rule: 'an incident is opened twice', details };
    else open.set(key, { problem, atMs: message.atMs });
  }
  if (mayRepeat || deeds.some(({ type }) => type === 'breakReceivers')) return;
  for (const [key, { problem, atMs }] of open) {
    const later = views.filter((view) => atMs < view.atMs && view.atMs < endMs - RESOLVING_MS);
    if (later.at(-1)?.openProblems.includes(problem) === false)
      yield { rule: 'an incident stays open although its problem has ended', details: key };
  }
}
