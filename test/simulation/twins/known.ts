import type { History } from './history.ts';
import type { PairName } from './pairs.ts';

/** A fault that isn't fixed yet. The test expects it, so delete its entry together with the fix. */
interface KnownDifference {
  readonly title: string;
  readonly pair: PairName;
  readonly history: History;
  /** A fact that only one of the twins has. */
  readonly fact: string;
  /** The seeds of `twins.test.ts` whose histories contain it. */
  readonly seeds?: readonly number[];
}

const onA1 = { tags: { node: 'a1' } };
const scheduled = { ...onA1, schedule: '1,5 0 * * *' };
const retried = { retries: 1, retry: { interval: '34s' } };
const after = (...jobs: readonly string[]) => ({ ...onA1, after: { jobs } });

export const knownDifferences: readonly KnownDifference[] = [
  {
    title: "the retry of a manual run doesn't wait for its cordoned node if the job has a child",
    pair: 'child',
    history: {
      jobs: { w: { ...scheduled, ...retried, catchup: { window: '10m' } } },
      steps: [
        [3, 'behaviour', 'w', 'fails'],
        [3, 'carillon', 'run $w --detach'],
        [4, 'carillon', 'cordon a1'],
      ],
      rounds: 5,
    },
    fact: 'w not done: failed for round 3 (usual)',
  },
  {
    title: 'an old cycle that runs again is only listed as blocked at once if its first parent fails',
    pair: 'order',
    history: {
      jobs: {
        r: { ...onA1, schedule: '1-10 0 * * *' },
        w: { ...after('$r'), ...retried },
        p: after('$r'),
        c: after('$w', '$p'),
      },
      steps: [
        [0, 'behaviour', 'w', 'fails'],
        [2, 'delete'],
        [6, 'undo deletion'],
        [13, 'behaviour', 'p', 'is slow'],
        [17, 'carillon', 'jobs done $r --for 2026-01-01T00:01 --run'],
      ],
      rounds: 19,
    },
    fact: 'c not done: blocked for 01-01T00:01:00 (usual)',
  },
  {
    title: 'a job that its failures have paused can only be moved if it has per_node',
    pair: 'per_node',
    history: {
      jobs: { w: { ...onA1, schedule: '1 0 * * *', pause_after_failures: 1 } },
      steps: [
        [0, 'behaviour', 'w', 'fails'],
        [2, 'carillon', 'jobs move $w --by=1m --yes'],
      ],
      rounds: 3,
    },
    fact: 'w next: 01-02T00:02:00',
    seeds: [18],
  },
  {
    title: 'a repeated step is due at the time of its cycle if its first run is no longer stored',
    pair: 'retention',
    history: {
      jobs: { w: { ...onA1, schedule: '1,2,3 0 * * *' }, c: after('$w') },
      steps: [[6, 'carillon', 'jobs rerun --job $c --for 2026-01-01T00:01 --run']],
      rounds: 7,
    },
    fact: 'c attempt 1 for 01-01T00:01:00 on a1 (work, usual, w of round 1): success',
  },
  {
    title: "after a restore, a failed backfill of the latest due time doesn't count for pause_after_failures",
    pair: 'restore',
    history: {
      jobs: { w: { ...scheduled, pause_after_failures: 2 } },
      steps: [
        [0, 'behaviour', 'w', 'fails'],
        [2, 'backup'],
        [3, 'carillon', 'jobs backfill $w --from 2026-01-01 --run'],
      ],
      rounds: 4,
    },
    fact: 'w paused after 2 failures',
    seeds: [10],
  },
];
