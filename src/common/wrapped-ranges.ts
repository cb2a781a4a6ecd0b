/** Range of values of a field. */
interface Bounds {
  readonly least: number;
  readonly most: number;
}

/**
 * Returns the values of a range that may continue after the largest value, such as `22-5` for hours. They are in the
 * order in which they occur.
 */
export function wrappedRange(from: number, to: number, step: number, { least, most }: Bounds): readonly number[] {
  const size = most - least + 1;
  const length = (((to - from) % size) + size) % size;
  return Array.from(
    { length: Math.floor(length / step) + 1 },
    (_, index) => ((from - least + index * step) % size) + least,
  );
}

/** Writes values as items of a schedule field. Consecutive values become ranges, as in `22-23,0-5`. */
export function writeValues(values: readonly number[]): string {
  const runs: { readonly from: number; to: number }[] = [];
  for (const value of values) {
    const run = runs.at(-1);
    if (run?.to === value - 1) run.to = value;
    else runs.push({ from: value, to: value });
  }
  return runs.map(({ from, to }) => (from === to ? `${from}` : `${from}-${to}`)).join(',');
}
