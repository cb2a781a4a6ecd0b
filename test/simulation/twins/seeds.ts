const range = (first: number, last: number): readonly number[] =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);

/** The later ones reach rarer situations: a long absence, a pause after failures, a move past the present, and a crash in a rollout. */
export const usualSeeds: readonly number[] = [...range(1, 12), 16, 18, 45, 77];

/** `TWINS_SEEDS=100-199` or `TWINS_SEEDS=42` selects other seeds. */
export function chosenSeeds(): readonly number[] {
  const [first, last] = process.env.TWINS_SEEDS?.split('-').map(Number) ?? [];
  return first === undefined ? usualSeeds : range(first, last ?? first);
}
