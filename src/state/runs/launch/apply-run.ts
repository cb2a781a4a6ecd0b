import { assert } from '../../../common/assert.ts';
import { type WallNs, wallMsOf } from '../../../common/units.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, refused } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { RunRequest } from '../command-fields.ts';
import { enterRun } from '../entrance/enter-run.ts';
import type { RunRef } from '../records.ts';
import { isTrialRun } from '../runs.ts';
import { isQueued } from '../timing/held-work.ts';
import { wouldOverlap } from '../waiting/hold-work.ts';
import { refusalOf } from './check-run.ts';
import { findRunOfKey, reusedKeyMessage, storeRunKey } from './run-keys.ts';

/** Starts a manual run. Of the disabled jobs, only those that run after others accept it, as in Dkron. */
export function applyRun(ledger: Ledger, command: RunRequest, out: Change[]): CommandResult {
  const { name, key, input, nowNs } = command;
  if (key === undefined) return launchManually(ledger, command, out);
  const known = findRunOfKey(ledger.overlay, name, key, input, wallMsOf(nowNs));
  if (known === 'reused') return refused('run_invalid', reusedKeyMessage);
  if (known !== null) return { type: 'launched', runStamp: known };
  const result = launchManually(ledger, command, out);
  if (result.type === 'launched')
    storeRunKey(ledger.overlay, name, key, { runStamp: result.runStamp, input, nowMs: wallMsOf(nowNs) });
  return result;
}

function launchManually(ledger: Ledger, command: RunRequest, out: Change[]): CommandResult {
  const { name: job, nowNs, input, series, key, permission } = command;
  const isRerun = series !== undefined;
  const startedBy = { how: isRerun ? 'failed_nodes' : 'request', who: ledger.requester } as const;
  // Like other reruns, one on failed nodes waits for the hours, and for other runs.
  const isHeld = isQueued(command) || (isRerun && (command.opensAt !== undefined || wouldOverlap(ledger, job)));
  const absentNodes = !isHeld && !isTrialRun({ input }) ? command.absentNodes : undefined;
  const run = {
    job,
    cause: 'manual',
    scheduledAtMs: wallMsOf(nowNs),
    nowNs,
    input,
    series,
    startedBy,
    key,
    absentNodes,
    runnable: ledger.runnable,
    permission,
    closing: command.closing,
    awaits: isHeld ? 'node' : undefined,
  } as const;
  const fate = enterRun(ledger, { origin: { type: 'manual', command }, run }, out);
  if (fate.type === 'refused') return refusalOf(job, fate.reason);
  assert(fate.type === 'starts' || fate.type === 'queued', 'a manual run is opened at once, or is refused');
  const { runStamp } = fate;
  if (isRerun) listAsRerun(ledger, { job, runStamp }, nowNs);
  return { type: 'launched', runStamp };
}

/** Upgrading from 0.13: lists a run on failed nodes as a rerun with one step, so that users can stop it. */
function listAsRerun(ledger: Ledger, { job, runStamp }: RunRef, nowNs: WallNs): void {
  const run = ledger.runs.open({ job, runStamp });
  if (run === undefined) return;
  const { scheduledAtMs, input } = run;
  const step = { job, scheduledAtMs, cause: null, after: [], ...(input === undefined ? {} : { input }) };
  const given = { kind: 'failed_nodes', who: ledger.requester, atOnce: 1 } as const;
  const { id } = ledger.reruns.begin(given, [step], nowNs, [runStamp]);
  ledger.runs.put({ ...run, rerun: { rerun: id, step: 0 } });
}
