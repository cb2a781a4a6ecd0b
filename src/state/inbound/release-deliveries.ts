import { assert } from '../../common/assert.ts';
import type { JobName, WallNs } from '../../common/units.ts';
import { wallMsOf } from '../../common/units.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { childrenOf } from '../runs/chains/after.ts';
import { enterRun } from '../runs/entrance/enter-run.ts';
import { type Fate, type NewRun, startedByParents, startedByWebhook } from '../runs/entrance/requests.ts';
import { turnAway } from '../runs/entrance/turn-away.ts';
import { isExclusive } from '../runs/launch/launch-rules.ts';
import { owed } from '../runs/reasons/reason-rows.ts';
import type { Reason } from '../runs/reasons/reasons.ts';
import { hasTurns } from '../runs/turns/join-line.ts';
import { deliveryOf, endHold, noteReleasedRun, oldestDeliveries, totalsOf } from './deliveries.ts';
import { dropSupersededDeliveries } from './held-deliveries.ts';
import type { Delivery } from './records.ts';

/* Held deliveries run one after the other, in the order in which they arrived. */

/** Called after each command. The end of a run, or a change of the job, may let the next held delivery start. */
export function continueDeliveries(ledger: Ledger, out: Change[], first: number, nowNs: WallNs): void {
  // The list grows while it is iterated.
  for (let at = first; at < out.length; at += 1) {
    const change = out[at];
    if (change?.type === 'launchEnded') {
      releaseDeliveries(ledger, change.job, nowNs, out);
      moveChildrenUp(ledger, change.job, nowNs, out);
    } else if (change?.type === 'jobSet') releaseDeliveries(ledger, change.schedule.name, nowNs, out);
  }
}

/** As for a job's own deliveries, each arrival moves the line up if runs may overlap. */
function moveChildrenUp(ledger: Ledger, name: JobName, nowNs: WallNs, out: Change[]): void {
  const parent = ledger.job(name);
  if (parent?.dependentJobs == null) return;
  for (const child of childrenOf(ledger, parent))
    if (child.heldDeliveries > 0 && !isExclusive(child)) releaseOldest(ledger, child.name, nowNs, out, 'moves_up');
}

/** Starts the oldest held delivery of a job, if it is its turn. */
export function releaseDeliveries(ledger: Ledger, job: JobName, nowNs: WallNs, out: Change[]): void {
  while ((ledger.job(job)?.heldDeliveries ?? 0) > 0) {
    // Upgrading from 0.13: the runs of that release have no turns.
    if (ledger.runs.open({ job, runStamp: totalsOf(ledger, job).releasedRun }) !== undefined) return;
    const fate = releaseOldest(ledger, job, nowNs, out);
    if (fate.type === 'waits') return;
    if (fate.type === 'starts' && !hasTurns(ledger)) noteReleasedRun(ledger, job, fate.runStamp);
  }
}

export function releaseOldest(
  ledger: Ledger,
  job: JobName,
  nowNs: WallNs,
  out: Change[],
  how: 'in_turn' | 'moves_up' = 'in_turn',
): Fate {
  dropSupersededDeliveries(ledger, job, out);
  const [oldest] = oldestDeliveries(ledger.runs.reads, job, 'held', 1);
  if (oldest?.held === undefined) {
    ledger.quarantine(job, 'more waiting deliveries are counted than stored');
    return { type: 'waits', for: 'disabled' };
  }
  const run = runOfHeld(ledger, job, oldest, oldest.held, nowNs);
  const fate = enterRun(ledger, { origin: { type: 'held_delivery', movesUp: how === 'moves_up' }, run }, out);
  assert(fate.type !== 'queued', 'a held delivery waits for its turn without a run');
  const left = deliveryOf(ledger, job, { params: {}, delivery: oldest.id });
  if (fate.type !== 'waits' && left?.state === 'held') endHold(ledger, job, left);
  return fate;
}

/** Lists all held deliveries of a job as not done. */
export function giveUpDeliveries(ledger: Ledger, job: JobName, reason: Reason, nowNs: WallNs, out: Change[]): void {
  for (const delivery of oldestDeliveries(ledger.runs.reads, job, 'held', Number.POSITIVE_INFINITY)) {
    if (delivery.held === undefined) continue;
    const run = runOfHeld(ledger, job, delivery, delivery.held, nowNs);
    turnAway(ledger, { origin: { type: 'held_delivery' }, run }, owed(reason), out);
    endHold(ledger, job, delivery);
  }
}

const runOfHeld = (
  ledger: Ledger,
  job: JobName,
  delivery: Delivery,
  held: NonNullable<Delivery['held']>,
  nowNs: WallNs,
): NewRun =>
  delivery.cycle === undefined
    ? runOfDelivery(job, delivery, held, nowNs)
    : runOfCycle(ledger, job, delivery.cycle, nowNs);

function runOfCycle(ledger: Ledger, job: JobName, cycle: NonNullable<Delivery['cycle']>, nowNs: WallNs): NewRun {
  const follows = cycle.follows.map((parent) => ({ ...parent, job: ledger.currentName(parent.job) }));
  const startedBy = startedByParents(follows);
  return {
    job,
    cause: 'parent',
    scheduledAtMs: wallMsOf(nowNs),
    nowNs,
    purpose: cycle.purpose,
    follows,
    startedBy,
    ignoresPauses: false,
  };
}

/** Unlike a manual run, that of a delivery obeys pauses, and so do its children. */
export function runOfDelivery(
  job: JobName,
  { id, work }: Pick<Delivery, 'id' | 'work'>,
  { params, isRepair }: NonNullable<Delivery['held']>,
  nowNs: WallNs,
): NewRun {
  return {
    job,
    cause: 'manual',
    scheduledAtMs: work.forMs,
    nowNs,
    input: { params, delivery: id },
    purpose: { type: isRepair ? 'repair' : 'first', ...work, gapMs: 0 },
    startedBy: startedByWebhook,
    ignoresPauses: false,
  };
}
