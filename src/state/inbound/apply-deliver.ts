import { assertNever } from '../../common/assert.ts';
import { type Stamp, stamp, type WallNs, wallMsOf } from '../../common/units.ts';
import { paramsOf, resolveParams } from '../jobs/params.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import { type CommandResult, type Delivered, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { enterRun } from '../runs/entrance/enter-run.ts';
import type { Fate, Hold, NewRun } from '../runs/entrance/requests.ts';
import { explainSkip, reasonText } from '../runs/explanations/reason-texts.ts';
import { isExclusive } from '../runs/launch/launch-rules.ts';
import { forDelivery } from '../runs/launch/purposes.ts';
import type { Deliver } from './command-fields.ts';
import { addDelivery, deliveryOf, findDelivery, hasRoomForDelivery, writeDelivery } from './deliveries.ts';
import { jobOfUrl, urlNotFound } from './job-urls.ts';
import type { Delivery } from './records.ts';
import { releaseOldest, runOfDelivery } from './release-deliveries.ts';
import { judgeRepetition } from './repeated-deliveries.ts';

const NO_RUN = stamp(0n);

/** Stores a webhook delivery, and leads it to the entrance. It is only refused if it can't be stored. */
export function applyDeliver(ledger: Ledger, command: Deliver, out: Change[]): CommandResult {
  const job = jobOfUrl(ledger, command.secret);
  if (job?.trigger == null) return urlNotFound;
  const known = findDelivery(ledger.runs.reads, job.name, command.keys);
  return known === undefined
    ? acceptNew(ledger, job, command, out)
    : acceptAgain(ledger, job, known, command.nowNs, out);
}

function acceptNew(
  ledger: Ledger,
  job: JobRecord,
  { nowNs, params, keys, body }: Deliver,
  out: Change[],
): CommandResult {
  if (!hasRoomForDelivery(ledger, job.name, body.length))
    return refused('limit_reached', 'too many deliveries of the job are waiting, running or not done');
  const resolved = resolveParams(paramsOf(ledger.withVariables(job)), params);
  if (!resolved.ok) return refused('run_invalid', resolved.message);
  const ownStamp = ledger.allotStamp(nowNs);
  const { forMs, id } = forDelivery(wallMsOf(nowNs), ownStamp);
  const delivery = { id: String(ownStamp), keys, work: { forMs, id }, state: 'open', runStamp: NO_RUN } as const;
  addDelivery(ledger, job.name, delivery, body);
  const run = runOfDelivery(job.name, delivery, { params: resolved.values, isRepair: false }, nowNs);
  const fate = enter(ledger, job, run, out);
  // Nothing is owed, for example because the job is disabled. The sender can deliver it again later.
  const unneeded = fate.type === 'skipped' ? deliveryOf(ledger, job.name, run.input) : undefined;
  if (unneeded !== undefined) writeDelivery(ledger, job.name, unneeded, undefined);
  return resultOf(fate);
}

function acceptAgain(ledger: Ledger, job: JobRecord, known: Delivery, nowNs: WallNs, out: Change[]): CommandResult {
  const repetition = judgeRepetition(ledger.runs.reads, job, known);
  if (repetition.type === 'duplicate') return delivered('duplicate', repetition.why, known.runStamp);
  const params = repetition.listed.input?.params ?? {};
  return resultOf(enter(ledger, job, runOfDelivery(job.name, known, { params, isRepair: true }, nowNs), out));
}

function enter(ledger: Ledger, job: JobRecord, run: NewRun, out: Change[]): Fate {
  const fate = enterRun(ledger, { origin: { type: 'delivery' }, run }, out);
  // A busy job would never catch up with one run at a time. So if its runs may overlap, each arrival moves the line up.
  const movesUp = fate.type === 'waits' && fate.for === 'earlier_deliveries' && !isExclusive(job);
  if (movesUp) releaseOldest(ledger, job.name, run.nowNs, out, 'moves_up');
  return fate;
}

const delivered = (outcome: Delivered['outcome'], message: string, runStamp: Stamp = NO_RUN): Delivered => ({
  type: 'delivered',
  outcome,
  message,
  runStamp,
});

const holdTexts: Readonly<Record<Hold | 'turn' | 'ping', string>> = {
  pause: 'the job is paused; the delivery runs afterwards',
  failures: 'failures have paused the job; the delivery runs when it is resumed',
  disabled: 'the job is disabled; the delivery runs when it is enabled',
  earlier_deliveries: 'earlier deliveries run first',
  turn: 'the job is still running',
  ping: 'the job runs elsewhere',
};

function resultOf(fate: Fate): CommandResult {
  switch (fate.type) {
    case 'starts':
      return delivered('started', '', fate.runStamp);
    case 'queued':
      return delivered('waiting', holdTexts.turn, fate.runStamp);
    case 'waits':
      return delivered('waiting', holdTexts[fate.for]);
    case 'not_done':
      return delivered('not_done', explainSkip(fate.reason).text);
    case 'skipped':
      return delivered('skipped', reasonText(fate.reason));
    case 'refused':
      return refused('limit_reached', explainSkip(fate.reason).text);
    default:
      return assertNever(fate);
  }
}
