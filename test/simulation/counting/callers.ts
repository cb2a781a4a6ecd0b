/** A prime number, so that the samples don't always hit the same step of a loop. */
const RECORDS_PER_SAMPLE = 293;
const FRAMES = 40;
const SHOWN_FRAMES = 5;
const SHOWN_CALLERS = 3;

/** These only pass a read on. */
const plumbing =
  /\/test\/|node:|watched-store|read-deadline|stored-tables|table-slices|time-slices|overlay|record-reader|runtime\//;

/** Samples which functions use records, so that a failed test shows where to look. */
export class Callers {
  readonly #records = new Map<string, number>();
  #unsampled = 0;

  add(records: number): void {
    this.#unsampled += records;
    if (this.#unsampled < RECORDS_PER_SAMPLE) return;
    this.#count(currentCaller(), this.#unsampled);
    this.#unsampled = 0;
  }

  include(other: Callers): void {
    for (const [caller, records] of other.#records) this.#count(caller, records);
  }

  #count(caller: string, records: number): void {
    this.#records.set(caller, (this.#records.get(caller) ?? 0) + records);
  }

  describe(): string {
    const largest = [...this.#records].sort((a, b) => b[1] - a[1]).slice(0, SHOWN_CALLERS);
    return largest.map(([caller, records]) => `    ${records}: ${caller}`).join('\n');
  }
}

function currentCaller(): string {
  const { stackTraceLimit, prepareStackTrace } = Error;
  Error.stackTraceLimit = FRAMES;
  // Applying the source maps would take longer than the simulation.
  Error.prepareStackTrace = (_, frames) =>
    frames
      .filter((frame) => frame.getFileName() && !plumbing.test(frame.getFileName() ?? ''))
      .flatMap((frame) => frame.getFunctionName() ?? [])
      .slice(0, SHOWN_FRAMES)
      .join(' < ');
  const { stack = '' } = new Error();
  Object.assign(Error, { stackTraceLimit, prepareStackTrace });
  return stack;
}
