import type { Books } from './books.ts';
import type { Contradiction } from './history.ts';
import { incidentIn } from './messages.ts';
import { serverFaults } from './scenario.ts';

/** A program gets each incident once, and its end only after that. A leader that is killed may not have stored a delivery. */
export function* checkIncidents({ history: { received, deeds } }: Books): Generator<Contradiction> {
  const mayRepeat = deeds.some(({ type }) => serverFaults.some((fault) => fault === type));
  const open = new Set<string>();
  for (const message of received) {
    const name = incidentIn(message);
    if (name === undefined) continue;
    const { event, problem } = JSON.parse(message.text);
    const key = `${message.to} ${name} ${problem}`;
    const details = `${key} at ${Math.round(message.atMs)}`;
    if (event === 'recovery') {
      if (!open.delete(key) && !mayRepeat) yield { rule: 'an incident is resolved that was not opened', details };
    } else if (open.has(key) && !mayRepeat) yield { rule: 'an incident is opened twice', details };
    else open.add(key);
  }
}
