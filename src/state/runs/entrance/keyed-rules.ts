import type { JobDefinition } from '../../jobs/records.ts';
import { originsWith } from '../timing/origins.ts';
import type { OriginType } from './requests.ts';

/** The origins that nobody has requested by hand, so that the settings of the job decide. */
export const automatic = ['schedule', 'parents', 'end_of_pause', 'delivery'] as const;
export const needingActiveJob = originsWith(({ needsActiveJob }) => needsActiveJob);

export interface KeyedRule {
  /** The keys of a job that have no other effect than this rule. */
  readonly keys: readonly (keyof JobDefinition)[];
  readonly origins: readonly OriginType[];
}

/** The parts of `rules.ts` by which a job is checked when it is saved. Threads that do that needn't load the rest. */
export const keyedRules = {
  calendars: { keys: ['calendars'], origins: ['schedule'] },
  failures: { keys: ['pauseAfterFailures'], origins: needingActiveJob },
  period: { keys: ['startsAt', 'expiresAt'], origins: originsWith(({ period }) => period !== 'ignored') },
  queue: { keys: ['queueLimit'], origins: automatic },
} as const satisfies Record<string, KeyedRule>;
