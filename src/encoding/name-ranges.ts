import { compareBytewise } from './bytes.ts';

/** Names that only differ in consecutive numbers of the same length. */
interface NameRange {
  readonly before: string;
  readonly after: string;
  readonly first: string;
  last: string;
  count: number;
}

const lastNumber = /^(.*?)(\d{1,15})(\D*)$/s;

function rangesOf(names: readonly string[]): readonly NameRange[] {
  const single = names.map((name): NameRange => {
    const [, before = name, first = '', after = ''] = lastNumber.exec(name) ?? [];
    return { before, after, first, last: first, count: 1 };
  });
  single.sort(
    (a, b) =>
      compareBytewise(a.before, b.before) || compareBytewise(a.after, b.after) || Number(a.first) - Number(b.first),
  );
  const ranges: NameRange[] = [];
  for (const one of single) {
    const open = ranges.at(-1);
    const follows = open?.before === one.before && open.after === one.after && one.first === nextNumber(open.last);
    if (follows) {
      open.last = one.last;
      open.count += 1;
    } else ranges.push(one);
  }
  return ranges;
}

const nextNumber = (digits: string): string | null =>
  digits === '' ? null : String(Number(digits) + 1).padStart(digits.length, '0');

const textOf = ({ before, first, last, after }: NameRange): string =>
  first === last ? `${before}${first}${after}` : `${before}[${first}–${last}]${after}`;

/** Writes names briefly, such as `web[08–12], web20 and 7 more`. */
export function describeNames(names: readonly string[], maxRanges = 3): string {
  const ranges = rangesOf(names);
  const others = ranges.slice(maxRanges).reduce((sum, { count }) => sum + count, 0);
  const shown = ranges.slice(0, maxRanges).map(textOf).join(', ');
  return others === 0 ? shown : `${shown} and ${others} more`;
}
