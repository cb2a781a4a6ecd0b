/** A seed for which Carillon contradicts the model. */
export interface DisagreeingSeed {
  readonly seed: number;
  /** The rule of the first contradiction. */
  readonly rule: string;
  readonly known: string;
}

/**
 * `model.test.ts` expects these failures, and fails if one of them is gone or has changed. A seed that shows lost or doubled
 * work doesn't belong here: reduce it to a scenario, and fix the bug.
 */
export const disagreeingSeeds: readonly DisagreeingSeed[] = [
  {
    seed: 13195,
    rule: 'a failure is repeated',
    known:
      'An attempt on a host that is cut off is reported as lost. When the host returns, programs get a second failure, which ' +
      'says that the host has stopped the attempt. The model only allows a second message if the command itself has failed.',
  },
];
