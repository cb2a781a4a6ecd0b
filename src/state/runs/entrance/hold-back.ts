import { assert } from '../../../common/assert.ts';
import { awaitEndOfHold, holdCycle, holdDelivery } from '../../inbound/held-deliveries.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { awaitEndOfPause } from '../../pauses/pause-rules.ts';
import { recordPaused } from '../../pauses/paused-times.ts';
import { because } from '../reasons/reasons.ts';
import type { Fate, StartRequest } from './requests.ts';
import { canBeHeld, type Obstacle } from './rules.ts';

/** Each delivery waits for the end of a pause, in each job of its chain. Of the other work, only the last one can run afterwards. */
export function holdBack(
  ledger: Ledger,
  job: JobRecord,
  request: StartRequest,
  { hold, pauses }: Extract<Obstacle, { type: 'hold' }>,
  out: Change[],
): Fate {
  const { origin, run } = request;
  const { purpose, follows, input, scheduledAtMs } = run;
  assert(purpose !== undefined, 'work that waits must have a purpose');
  if (origin.type === 'rerun') {
    awaitEndOfPause(ledger, job.name, pauses);
    return { type: 'waits', for: hold };
  }
  if (canBeHeld(ledger, request)) {
    if (origin.type === 'parents') holdCycle(ledger, job.name, { purpose, follows: follows ?? [] }, run.nowNs);
    else if (origin.type === 'delivery') holdDelivery(ledger, job.name, { purpose, input });
    awaitEndOfHold(ledger, job.name, pauses, out);
    return { type: 'waits', for: hold };
  }
  const [pause] = pauses;
  assert(pause !== undefined, 'only a pause holds back other work than deliveries');
  const due =
    origin.type === 'past_due_times'
      ? { ...origin.due, nextMs: origin.nextMs }
      : { fromMs: scheduledAtMs, toMs: scheduledAtMs, count: 1 };
  // A step gets its parameters from its purpose again.
  const paused = { ...due, purpose, ...(follows && { follows }) };
  const runsAfterwards = recordPaused(ledger, job, paused, pauses, out);
  return runsAfterwards
    ? { type: 'waits', for: 'pause' }
    : { type: 'skipped', reason: because('paused', pause.reason) };
}
