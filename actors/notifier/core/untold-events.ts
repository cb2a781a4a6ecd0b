import type { JobName, WallMs } from '../../../src/common/units.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import { isPausedByFailures } from '../../../src/state/jobs/records.ts';
import type { TableReader } from '../../../src/state/machine/overlay.ts';
import { eventsIn, type JobEvent } from '../../../src/state/problems/job-events.ts';
import { hasNotDoneInProblem } from '../../../src/state/problems/not-done-work.ts';
import { raisedAlarms } from '../../../src/state/problems/problem-reads.ts';
import type { AffectedJob, ToldJob } from '../../../src/state/problems/records.ts';
import { ENDED_MS } from './due-problems.ts';
import type { Listener } from './listeners.ts';
import { awaitsEnd, isNews, withTold } from './news.ts';
import type { TextSources } from './problem-texts.ts';
import type { Audience, ToldJobs } from './told-jobs.ts';
import type { ToldRecipients } from './told-recipients.ts';
import type { WithheldRecoveries } from './withheld-recoveries.ts';

export interface NewsSources extends TextSources {
  readonly state: TableReader;
  readonly told: ToldJobs;
  readonly recipients: ToldRecipients;
  readonly withheld: WithheldRecoveries;
  /** Also returns the listeners of a deleted job. */
  audiencesOf(job: JobName): readonly Audience[];
}

/** Whether a message about the event would now be untrue. A failure is still reported after it has ended. */
function isOutdated(sources: NewsSources, event: JobEvent, nowMs: WallMs): boolean {
  const name = currentName(sources.state, event.job);
  switch (event.type) {
    case 'recovery':
      return sources.job(name)?.failure != null;
    case 'slow':
    case 'overdue':
      return !raisedAlarms(sources.state, name).some(
        (one) => one.event === event.type && one.attemptId === event.alarm.attemptId,
      );
    case 'missed':
      // A run in the future was recorded as missed while the clock was ahead, and will still take place.
      return event.problem !== undefined && event.evidence.run.atMs > nowMs;
    default:
      return false;
  }
}

/** Returns whether the event must not be sent now. A recovery gets another chance when its job works again. */
export function withholdIfOutdated(sources: NewsSources, event: JobEvent, nowMs: WallMs): boolean {
  if (!isOutdated(sources, event, nowMs)) return false;
  if (event.type === 'recovery') sources.withheld.add(event);
  return true;
}

/** A channel can be down for days. When it is back, it still gets the old problems whose work is not done. */
function isUnheardAndOwed(
  { state, recipients }: NewsSources,
  id: string,
  affected: AffectedJob,
  { hash }: Listener,
): boolean {
  const problem = recipients.last(id, hash) === undefined ? state.get('problems', id) : undefined;
  return problem !== undefined && hasNotDoneInProblem(state, problem, affected);
}

/**
 * A problem only stores the latest failure of a job. If an earlier failure has paused the job or has reached
 * `after_failures`, and a person wasn't notified of it, the latest failure is reported in its place.
 */
function hidesNews(
  sources: NewsSources,
  event: JobEvent,
  { job: name, firstRevision, longRowSinceMs }: AffectedJob,
  { isPerson, hash, topics }: Listener,
  told: ToldJob,
): boolean {
  if (event.type !== 'failure' || !isPerson || !topics.has('failure') || event.order <= told.orders.failure)
    return false;
  if ((longRowSinceMs ?? 0) > told.failingSinceMs) return true;
  const last = sources.recipients.last(event.problem ?? '', hash);
  const job = last !== undefined && last.revision < (firstRevision ?? 0) ? sources.job(name) : undefined;
  return job !== undefined && isPausedByFailures(job);
}

/** Returns the stored events of a job in a problem that are news to a listener, if it gets them in this order. */
export function untoldEvents(
  sources: NewsSources,
  { problem, affected }: { readonly problem: string; readonly affected: AffectedJob },
  listener: Listener,
  before: ToldJob,
  nowMs: WallMs,
): readonly JobEvent[] {
  const { atMs: endMs = nowMs, order: endOrder = Number.POSITIVE_INFINITY } = affected.end ?? {};
  const isOld =
    nowMs - endMs > ENDED_MS && !(listener.isPerson && isUnheardAndOwed(sources, problem, affected, listener));
  const isLongOver = isOld || endOrder < listener.addedOrder;
  const isAwaited = (event: JobEvent): boolean =>
    event.type === 'recovery' && ['failure' as const, ...event.ended].some((type) => awaitsEnd(before, type));
  let told = before;
  return eventsIn(problem, affected).filter((event) => {
    const isUntold = isNews(event, listener, told) || hidesNews(sources, event, affected, listener, told);
    if ((isLongOver && !isAwaited(event)) || !isUntold || withholdIfOutdated(sources, event, nowMs)) return false;
    told = withTold(told, event, listener);
    return true;
  });
}
