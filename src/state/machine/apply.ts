import { type LogIndex, type WallMs, type WallNs, wallMsOf, wallNsOf } from '../../common/units.ts';
import type { AuditRecord, Requester } from '../access/records.ts';
import { abandonRuns } from '../conversion/abandon-runs.ts';
import { identityOf } from '../inbound/job-records.ts';
import { continueDeliveries } from '../inbound/release-deliveries.ts';
import { forgetFinalDeletions } from '../jobs/final-deletions.ts';
import { updateInstances } from '../jobs/instances/instances.ts';
import { jobSchedule } from '../jobs/job-schedule.ts';
import { updateProblems } from '../problems/apply-changes.ts';
import { continueReruns } from '../reruns/apply-rerun.ts';
import { continueChangedJoins } from '../runs/chains/changed-joins.ts';
import { forgetUnmatchedNodes } from '../runs/node-rows/unmatched-nodes.ts';
import { continueReturnedJobs } from '../runs/not-done/undone-deletions.ts';
import { continuePlans, reviewPlans } from '../runs/planned/continue-plans.ts';
import { dropFormerRetries } from '../runs/retries/former-retries.ts';
import { passTurns } from '../runs/turns/pass-turns.ts';
import type { Change } from './changes.ts';
import { isUpgradingFrom013 } from './command-levels.ts';
import type { CommandResult, Origin } from './command-results.ts';
import type { Command } from './commands.ts';
import type { Ledger } from './ledger.ts';
import { rowOf } from './log-entries.ts';

/**
 * Applies a committed command and returns its result. A command that can't be applied is refused and changes nothing.
 * The same state and command must lead to the same changes on every server and in every future release.
 */
export function applyCommand(
  ledger: Ledger,
  index: LogIndex,
  origin: Origin,
  command: Command,
  out: Change[],
): CommandResult {
  if (!rowOf(command).isRequested) return applyAndNotify(ledger, index, command, out);
  const proposer = `${origin.node}\0${origin.actor}`;
  const known = ledger.remembered(proposer, origin.epoch, origin.sequence);
  if (known !== undefined) return known;
  const result = applyAndNotify(ledger, index, command, out);
  ledger.remember(proposer, { epoch: origin.epoch, sequence: origin.sequence, result });
  return result;
}

/** Applies a command. Also reports jobs that were quarantined in the process, and pools that now have free capacity. */
function applyAndNotify(ledger: Ledger, index: LogIndex, command: Command, out: Change[]): CommandResult {
  const { apply, jobs, audit, isRoutine } = rowOf(command);
  const former = (command.keepsFormer === true ? jobs(command, ledger) : []).map((name) => ({
    name,
    job: ledger.job(name),
    ...identityOf(ledger, name),
    isPruned: command.type === 'deleteJob' && command.isPruned === true,
  }));
  setRequester(ledger, command.by);
  const action = command.by === undefined ? null : audit(command, ledger);
  const isSampled = action !== null && isRoutine(command, ledger);
  const first = out.length;
  ledger.problems.beginCommand(index);
  const commandMs = timeOf(command);
  ledger.nowMs = commandMs ?? command.by?.atMs ?? wallMsOf(ledger.lastStampNs);
  const result = apply(ledger, command, out, index);
  // Edits reach the instances first, so that no later step starts a run with an old definition.
  if (commandMs !== undefined) {
    updateInstances(ledger, first, { nowMs: commandMs, index, out }, command.type === 'import');
    dropFormerRetries(ledger, out, first, wallNsOf(commandMs));
  }
  continueReturnedJobs(ledger, command.type === 'import', out);
  forgetUnmatchedNodes(ledger, out, first);
  // Waiting work takes the room that the command has made, in an order that must be the same on all servers.
  continueChangedJoins(ledger, commandMs === undefined ? ledger.lastStampNs : wallNsOf(commandMs), out);
  continueReruns(ledger, out);
  continuePlans(ledger, out, first);
  continueDeliveries(ledger, out, first, commandMs === undefined ? ledger.lastStampNs : wallNsOf(commandMs));
  passTurns(ledger, out);
  if (ledger.hasUnknownRules) abandonRuns(ledger, out, first);
  if (command.by !== undefined && result.type !== 'refused') {
    for (const before of former)
      ledger.changes.changed(index, command.by, before, ledger.job(ledger.currentName(before.name)));
    if (action !== null) recordAudit(ledger, { ...command.by, ...action }, { result, isSampled }, out);
  }
  // The history of changes, which was just written, decides whether a deletion can still be undone.
  forgetFinalDeletions(ledger);
  // By now, the list of work that is not done has all its changes.
  const reviewedJobs = reviewPlans(ledger);
  for (const name of ledger.takeQuarantined()) {
    const job = ledger.job(name);
    if (job === undefined) continue;
    out.push({ type: 'jobSet', schedule: jobSchedule(job), how: 'disabled', quarantine: job.quarantine });
  }
  // Problems come last, because they follow from all these changes, and decide no run.
  updateProblems(ledger, out, first, commandMs ?? command.by?.atMs, reviewedJobs);
  for (const freed of ledger.pools.takeFreed()) out.push({ type: 'poolFreed', ...freed });
  return result;
}

function setRequester(ledger: Ledger, by: Requester | undefined): void {
  ledger.by = by ?? null;
  // Without a token, the name of the user is `local`.
  ledger.requester = by === undefined || by.who === 'local' ? '' : by.who;
  ledger.runnable = by?.runnable;
}

function recordAudit(
  ledger: Ledger,
  { params, ...request }: AuditRecord,
  { result, isSampled }: { readonly result: CommandResult; readonly isSampled: boolean },
  out: Change[],
): void {
  const isUpgrading = isUpgradingFrom013(ledger);
  const details = { ...(result.type === 'launched' && { run: String(result.runStamp) }), ...(params && { params }) };
  const record = isUpgrading ? request : { ...request, ...details };
  if (isSampled) ledger.access.audit.addRoutine(record, isUpgrading);
  else ledger.access.audit.add(record, isUpgrading);
  out.push({ type: 'audited', record });
}

/** Undefined if the command contains no time. */
function timeOf(command: Command): WallMs | undefined {
  const { nowNs, nowMs }: { readonly type: string; readonly nowNs?: WallNs; readonly nowMs?: WallMs } = command;
  return nowNs === undefined ? nowMs : wallMsOf(nowNs);
}
