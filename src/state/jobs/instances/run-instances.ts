import { type JobName, type NodeName, stamp, type WallNs, wallMsOf } from '../../../common/units.ts';
import { compareBytewise } from '../../../encoding/bytes.ts';
import { later, listOf, long, record, type Static, text } from '../../../encoding/shapes.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, refused } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { runnableOf } from '../../pauses/pause-rules.ts';
import { beginRerun } from '../../reruns/apply-rerun.ts';
import { type ListedNodes, listNextNodes } from '../../reruns/list-nodes.ts';
import type { PlannedStep } from '../../reruns/records.ts';
import { followsParentNodes } from '../../runs/chains/parent-nodes.ts';
import { checkRequestedRun, refusalOf } from '../../runs/launch/check-run.ts';
import { forRequest } from '../../runs/launch/purposes.ts';
import { findRunOfKey, reusedKeyMessage, storeRunKey } from '../../runs/launch/run-keys.ts';
import { because } from '../../runs/reasons/reasons.ts';
import { runInput, startPermission } from '../../runs/records.ts';
import { instanceName } from './names.ts';

export const runInstancesFields = record({
  nowNs: long<WallNs>(),
  name: text<JobName>(),
  /** Undefined for all nodes that match. */
  nodes: later(listOf(text<NodeName>())),
  input: later(runInput),
  /** The client's `Idempotency-Key`. */
  key: later(text()),
  permission: later(startPermission),
});

/** Runs a job with `per_node` now, as one rerun with a step for each instance. The stamp in the result is the ID of that rerun. */
export function applyRunInstances(
  ledger: Ledger,
  command: Static<typeof runInstancesFields>,
  out: Change[],
): CommandResult {
  const { name, nowNs, input, key } = command;
  const nowMs = wallMsOf(nowNs);
  const known = key === undefined ? null : findRunOfKey(ledger.overlay, name, key, input, nowMs);
  if (known === 'reused') return refused('run_invalid', reusedKeyMessage);
  if (known !== null) return { type: 'launched', runStamp: known };
  const job = ledger.job(name);
  if (job?.perNode !== true) return refusalOf(name, because('job_missing', name));
  if (job.disabled) return refusalOf(name, because('job_disabled', name));
  const chosen = command.nodes;
  const { nodes, hasMore } =
    chosen === undefined ? listNextNodes(ledger, name, null) : chosenNodes(ledger, name, chosen);
  const [first] = nodes;
  if (first === undefined) return refusalOf(name, because('no_targets', name));
  const checked = checkRequestedRun(ledger, instanceName(name, first), input);
  if (!checked.ok) return checked.refusal;
  const purpose = forRequest(nowMs, ledger.allotStamp(nowNs), key);
  // As for any step, a chosen node takes the place of that of the parent, which may never have run.
  const namesNodes = chosen !== undefined && followsParentNodes(ledger.job(name));
  const steps = nodes.map(
    (node): PlannedStep => ({
      job: instanceName(name, node),
      scheduledAtMs: nowMs,
      cause: null,
      after: [],
      purpose,
      ...(namesNodes && { input: { params: {}, ...input, node } }),
    }),
  );
  const given = { kind: 'nodes', who: ledger.requester, atOnce: steps.length, input: input ?? { params: {} } } as const;
  const { permission } = command;
  const rerun = beginRerun(
    ledger,
    { ...given, ...runnableOf(ledger), ...(permission && { permission }), ...(hasMore && { isListing: true }) },
    steps,
    nowNs,
    out,
  );
  const runStamp = stamp(BigInt(rerun.id));
  if (key !== undefined) storeRunKey(ledger.overlay, name, key, { runStamp, input, nowMs });
  return { type: 'launched', runStamp };
}

function chosenNodes({ nodeRows }: Ledger, job: JobName, chosen: readonly NodeName[]): ListedNodes {
  const matching = [...new Set(chosen)].filter((node) => nodeRows.row(job, node) !== undefined);
  return { nodes: matching.sort(compareBytewise), hasMore: false };
}
