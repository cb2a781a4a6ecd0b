import { assert } from '../../../common/assert.ts';
import { stamp, wallMsOf } from '../../../common/units.ts';
import { paramsOf, resolveParams } from '../../jobs/params.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, refused } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { enterRun } from '../../runs/entrance/enter-run.ts';
import { startedByWebhook } from '../../runs/entrance/requests.ts';
import { reasonText } from '../../runs/explanations/reason-texts.ts';
import { forRequest } from '../../runs/purposes.ts';
import { isNotDone } from '../../runs/reason-rows.ts';
import { because } from '../../runs/reasons.ts';
import type { Deliver } from '../command-fields.ts';
import { findPreviousDelivery, hasRoomFor, storePreviousDelivery } from './deliveries.ts';

/** Accepts a delivery like release 0.8, which forgets the ones that get no run. */
export function deliverAsBefore(ledger: Ledger, job: JobRecord, command: Deliver, out: Change[]): CommandResult {
  const { nowNs, params, keys, body } = command;
  const known = findPreviousDelivery(ledger.runs.reads, job.name, keys);
  if (known !== undefined) return { type: 'launched', runStamp: known.runStamp };
  if (!hasRoomFor(ledger, job, body.length))
    return refused('limit_reached', 'too many deliveries of the job are waiting or running');
  const resolved = resolveParams(paramsOf(ledger.withVariables(job)), params);
  if (!resolved.ok) return refused('run_invalid', resolved.message);
  const ownStamp = ledger.allotStamp(nowNs);
  const id = String(ownStamp);
  const scheduledAtMs = wallMsOf(nowNs);
  const isPaused = !job.disabled && ledger.pauses.covering(job, scheduledAtMs).length > 0;
  const run = {
    job: job.name,
    cause: 'manual',
    scheduledAtMs,
    nowNs,
    input: { params: resolved.values, delivery: id },
    purpose: isPaused ? forRequest(scheduledAtMs, ownStamp) : undefined,
    startedBy: startedByWebhook,
    ignoresPauses: false,
  } as const;
  const fate = enterRun(ledger, { origin: { type: 'delivery' }, run }, out);
  if (isPaused) {
    // The body is kept for the run after the pause. Without keys, the sender can also deliver it again.
    storePreviousDelivery(ledger, job, { id, keys: [], runStamp: stamp(0n) }, body);
    return refused('run_skipped', reasonText(because('paused', '')));
  }
  assert(fate.type !== 'waits', 'only a pause holds back a delivery');
  if (fate.type !== 'starts' && fate.type !== 'queued')
    return refused(isNotDone(fate.reason) ? 'limit_reached' : 'run_skipped', reasonText(fate.reason));
  storePreviousDelivery(ledger, ledger.job(job.name) ?? job, { id, keys, runStamp: fate.runStamp }, body);
  return { type: 'launched', runStamp: fate.runStamp };
}
