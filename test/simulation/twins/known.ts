import type { SavedHistory } from './saved.ts';

/** A fault that isn't fixed yet. The test expects it, so move its entry to `saved.ts` together with the fix. */
interface KnownDifference extends SavedHistory {
  /** A fact that only one of the twins has. */
  readonly fact: string;
  /** The seeds whose histories contain it. */
  readonly seeds?: readonly number[];
}

export const knownDifferences: readonly KnownDifference[] = [];
