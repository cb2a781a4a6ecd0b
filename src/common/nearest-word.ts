/** Returns a known key that is so similar to `key` that a typing error is likely. Undefined if there is none. */
export function findNearest(key: string, known: readonly string[]): string | undefined {
  const plain = (text: string): string => text.toLowerCase().replace(/[^a-z]/g, '');
  const near = known.find((other) => distance(plain(key), plain(other)) <= 1 + Math.floor(key.length / 8));
  return near ?? known.find((other) => hasSwappedLetters(plain(key), plain(other)));
}

/** Whether two words only differ in the order of two neighbouring letters, like `retires` and `retries`. */
function hasSwappedLetters(word: string, other: string): boolean {
  if (word.length !== other.length) return false;
  const at = [...word].findIndex((letter, index) => letter !== other[index]);
  return other === word.slice(0, at) + word.charAt(at + 1) + word.charAt(at) + word.slice(at + 2);
}

/** Returns the Levenshtein distance between two words. */
function distance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, at) => at);
  for (const [index, letter] of [...from.slice(0, 64)].entries()) {
    const next = [index + 1];
    for (const [at, other] of [...to].entries()) {
      next.push(Math.min((row[at] ?? 0) + (letter === other ? 0 : 1), (row[at + 1] ?? 0) + 1, (next[at] ?? 0) + 1));
    }
    row = next;
  }
  return row[to.length] ?? 0;
}

/** Returns the value that differs least from `text`, however much that is. Unlike in `findNearest`, digits count. */
export function findClosest(text: string, known: Iterable<string>): string | undefined {
  let [closest, least]: [string | undefined, number] = [undefined, Number.POSITIVE_INFINITY];
  for (const other of known) {
    if (Math.abs(other.length - text.length) >= least) continue;
    const found = distance(text.toLowerCase(), other.toLowerCase());
    if (found < least) [closest, least] = [other, found];
  }
  return closest;
}
