import type { JobRecord } from '../../jobs/records.ts';
import { sourceOf } from '../launch/purposes.ts';
import { because, type Reason } from '../reasons/reasons.ts';
import type { RunInput, Work, WorkRef } from '../records.ts';

/** Whether a later run of the job makes earlier ones unnecessary. Carillon can't repeat the runs of a heartbeat. */
export const needsOnlyLatest = ({ latestOnly, heartbeat }: Pick<JobRecord, 'latestOnly' | 'heartbeat'>): boolean =>
  latestOnly ?? heartbeat !== null;

/** Whether no later run can take the place of this work. A child that doesn't say follows the jobs before it. */
export const eachCounts = ({ latestOnly }: Pick<JobRecord, 'latestOnly'>, work: Pick<Work, 'eachCounts'>): boolean =>
  latestOnly === null ? work.eachCounts === true : !latestOnly;

/** Whether the work is a delivery, or stems from one, and remains to be done even if its job is disabled. */
export const isCountingDelivery = (job: Pick<JobRecord, 'latestOnly'>, work: Work): boolean =>
  sourceOf(work) === 'delivery' && eachCounts(job, work);

/** Whether the job has succeeded for a later time. */
export const isBeforeSuccess = ({ lastDone }: Pick<JobRecord, 'lastDone'>, { forMs }: WorkRef): boolean =>
  forMs < (lastDone?.forMs ?? 0);

/**
 * Whether work may be unnecessary, but the job doesn't say. Pages and commands only mention it briefly.
 * The success of one planned run says nothing about another.
 */
export const isEarlierRun = (job: Pick<JobRecord, 'latestOnly' | 'heartbeat' | 'lastDone'>, work: Work): boolean =>
  job.latestOnly === null &&
  sourceOf(work) !== 'plan' &&
  !eachCounts(job, work) &&
  job.heartbeat === null &&
  isBeforeSuccess(job, work);

interface SomeWork {
  readonly purpose: Work;
  readonly input?: RunInput | undefined;
}

/** A delivery for `web` isn't done because one for `api` has succeeded. But its value may also be an older commit, so a person decides. */
export const mayBeChosen = (job: Pick<JobRecord, 'latestOnly'>, { input }: Pick<SomeWork, 'input'>): boolean =>
  job.latestOnly === null && Object.keys(input?.params ?? {}).length > 0;

/**
 * Returns why a delivery, or a cycle that it has begun, must not be repeated. That could deploy an old commit over a new
 * one, unless the job says that each delivery counts.
 */
export function findOutdatedReason(
  job: Pick<JobRecord, 'latestOnly' | 'lastDone'>,
  { purpose, input }: SomeWork,
): Reason | null {
  const isDelivered = sourceOf(purpose) === 'delivery' || input?.delivery !== undefined;
  if (!isDelivered || eachCounts(job, purpose) || !isBeforeSuccess(job, purpose)) return null;
  return because(job.latestOnly === true ? 'superseded' : 'outdated');
}
