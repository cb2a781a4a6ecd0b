/** What the API says about a run in addition to its state, whose released values can't change. */
export interface RunMarks {
  readonly blocked?: unknown;
  readonly stopped?: unknown;
  readonly skipped?: unknown;
  readonly partly_done?: unknown;
}

/** Some routes use Dkron's names, or are more exact than lists need to be. */
const words: ReadonlyMap<string, string> = new Map([
  ['success', 'succeeded'],
  ['partially_failed', 'partly failed'],
  ['replaced', 'stopped'],
  ['recovered', 'repeated'],
]);

/** Returns the word that people see for a state of the API, which is the same in each view. */
export function runWord(
  state: string,
  { blocked, stopped, skipped, partly_done: isPartlyDone }: RunMarks = {},
): string {
  if (stopped === true) return 'stopped';
  if (skipped === true) return 'skipped';
  if (isPartlyDone === true && state === 'partially_failed') return 'partly done';
  if (blocked === true && state === 'missed') return 'blocked';
  return words.get(state) ?? state.replaceAll('_', ' ');
}
