import type { Difference } from './compare.ts';
import type { History, Step } from './history.ts';
import type { PairName } from './pairs.ts';

/** A difference that the manual describes. The twins are compared again as soon as they agree. */
export interface Allowance {
  readonly pair: PairName;
  /** A file in `docs`, and a sentence in it. */
  readonly page: string;
  readonly sentence: string;
  /** Examines the facts that differ, and not only the history. */
  readonly covers: (difference: Difference) => boolean;
  /** A history that needs this allowance. If Carillon no longer differs there, remove the allowance. */
  readonly witness: History;
}

const textOf = (step: Step): string => step.slice(1).join(' ');

const hasStep = ({ steps }: History, pattern: RegExp): boolean => steps.some((step) => pattern.test(textOf(step)));

const endsWith = (history: History, pattern: RegExp): boolean =>
  hasStep({ ...history, steps: history.steps.filter(([round]) => round === history.rounds - 1) }, pattern);

const hasAttempt = (facts: readonly string[]): boolean => facts.some((fact) => fact.includes(' attempt '));

/** Returns the hosts that a history has taken away from a job for all nodes. */
function absentHostsOf({ jobs, steps }: History): readonly string[] {
  const hosts = steps.flatMap(
    (step) => /^(?:crash|shut down|carillon (?:nodes )?cordon) (a\d)/.exec(textOf(step))?.[1] ?? [],
  );
  return jobs.w?.tags?.kind === undefined ? [] : hosts;
}

const namesAbsentHost = ({ history }: Difference, facts: readonly string[]): boolean =>
  absentHostsOf(history).some((host) => facts.some((fact) => fact.includes(` ${host}`)));

const onA1 = { tags: { node: 'a1' }, schedule: '1,2 0 * * *' };
const onAll = { ...onA1, tags: { kind: 'agent' } };

export const allowances: readonly Allowance[] = [
  {
    pair: 'child',
    page: 'reference/stopped-runs.md',
    sentence: 'or if its job runs before or after another job',
    // While both jobs are deleted, the twins seem to agree.
    covers: ({ history, first, second }) =>
      hasStep(history, /stop \$w/) &&
      endsWith(history, /stop \$w|^undo deletion/) &&
      first.length === 0 &&
      second.every((fact) => fact.startsWith('w not done')),
    witness: {
      jobs: { w: onA1 },
      steps: [
        [0, 'behaviour', 'w', 'hangs'],
        [2, 'carillon', 'stop $w --all'],
      ],
      rounds: 3,
    },
  },
  {
    pair: 'child',
    page: 'operate/clusters.md',
    sentence: "The job's children wait at most ten minutes for the absent node",
    // The part that still waits in the first twin is already listed in the second, or has ended its rerun there.
    covers: (difference) =>
      difference.first.every((fact) => fact.startsWith('w not done') && namesAbsentHost(difference, [fact])) &&
      !hasAttempt(difference.second) &&
      namesAbsentHost(difference, difference.second),
    witness: { jobs: { w: { ...onAll, catchup: { window: '10m' } } }, steps: [[0, 'crash', 'a1']], rounds: 3 },
  },
  {
    pair: 'per_node',
    page: 'reference/chains.md',
    sentence: 'the jobs after the parent then run on these nodes too. Otherwise, these jobs only start if',
    covers: ({ history, first, second }) =>
      hasStep(history, /run \$w --node/) && [...first, ...second].every((fact) => fact.startsWith('c ')),
    witness: {
      jobs: { w: onA1, c: { after: { jobs: ['$w'] }, placement: 'parent' } },
      steps: [[0, 'carillon', 'run $w --node a1 --detach --yes']],
      rounds: 1,
    },
  },
];

export const isUnexplained = (difference: Difference): boolean =>
  !allowances.some(({ pair, covers }) => pair === difference.pair && covers(difference));
