import { oncePerKey } from '../../../src/common/caches.ts';
import type { JobName } from '../../../src/common/units.ts';
import { count, objectOf, text, time, type ValueOf } from '../../../src/encoding/json-schema.ts';
import {
  describeNextAttempt,
  isNextAttempt,
  nextAttemptOf,
} from '../../../src/state/runs/explanations/next-attempt.ts';
import { findSleepingAttempt } from '../../../src/state/runs/planned/find-plan.ts';
import type { AttemptRecord, UnplacedWork } from '../../../src/state/runs/records.ts';
import { LocalTimes, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { timeOf } from '../server/answers.ts';
import type { Services } from '../server/services.ts';

export const nextAttempt = {
  ...objectOf({
    attempt: count,
    attempts: { ...count, description: 'Number of attempts that the job allows.' },
    at: time,
    text: {
      ...text,
      description: 'For example `failed; attempt 2 of 3 starts at 14:16`, in the time zone of the job.',
    },
  }),
  description: 'The retry of a failed attempt. Omitted if none is planned.',
};

type Sources = Pick<Services, 'state' | 'rules' | 'nowMs'>;

type ShownAttempt = ValueOf<typeof nextAttempt>;

/** Returns the retry for which this work waits. Undefined if it waits for something else. */
export function shownAttempt({ state, rules, nowMs }: Sources, work: UnplacedWork): ShownAttempt | undefined {
  const job = state.job(work.job);
  const next = nextAttemptOf(work, job, nowMs());
  if (next === null) return undefined;
  const times = new LocalTimes(zoneOfJob(rules, job), nowMs());
  const text = describeNextAttempt(next, (atMs) => times.at(atMs));
  return { attempt: next.attempt, attempts: next.attempts, at: timeOf(next.atMs), text };
}

/** Returns a function that finds the retry of an attempt. Its result is undefined if the attempt isn't retried. */
export function nextAttempts(sources: Sources): (attempt: AttemptRecord) => ShownAttempt | undefined {
  const openWork = oncePerKey((job: JobName) => sources.state.openWork(job));
  return (attempt) => {
    if (attempt.state.result !== 'failed') return undefined;
    const sleeping = findSleepingAttempt(sources.state, attempt);
    const work = (sleeping === undefined ? openWork(attempt.job) : [sleeping]).find((one) =>
      isNextAttempt(one, attempt),
    );
    return work && shownAttempt(sources, work);
  };
}
