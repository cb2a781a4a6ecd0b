import { planDue } from '../../../actors/scheduler/core/due-times.ts';
import { epoch, jobName, nodeName, type WallMs, wallMs } from '../../../src/common/units.ts';
import type { CatchupPolicy } from '../../../src/state/jobs/records.ts';
import { reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import { missedReason } from '../../../src/state/schedules/catchup.ts';
import { compiled } from '../state/schedules.ts';
import type { JobScript } from './job-script.ts';

/**
 * Simulates that there was no leader until `at`. The new leader launches the missed due times or records them as
 * missed, depending on the job's catch-up policy.
 */
export function comeBack(script: JobScript, name: string, at: WallMs): void {
  script.advanceTo(at);
  const targets = [{ node: nodeName('n0'), epoch: epoch(1) }];
  for (;;) {
    const { schedule, anchorMs, catchup, scheduleRevision, highWaterMs, effectiveFromMs, startsAt, expiresAt } =
      script.harness.job(name);
    const floorMs = wallMs(Math.max(effectiveFromMs, highWaterMs));
    const due = planDue({ schedule: compiled(schedule), anchorMs }, { floorMs, startsAt, expiresAt }, catchup, at);
    const item = { name: jobName(name), scheduleRevision, next: null };
    if (due.missed === null) {
      const items = due.launches.map((scheduledAtMs) => ({ ...item, scheduledAtMs, targets }));
      if (items.length > 0) script.apply({ type: 'launch', nowNs: script.nowNs, items });
      return;
    }
    script.apply({ type: 'missed', items: [{ ...item, ...due.missed, reason: reasonText(missedReason(catchup)) }] });
  }
}

/** POLICY[,WINDOW[,CAP]] */
export function catchupOf(text: string): CatchupPolicy {
  const [policy, window = '60s', cap = '100'] = text.split(',');
  if (policy !== 'skip' && policy !== 'once' && policy !== 'all') throw new Error(`unknown catch-up policy ${policy}`);
  return { policy, window, cap: Number(cap) };
}
