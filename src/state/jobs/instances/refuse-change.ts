import { jobName } from '../../../common/units.ts';
import { type Refused, refused } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { selectorOf } from '../../nodes/node-selector.ts';
import { childrenOf, parentsOf } from '../../runs/chains/after.ts';
import { hasDuePlans, upcomingPlans } from '../../runs/planned/plan-lists.ts';
import type { JobDefinition, JobRecord } from '../records.ts';
import { firstOfChain, withInstances } from './instance-reads.ts';
import { isInstanceName } from './names.ts';

const conflict = (message: string): Refused => refused('per_node_conflict', message);

/** Checks the rules for `per_node` that depend on other jobs, or on the stored one. Null if the job may be saved. */
export function refusePerNode(ledger: Ledger, job: JobDefinition, stored: JobRecord | undefined): Refused | null {
  if (isInstanceName(job.name)) return null;
  const isPerNode = job.perNode === true;
  const duringDeletion = refuseDuringDeletion(ledger, job);
  if (duringDeletion !== null) return duringDeletion;
  for (const name of parentsOf(job)) {
    const parent = ledger.job(name);
    if (isInstanceName(name)) return conflict(`${name} is an instance, so no job can run after it`);
    if (parent === undefined || (parent.perNode === true) === isPerNode) continue;
    return conflict(
      isPerNode
        ? `${job.name} has per_node, so its parent ${name} needs it too`
        : `${name} has per_node, so ${job.name} needs per_node: true and placement: parent to run after it`,
    );
  }
  if (stored !== undefined && (stored.perNode === true) !== isPerNode) {
    const refusal = refuseSwitch(ledger, stored);
    if (refusal !== null) return refusal;
  } else if (isPerNode && stored !== undefined && stored.parentJob !== job.parentJob)
    return conflict(`the parent of a job with per_node can't change: create the job under another name`);
  return isPerNode ? refuseUntaggedChain(ledger, job, stored) : null;
}

/** A job that has lost some of its instances can neither be changed, nor get a child. */
export function refuseDuringDeletion(ledger: Ledger, job: JobDefinition): Refused | null {
  const name = [job.name, ...parentsOf(job)].find((one) => ledger.isBeingDeleted(one));
  return name === undefined ? null : conflict(`${name} is being deleted: try again in a moment`);
}

/** Without tags, it would depend on a setting of the cluster where the first job of a chain runs, and so the others. */
function refuseUntaggedChain(ledger: Ledger, job: JobDefinition, stored: JobRecord | undefined): Refused | null {
  const parent = job.parentJob === '' ? undefined : ledger.job(jobName(job.parentJob));
  const first = parent === undefined ? job : firstOfChain(ledger, parent);
  const isChain = parent !== undefined || (stored !== undefined && childrenOf(ledger, stored).length > 0);
  if (!isChain || !selectorOf(first.tags).isUntagged) return null;
  return conflict(
    `${first.name} needs tags, because they select the nodes for all jobs with per_node that run after it`,
  );
}

/** Runs of the job can't be continued or repeated by its instances, and the other way round. */
function refuseSwitch(ledger: Ledger, stored: JobRecord): Refused | null {
  const cannot = `per_node of ${stored.name} can't change`;
  const [child] = childrenOf(ledger, stored);
  if (child !== undefined)
    return conflict(
      `${cannot} while ${child.name} runs after it: give ${child.name} the schedule @manually instead, for now`,
    );
  for (const name of withInstances(ledger.reads, stored.name)) {
    const job = ledger.job(name);
    if (job === undefined) continue;
    const waitsInPause = ledger.pauses.endedFor(name, Number.POSITIVE_INFINITY).length > 0;
    const isPlanned =
      upcomingPlans(ledger.runs.reads, { job: name, limit: 1 }).length > 0 ||
      hasDuePlans(ledger.runs.reads, name, ledger.nowMs);
    if (job.openRuns + job.heldDeliveries > 0 || waitsInPause || isPlanned)
      return conflict(`${cannot} while a run of ${name} is running, waiting or planned: wait for it, or stop it`);
    if (job.notDone !== null) return conflict(`${cannot} while work of ${name} is not done: rerun or dismiss it`);
  }
  return null;
}
