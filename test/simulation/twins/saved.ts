import type { History } from './history.ts';
import type { PairName } from './pairs.ts';

/** A shortened history that has shown a fault. */
export interface SavedHistory {
  readonly title: string;
  readonly pair: PairName;
  readonly history: History;
}

const onA1 = { tags: { node: 'a1' } };
const scheduled = { ...onA1, schedule: '1,5 0 * * *' };
const retried = { retries: 1, retry: { interval: '34s' } };
const after = (...jobs: readonly string[]) => ({ ...onA1, after: { jobs } });

export const savedHistories: readonly SavedHistory[] = [
  {
    title: 'an old step is repeated after its chain was deleted and brought back',
    pair: 'retention',
    history: {
      jobs: { r: { ...onA1, schedule: '1,4 0 * * *' }, w: after('$r'), p: after('$r'), c: after('$w', '$p') },
      steps: [
        [4, 'delete'],
        [5, 'undo deletion'],
        [10, 'carillon', 'rerun --job $c@ --for 2026-01-01T00:01 --run'],
      ],
      rounds: 11,
    },
  },
  {
    title: 'an edit drops the first day of a restored job',
    pair: 'restore',
    history: {
      jobs: { w: { ...onA1, latest_only: false, schedule: '3 0 * * *' } },
      steps: [
        [4, 'carillon', 'jobs move $w --by=2m --yes'],
        [6, 'backup'],
        [7, 'edit', 'w', { retries: 1 }],
      ],
      rounds: 8,
    },
  },
  {
    title: 'an agent that has been away since the restore owes nothing once its tags no longer match',
    pair: 'restore',
    history: {
      pace: 'days',
      jobs: { w: { tags: { kind: 'agent' }, latest_only: true, schedule: '0 */6 * * *' } },
      steps: [
        [1, 'crash', 'a2'],
        [6, 'backup'],
        [9, 'tag', ['a2'], 'other'],
      ],
      rounds: 11,
    },
  },
  {
    title: 'the failed manual run of a step that follows its parent is repeated',
    pair: 'per_node',
    history: {
      jobs: { w: scheduled, c: { after: { jobs: ['$w'] }, placement: 'parent' } },
      steps: [
        [3, 'behaviour', 'c', 'fails'],
        [3, 'carillon', 'run $c --param word=round-3 --detach --yes'],
        [4, 'carillon', 'rerun $c --failed-nodes --run --yes'],
      ],
      rounds: 5,
    },
  },
  {
    title: 'a run on one node waits as long as the due time that it continues',
    pair: 'child',
    history: {
      jobs: { w: { tags: { kind: 'agent' }, rollout: { stop_after: 1 }, schedule: '1 0 * * *' } },
      steps: [
        [0, 'behaviour', 'w', 'is slow'],
        [2, 'carillon', 'run $w --node a1 --detach --yes'],
        [3, 'crash', 'a1'],
      ],
      rounds: 9,
    },
  },
  {
    title: 'a first attempt waits for the only node of its run',
    pair: 'child',
    history: {
      jobs: { w: scheduled, c: { after: { jobs: ['$w'] }, placement: 'parent', catchup: { window: '20m' } } },
      steps: [
        [0, 'behaviour', 'w', 'is slow'],
        [2, 'carillon', 'nodes cordon a1'],
        [26, 'carillon', 'nodes uncordon a1'],
      ],
      rounds: 28,
    },
  },
  {
    title: 'the retry of a manual run waits for its cordoned node',
    pair: 'child',
    history: {
      jobs: { w: { ...scheduled, ...retried, catchup: { window: '10m' } } },
      steps: [
        [3, 'behaviour', 'w', 'fails'],
        [3, 'carillon', 'run $w --detach'],
        [4, 'carillon', 'nodes cordon a1'],
      ],
      rounds: 5,
    },
  },
  {
    title: 'one parent of an old cycle fails while the other one runs',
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
  },
  {
    title: 'a job that its failures have paused is not moved',
    pair: 'per_node',
    history: {
      jobs: { w: { ...onA1, schedule: '1 0 * * *', pause_after_failures: 1 } },
      steps: [
        [0, 'behaviour', 'w', 'fails'],
        [2, 'carillon', 'jobs move $w --by=1m --yes'],
      ],
      rounds: 3,
    },
  },
  {
    title: 'a repeated step is due at the same time if its first run is no longer stored',
    pair: 'retention',
    history: {
      jobs: { w: { ...onA1, schedule: '1,2,3 0 * * *' }, c: after('$w') },
      steps: [[6, 'carillon', 'rerun --job $c --for 2026-01-01T00:01 --run']],
      rounds: 7,
    },
  },
  {
    title: 'a failed backfill of the latest due time counts for pause_after_failures',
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
  },
  {
    title: 'a backfill repeats no success that retention has deleted',
    pair: 'restore',
    history: {
      jobs: { w: { ...onA1, schedule: '1,2,3,4 0 * * *', retention: { count: 1 } } },
      steps: [
        [6, 'backup'],
        [8, 'carillon', 'jobs backfill $w --from 2026-01-01 --run'],
      ],
      rounds: 9,
    },
  },
  {
    title: 'while a retry waits, --failed-nodes repeats a later missed run',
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
        [4, 'carillon', 'rerun $w --failed-nodes --run --yes'],
      ],
      rounds: 5,
    },
  },
];
