import { stamp, wallMsOf } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import { selectorOf } from '../nodes/node-selector.ts';
import { UNLIMITED } from '../nodes/tag-conditions.ts';
import { neededTags } from '../nodes/targets.ts';
import type { RunRequest } from '../runs/command-fields.ts';
import type { NewRun } from '../runs/entrance/requests.ts';
import { forRequest, partOf, purposeOf, repairing, repeating, wholeOf } from '../runs/launch/purposes.ts';
import { findNotDone } from '../runs/not-done/not-done-reads.ts';
import type { RunInput } from '../runs/records.ts';
import { isRequestedRun, isTrialRun } from '../runs/runs.ts';

/** A queued run has no target while its node is away. */
const nodesOf = ({ targets }: RunRequest, input: RunInput | undefined) =>
  input?.node === undefined ? targets.map(({ node }) => node) : [input.node];

/**
 * Returns how a manual run continues the latest run of its job, if it is only for some of the job's nodes. Otherwise, a
 * success on a healthy node would hide the failure on another one. Empty for other runs.
 */
export function continueLatestRun(
  ledger: Ledger,
  job: JobRecord,
  request: RunRequest,
  input: RunInput | undefined,
): Partial<NewRun> {
  const { series, nowNs } = request;
  const nodes = nodesOf(request, input);
  const maxNodes = selectorOf(neededTags(job)).maxNodes(ledger.untagged);
  if (isTrialRun({ input }) || (series === undefined && (input?.node === undefined || maxNodes === 1))) return {};
  const latest = ledger.runs.get({ job: job.name, runStamp: job.latestRun });
  const work = latest && purposeOf(latest);
  const isOnlyNode =
    latest !== undefined && latest.series === undefined && latest.pending + latest.succeeded + latest.failed === 1;
  if (
    latest === undefined ||
    work == null ||
    JSON.stringify(latest.input?.params ?? {}) !== JSON.stringify(input?.params ?? {})
  )
    return series === undefined
      ? { purpose: partOf(forRequest(wallMsOf(nowNs), stamp(nowNs), request.key), nodes) }
      : {};
  // In a cluster with a single node, the job runs on one node although its tags would allow more.
  if (series === undefined && isOnlyNode && ledger.runs.attemptsOfRun(latest).every(({ node }) => node === input?.node))
    return {};
  const listed = findNotDone(ledger.runs.reads, job, work);
  const missing = listed?.nodes ?? [];
  // If the job only needs some of the matching nodes, others can take the place of those that are offline.
  const isAll =
    series !== undefined &&
    (maxNodes === UNLIMITED ? missing.every((node) => nodes.includes(node)) : nodes.length >= missing.length);
  const whole = listed === undefined ? repeating(work) : repairing(work);
  const purpose = isAll ? whole : partOf(wholeOf(whole), nodes);
  const { parents, repeats = isRequestedRun(latest) ? latest.runStamp : undefined } = latest.startedBy ?? {};
  const how = series === undefined ? 'one_node' : 'failed_nodes';
  return {
    purpose,
    scheduledAtMs: latest.scheduledAtMs,
    startedBy: { how, who: ledger.requester, ...(parents && { parents }), ...(repeats && { repeats }) },
  };
}
