import { assert, assertNever } from '../../../common/assert.ts';
import type { WallNs } from '../../../common/units.ts';
import { noteRunOfDelivery } from '../../inbound/deliveries.ts';
import { expectPing } from '../../inbound/due-pings.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { because } from '../reasons/reasons.ts';
import type { RunRef } from '../records.ts';
import { closeRun } from '../results/close-run.ts';
import { turnOfRequest } from '../turns/join-line.ts';
import { withGivenParams } from './given-params.ts';
import { holdBack } from './hold-back.ts';
import { dropSurplusOfQueue, makeRoom } from './make-room.ts';
import { openRun, openWithoutNode } from './open-run.ts';
import type { Fate, NewRun, StartRequest } from './requests.ts';
import { awaitsManualTurn, findLackOfRoom, findObstacle, type Obstacle } from './rules.ts';
import { turnAway } from './turn-away.ts';

/**
 * The one entrance for runs: decides the fate of a request, and records it. Due times, parents, users, reruns, webhooks
 * and pings all come through here. `rules.ts` says which rule applies to which of them.
 */
export function enterRun(ledger: Ledger, given: StartRequest, out: Change[]): Fate {
  const { job: name, nowNs } = given.run;
  const gone: Fate = { type: 'refused', reason: because('job_missing', name) };
  const before = ledger.job(name);
  if (before === undefined) return gone;
  const request = inItsCycle(ledger, before, given);
  const obstacle = findObstacle(ledger, before, request);
  if (obstacle !== null) return meet(ledger, before, request, obstacle, out);

  for (const dropped of makeRoom(ledger, before, request, out)) settleRun(ledger, dropped, nowNs, out);
  // If the job is ephemeral, the end of a replaced run may have deleted it.
  const job = ledger.job(name);
  if (job === undefined) return gone;
  const lack = findLackOfRoom(ledger, job, request);
  if (lack !== null) return meet(ledger, job, request, lack, out);

  const fate = openRun(ledger, job, request, out);
  assert(ledger.runs.open({ job: name, runStamp: fate.runStamp }) !== undefined, 'an admitted run must be open');
  noteRunOfDelivery(ledger, name, request.run.input, fate.runStamp);
  const surplus = dropSurplusOfQueue(ledger, request, fate.runStamp, out);
  if (surplus !== null) settleRun(ledger, surplus, nowNs, out);
  return fate;
}

/** Opens a run again that was admitted before a deletion or a backup. It passes the rules when it is released. */
export function reopenHeldRun(ledger: Ledger, job: JobRecord, run: NewRun, out: Change[]): void {
  openWithoutNode(ledger, job, { ...run, awaits: 'hours' }, ledger.allotStamp(run.nowNs), null, out);
}

/** Adds what follows from the cycle of a run: its turn, and its parameters. */
function inItsCycle(ledger: Ledger, job: JobRecord, request: StartRequest): StartRequest {
  const turn = turnOfRequest(ledger, job, request, awaitsManualTurn(ledger, request));
  const run = withGivenParams(job, request.run);
  return turn === run.turn && run === request.run ? request : { origin: request.origin, run: { ...run, turn } };
}

function meet(ledger: Ledger, job: JobRecord, request: StartRequest, obstacle: Obstacle, out: Change[]): Fate {
  switch (obstacle.type) {
    case 'reason':
      return turnAway(ledger, request, obstacle.reason, out);
    case 'hold':
      return holdBack(ledger, job, request, obstacle, out);
    case 'turn':
      return { type: 'waits', for: 'turn' };
    case 'ping':
      assert(request.run.purpose !== undefined, 'a due time must have a purpose');
      expectPing(ledger, job, request.run.purpose, out);
      return { type: 'waits', for: 'ping' };
    default:
      return assertNever(obstacle);
  }
}

/** Ends a run once none of its attempts is pending, and leads its children to the entrance. */
export function settleRun(ledger: Ledger, run: RunRef, nowNs: WallNs, out: Change[]): void {
  for (const child of closeRun(ledger, run, nowNs, out)) enterRun(ledger, child, out);
}
