import type { Visit } from './overlay.ts';

/** Returns the key at which the scan continues, or null for the next record. */
type VisitAndSkip<Value> = (key: string, value: Value) => string | null;

/** Scans a table, and begins again at a later key whenever `visit` names one. */
export function scanSkipping<Value>(
  scan: (visit: Visit<Value>, from: string) => void,
  visit: VisitAndSkip<Value>,
): void {
  for (let from: string | null = ''; from !== null; ) {
    const first: string = from;
    from = null;
    scan((key, value) => {
      from = visit(key, value);
      return from === null;
    }, first);
  }
}
