import type { SavedHistory } from './saved.ts';

/** A fault that isn't fixed yet. The test expects it, so move its entry to `saved.ts` together with the fix. */
interface KnownDifference extends SavedHistory {
  /** A fact that only one of the twins has. */
  readonly fact: string;
  /** The usual seeds whose histories contain it. */
  readonly seeds?: readonly number[];
}

export const knownDifferences: readonly KnownDifference[] = [
  {
    title: 'while a retry waits, only an instance repeats a later missed run with --failed-nodes',
    pair: 'per_node',
    history: {
      jobs: {
        w: {
          tags: { node: 'a1' },
          schedule: '1,2 0 * * *',
          retries: 1,
          retry: { interval: '34s' },
          pause_after_failures: 1,
          latest_only: false,
        },
      },
      steps: [
        [0, 'behaviour', 'w', 'fails'],
        [3, 'carillon', 'run $w --detach --yes'],
        [4, 'carillon', 'run $w --failed-nodes --detach --yes'],
      ],
      rounds: 5,
    },
    fact: 'w attempt 1 for 01-01T00:02:00 on a1 (work, usual): failure',
  },
];
