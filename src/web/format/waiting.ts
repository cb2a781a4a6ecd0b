import type { Backfill, WaitingExecution } from '../../../dist/api-types.d.ts';
import { describeBackfill } from '../../common/backfill-counts.ts';
import { maxCountedHeldDueTimes } from '../api/server-limits.ts';
import { nextAttemptWords } from './follow-up.ts';
import { capital } from './formats.ts';
import type { StateName } from './states.ts';
import { timeOfDay } from './time-of-day.ts';

/** Describes what an attempt is waiting for. */
export function waitingSentence(execution: WaitingExecution): string {
  const { reason, waits_for: code, attempt, attempts, due_at: at, node_name: node, starts_at: startsAt } = execution;
  if (attempts !== undefined) return nextAttemptWords({ attempt, attempts, at });
  switch (code) {
    case 'retry':
      return `Waiting for attempt ${attempt}${node === undefined ? '' : ` on ${node}`}`;
    case 'queue':
      return 'Waiting for the previous run';
    case 'replace':
      return 'Waiting for the previous run to stop';
    case 'job':
      return 'The job has reached its concurrency limit';
    case 'pool':
      return 'Waiting for a free slot in the pool';
    case 'node':
      return node === undefined ? 'Waiting for a free slot on a node' : `Waiting for a free slot on ${node}`;
    case 'connection':
      return reason.startsWith('waiting') ? capital(reason) : 'Waiting for a free connection to its host';
    case 'hours':
      return `Waiting for the allowed hours${startsAt === undefined ? '' : `, until ${timeOfDay(startsAt)}`}`;
    case 'leader':
      return 'Due: starts when a leader is elected';
    default:
      return capital(reason);
  }
}

/** Describes what happens to scheduled runs that are due during a backfilled run. Depends on the job's `concurrency`. */
export function scheduledDuringBackfill(concurrency: string): string {
  switch (concurrency) {
    case 'forbid':
      return 'Scheduled runs that are due during a backfilled run are skipped.';
    case 'replace':
      return 'If a scheduled run is due during a backfilled run, it stops the backfilled run.';
    case 'queue':
      return 'If a scheduled run is due during a backfilled run, it waits until the backfilled run ends.';
    default:
      return "Scheduled runs aren't affected.";
  }
}

/** The API stops counting due times at this limit, so there may be more. */
const numberOf = (count: number): string => `${count}${count === maxCountedHeldDueTimes ? ' or more' : ''}`;

/** Describes what will happen to a run that waits for a leader. This depends on the job's `catchup` setting. */
export function fateOf(row: WaitingExecution): readonly [state: StateName, words: string] {
  const { due_times: due, launches, attempt } = row;
  if (due === undefined || launches === undefined) return ['waiting', attempt > 1 ? 'Retried' : 'Runs once'];
  if (launches === 0) return ['skipped', due === 1 ? 'Skipped' : `Skipped, ${numberOf(due)} due`];
  if (due === 1) return ['waiting', 'Runs once'];
  if (launches === 1) return ['waiting', `Runs once, ${numberOf(due)} due`];
  return ['waiting', launches === due ? `Runs ${numberOf(due)} times` : `Runs ${launches} times, ${numberOf(due)} due`];
}

export function backfillWords({ waits_until: heldUntil, ...counts }: NonNullable<Backfill['under_way']>): string {
  if (heldUntil === undefined) return describeBackfill(counts);
  return `${counts.finished} finished, ${counts.running + counts.left} waiting until ${timeOfDay(heldUntil)}`;
}
