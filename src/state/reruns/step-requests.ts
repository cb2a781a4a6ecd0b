import type { JobName, WallNs } from '../../common/units.ts';
import type { Ledger } from '../machine/ledger.ts';
import { type StartRequest, startedByParents } from '../runs/entrance/requests.ts';
import { forDueTime, forRequest, repeating } from '../runs/launch/purposes.ts';
import type { RerunRef, RunPurpose, Turn } from '../runs/records.ts';
import { isQueued } from '../runs/timing/held-work.ts';
import type { PlannedStep, Rerun } from './records.ts';
import { inputOfStep } from './reruns.ts';

/** Returns the request with which a step goes to the entrance. */
export function requestOfStep(
  ledger: Ledger,
  rerun: Rerun,
  at: number,
  step: PlannedStep,
  nowNs: WallNs,
  stepsBefore?: ReadonlyMap<JobName, RunPurpose>,
): StartRequest {
  const { id, kind, who, runnable, permission } = rerun;
  const ref = { rerun: id, step: at };
  if (kind === 'pause') return requestAfterPause(step, who, ref, nowNs);
  const { job, scheduledAtMs, repeats, follows } = step;
  // The input is stored even if it is empty. This tells `applyRewind` that the due time of the manual run may be in the
  // past.
  const input = inputOfStep(rerun, step) ?? { params: {} };
  const work =
    step.purpose ?? repeating(repeats === undefined ? forDueTime(scheduledAtMs) : forRequest(scheduledAtMs, repeats));
  const purpose = kind === 'backfill' ? { ...work, isBackfill: true as const } : work;
  const parents = follows?.map(({ job, runStamp, status }) => ({ job: ledger.currentName(job), runStamp, status }));
  const startedBy = {
    how: kind === 'nodes' ? ('request' as const) : kind,
    who,
    ...(parents && { parents }),
    ...(repeats && { repeats }),
  };
  const run = { job, cause: 'manual', scheduledAtMs, nowNs, input, rerun: ref, startedBy, purpose, runnable } as const;
  const awaits = isQueued(rerun) ? 'node' : undefined;
  return { origin: { type: 'rerun', kind, stepsBefore }, run: { ...run, permission, awaits, turn: turnOf(rerun) } };
}

/** The steps of the other kinds are for separate nodes. */
function turnOf({ kind, atOnce, cyclesAtOnce = 1, startedAtMs }: Rerun): Turn | undefined {
  if (kind !== 'rerun' && kind !== 'backfill') return undefined;
  return { cycles: kind === 'backfill' ? atOnce : cyclesAtOnce, requestedMs: startedAtMs };
}

/** The run after a pause takes the place of a scheduled run, or of one that other jobs have triggered. */
function requestAfterPause(step: PlannedStep, who: string, rerun: RerunRef, nowNs: WallNs): StartRequest {
  const { job, scheduledAtMs, follows, purpose = forDueTime(scheduledAtMs) } = step;
  const trigger =
    follows === undefined
      ? ({ cause: 'manual', startedBy: { how: 'pause', who } } as const)
      : ({ cause: 'parent', startedBy: startedByParents(follows), follows } as const);
  const run = { job, scheduledAtMs, nowNs, ...trigger, ignoresPauses: false, purpose, rerun };
  return { origin: { type: 'end_of_pause' }, run };
}
