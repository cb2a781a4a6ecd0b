import type { JobName, Stamp, WallNs } from '../../common/units.ts';
import { stamp, wallMsOf } from '../../common/units.ts';
import { paramsOf, resolveParams } from '../jobs/params.ts';
import type { Change } from '../machine/changes.ts';
import type { CommandResult } from '../machine/command-results.ts';
import { refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { skipIfPaused, waitingWorkOf } from '../pauses/pause-rules.ts';
import { recordSkippedRun } from '../runs/absences.ts';
import { startByRules } from '../runs/apply-finish.ts';
import { dropUnplaced } from '../runs/apply-launch.ts';
import { reasonText } from '../runs/explanations/reason-texts.ts';
import { forRequest } from '../runs/purposes.ts';
import { because, isObstacle } from '../runs/reasons.ts';
import type { Deliver } from './command-fields.ts';
import { findDelivery, hasRoomFor, storeDelivery } from './deliveries.ts';
import { jobOfUrl, urlNotFound } from './job-urls.ts';

/** Starts a run for a webhook delivery. Unlike for a manual run, `concurrency` and pauses apply. */
export function applyDeliver(
  ledger: Ledger,
  { nowNs, secret, params, keys, body }: Deliver,
  out: Change[],
): CommandResult {
  const job = jobOfUrl(ledger, secret);
  if (job?.trigger == null) return urlNotFound;
  const { name } = job;
  const known = findDelivery(ledger.runs.reads, name, keys);
  if (known !== undefined) return { type: 'launched', runStamp: known.runStamp };
  if (!hasRoomFor(ledger, job, body.length))
    return refused('limit_reached', 'too many deliveries of the job are waiting or running');
  const resolved = resolveParams(paramsOf(ledger.withVariables(job)), params);
  if (!resolved.ok) return refused('run_invalid', resolved.message);

  const [ownStamp, atMs] = [ledger.allotStamp(nowNs), wallMsOf(nowNs)];
  const input = { params: resolved.values, delivery: String(ownStamp) };
  const due = { fromMs: atMs, toMs: atMs, count: 1, purpose: forRequest(atMs, ownStamp), input };
  if (!job.disabled && skipIfPaused(ledger, job, due, out)) {
    // The body is kept for the run after the pause. Without keys, the sender can also deliver it again.
    storeDelivery(ledger, job, { id: input.delivery, keys: [], runStamp: stamp(0n) }, body);
    return refused('run_skipped', reasonText(because('paused', '')));
  }
  const startedBy = { how: 'webhook', who: '' } as const;
  const times = { scheduledAtMs: atMs, stampAtNs: nowNs, nowNs };
  const begun = startByRules(
    ledger,
    { job: name, cause: 'manual', ...times, input, startedBy, ignoresPauses: false },
    out,
  );
  if (begun.type !== 'started') {
    const reason = begun.type === 'refused' ? begun.reason : because('job_missing', name);
    recordSkippedRun(ledger, name, atMs, reason, out, 'manual', startedBy);
    return refused(isObstacle(reason) ? 'limit_reached' : 'run_skipped', reasonText(reason));
  }
  skipSurplusDelivery(ledger, name, begun.runStamp, nowNs, out);
  storeDelivery(ledger, ledger.job(name) ?? job, { id: input.delivery, keys, runStamp: begun.runStamp }, body);
  return { type: 'launched', runStamp: begun.runStamp };
}

/** If the queue is full, the oldest waiting delivery gives way, so that the last push is always deployed. */
function skipSurplusDelivery(ledger: Ledger, name: JobName, latest: Stamp, nowNs: WallNs, out: Change[]): void {
  const job = ledger.job(name);
  if (job?.concurrency !== 'queue' || job.runsWaiting <= (job.queueLimit ?? 1)) return;
  const oldest = waitingWorkOf(ledger, name).find(
    (work) =>
      work.waits?.for === 'queue' && work.runStamp !== latest && ledger.runs.open(work)?.startedBy?.how === 'webhook',
  );
  if (oldest !== undefined) dropUnplaced(ledger, oldest, because('later_delivery'), nowNs, out);
}
