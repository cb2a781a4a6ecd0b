/**
 * Long work that is split into slices of a few milliseconds, so that other requests aren't delayed. Each `yield` ends a
 * slice.
 */
export type TimeSliced<Result> = Generator<void, Result>;

/** Number of bytes of a backup to decode in one slice. */
export const DECODED_BYTES = 128 << 10;

/** Runs the work, one slice per turn of the event loop, and then calls `done` with its result. */
export function runInSlices<Result>(
  work: TimeSliced<Result>,
  after: (delayMs: number, turn: () => void) => void,
  done: (result: Result) => void,
): void {
  const step = work.next();
  if (step.done === true) done(step.value);
  else after(0, () => runInSlices(work, after, done));
}

/** Runs all slices without interruption. Only for small amounts of work. */
export function runToCompletion<Result>(work: TimeSliced<Result>): Result {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}

/** Like `map`, but ends a slice after each `perSlice` items. */
export function* mapInSlices<From, To>(
  items: Iterable<From>,
  perSlice: number,
  convert: (item: From) => To,
): TimeSliced<To[]> {
  const converted: To[] = [];
  for (const item of items) {
    converted.push(convert(item));
    if (converted.length % perSlice === 0) yield;
  }
  return converted;
}

/** Like `filter`, but ends a slice after each `perSlice` items. */
export function* filterInSlices<Item>(
  items: readonly Item[],
  perSlice: number,
  isKept: (item: Item) => boolean,
): TimeSliced<Item[]> {
  const verdicts = yield* mapInSlices(items, perSlice, isKept);
  return items.filter((_, at) => verdicts[at]);
}
