import { assert } from '../../../src/common/assert.ts';
import { describeHistory, type History } from './history.ts';
import { type PairName, pairs, type Twin } from './pairs.ts';
import { Play } from './play.ts';

/** A round after which two twins differ, although they agreed before. */
export interface Difference {
  readonly pair: PairName;
  /** It ends with that round. */
  readonly history: History;
  /** The facts that only the first twin has, and those that only the second has. */
  readonly first: readonly string[];
  readonly second: readonly string[];
  readonly transcript: readonly string[];
}

/** A fact that occurs twice, such as a doubled start, must occur twice in `others`. */
function without(facts: readonly string[], others: readonly string[]): readonly string[] {
  const rest = [...facts];
  for (const other of others) if (rest.includes(other)) rest.splice(rest.indexOf(other), 1);
  return rest;
}

/** Returns each round in which twins begin to differ. If they agree again after a difference, the comparison continues. */
function* compare(pair: PairName, history: History, plays: readonly Play[]): Generator<Difference> {
  const owners = plays.flatMap((play) => play.owners);
  const [one, other] = pairs[pair].twins.map((twin) => owners.find((owner) => owner.twin === twin));
  assert(one !== undefined && other !== undefined, 'both twins must have played');
  const transcript = plays.flatMap(({ cluster }) => cluster.transcript);
  let haveAgreed = true;
  for (const [round, facts] of one.rounds.entries()) {
    const first = without(facts, other.rounds[round] ?? []);
    const second = without(other.rounds[round] ?? [], facts);
    const agree = first.length + second.length === 0;
    const steps = history.steps.filter(([at]) => at <= round);
    if (haveAgreed && !agree)
      yield { pair, history: { ...history, steps, rounds: round + 1 }, first, second, transcript };
    haveAgreed = agree;
  }
}

export interface Findings {
  readonly differences: readonly Difference[];
  /** What the audit has found, and the recommended commands that were refused. */
  readonly faults: readonly string[];
  readonly transcript: readonly string[];
}

export async function playTwins(history: History, names: readonly PairName[]): Promise<Findings> {
  const twins = [...new Set<Twin>(names.flatMap((name) => pairs[name].twins))];
  const clusters = [twins.filter(({ isRestored }) => !isRestored), twins.filter(({ isRestored }) => isRestored)];
  const plays: Play[] = [];
  for (const together of clusters) if (together.length > 0) plays.push(await Play.run(history, together));
  return {
    differences: names.flatMap((name) => [...compare(name, history, plays)]),
    faults: plays.flatMap(({ faults }) => faults),
    transcript: plays.flatMap(({ cluster }) => cluster.transcript),
  };
}

/** Removes each step without which the twins still have a difference that `counts`. */
export async function shorten(found: Difference, counts: (difference: Difference) => boolean): Promise<Difference> {
  let shortest = found;
  for (const step of found.history.steps.toReversed()) {
    const { history, pair } = shortest;
    if (!history.steps.includes(step)) continue;
    const steps = history.steps.filter((other) => other !== step);
    const { differences } = await playTwins({ ...history, steps }, [pair]);
    shortest = differences.find(counts) ?? shortest;
  }
  return shortest;
}

export function describeDifference({ pair, history, first, second }: Difference): string {
  const [one, other] = pairs[pair].twins;
  return [
    `The pair "${pair}" differs after round ${history.rounds - 1}:`,
    ...first.map((fact) => `  only ${one.name}: ${fact}`),
    ...second.map((fact) => `  only ${other.name}: ${fact}`),
    describeHistory(history),
  ].join('\n');
}
