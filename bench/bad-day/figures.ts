import type { Reading, ReadingUnit, Target } from '../frame/reading.ts';

/** Receives each result as soon as it is known. */
export type Report = (reading: Reading) => void;

export const figure = (what: string, unit: ReadingUnit, ours: number, target: Target | null = null): Reading => ({
  what,
  unit,
  ours,
  baseline: null,
  target,
});

export async function timed<Result>(report: Report, what: string, work: () => Promise<Result>): Promise<Result> {
  const begunMs = performance.now();
  const result = await work();
  report(figure(what, 'ms', performance.now() - begunMs));
  return result;
}
