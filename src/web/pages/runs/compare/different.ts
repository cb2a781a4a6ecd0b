/**
 * Finds the part of `text` that differs from `other`: everything except for the words that both have in common at the
 * start and end. The part is empty if the texts have too little in common.
 */
export function different(text: string, other: string): readonly [start: number, length: number] {
  const [words = [], others = []] = [text, other].map((one) => one.split(/(?<=\s)|(?=\s)/));
  let first = 0;
  while (first < words.length && words[first] === others[first]) first += 1;
  let last = 0;
  while (last < Math.min(words.length, others.length) - first && words.at(-1 - last) === others.at(-1 - last))
    last += 1;
  const start = words.slice(0, first).join('').length;
  const length = words.slice(first, words.length - last).join('').length;
  return (text.length - length) * leastShare < text.length ? [text.length, 0] : [start, length];
}

/** If the words that both texts have in common make up less than a fifth of the text, nothing is highlighted. */
const leastShare = 5;
