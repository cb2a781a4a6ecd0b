import type { Difference } from './compare.ts';
import type { History, Step } from './history.ts';
import type { PairName } from './pairs.ts';

/** A difference that the manual describes. Afterwards, the twins have different states, so their comparison ends. */
export interface Allowance {
  readonly pair: PairName;
  /** A file in `docs`, and a sentence in it. */
  readonly page: string;
  readonly sentence: string;
  readonly covers: (difference: Difference) => boolean;
}

const textOf = (step: Step): string => step.slice(1).join(' ');

const hasStep = ({ steps }: History, pattern: RegExp): boolean => steps.some((step) => pattern.test(textOf(step)));

const endsWith = (history: History, pattern: RegExp): boolean =>
  hasStep({ ...history, steps: history.steps.filter(([round]) => round === history.rounds - 1) }, pattern);

const hasAttempt = (facts: readonly string[]): boolean => facts.some((fact) => fact.includes(' attempt '));

const hasAbsentPart = (history: History): boolean =>
  history.jobs.w?.tags?.kind !== undefined && hasStep(history, /^(crash|shut down) a/);

export const allowances: readonly Allowance[] = [
  {
    pair: 'child',
    page: 'reference/stopped-runs.md',
    sentence: 'or if its job runs before or after another job',
    covers: ({ history, first, second }) =>
      endsWith(history, /stop \$w/) && first.length === 0 && second.every((fact) => fact.startsWith('w not done')),
  },
  {
    pair: 'child',
    page: 'operate/clusters.md',
    sentence: "The children of a job that is due again within ten minutes don't wait either.",
    covers: ({ history, first, second }) =>
      hasAbsentPart(history) && first.length === 0 && second.every((fact) => /not done|paused after/.test(fact)),
  },
  {
    pair: 'defaults',
    page: 'operate/clusters.md',
    sentence: 'It only waits for other nodes if it sets [`catchup`]',
    covers: ({ history }) => hasAbsentPart(history) && history.jobs.w?.catchup === undefined,
  },
  {
    pair: 'restore',
    page: 'api/backup.md',
    sentence: 'the audit log, earlier versions of jobs, deleted jobs',
    covers: ({ history }) => endsWith(history, /undo/),
  },
  {
    pair: 'restore',
    page: 'api/backup.md',
    sentence: 'the records of what happened each time a job was due',
    // The restored cluster may repeat less, but never more.
    covers: ({ history, first, second }) =>
      endsWith(history, /(backfill|rerun) .*--from/) && hasAttempt(first) && !hasAttempt(second),
  },
  {
    pair: 'per_node',
    page: 'reference/chains.md',
    sentence: 'the jobs after the parent then run on these nodes too. Otherwise, these jobs only start if',
    covers: ({ history, first, second }) =>
      hasStep(history, /run \$w --node/) && [...first, ...second].every((fact) => fact.startsWith('c ')),
  },
];

export const isUnexplained = (difference: Difference): boolean =>
  !allowances.some(({ pair, covers }) => pair === difference.pair && covers(difference));
