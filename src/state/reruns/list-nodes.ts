import { assert } from '../../common/assert.ts';
import type { JobName, NodeName } from '../../common/units.ts';
import { instanceName, jobOfInstance, nodeOfInstance } from '../jobs/instances/names.ts';
import { jobLimits } from '../jobs/limits.ts';
import type { Ledger } from '../machine/ledger.ts';
import { rowKey } from '../runs/node-rows/records.ts';
import type { Rerun } from './records.ts';

/*
 * A run on all instances gets its steps from several commands, in the order of their nodes. None starts until all are
 * listed, so that whoever sees a running instance can also stop those that haven't started.
 */

/** Storing a step is this much cheaper than starting it. */
const LISTED_PER_START = 5;

export interface ListedNodes {
  readonly nodes: readonly NodeName[];
  readonly hasMore: boolean;
}

/** Returns as many nodes of a job as one command lists. `after` is null for the first ones. */
export function listNextNodes(ledger: Ledger, job: JobName, after: NodeName | null): ListedNodes {
  const limit = LISTED_PER_START * jobLimits.instancesPerStep;
  const nodes: NodeName[] = [];
  const add = (_: string, { node }: { readonly node: NodeName }): boolean => {
    if (node !== after) nodes.push(node);
    return nodes.length <= limit;
  };
  ledger.overlay.table('nodeRows').visit(rowKey(job), add, after === null ? null : rowKey(job, after));
  return { nodes: nodes.slice(0, limit), hasMore: nodes.length > limit };
}

/** Adds the steps of the next nodes. They only differ from the last step in their node. */
export function listNextSteps(ledger: Ledger, rerun: Rerun): Rerun {
  const last = ledger.reruns.step(rerun, rerun.total - 1)?.planned;
  assert(last !== undefined, 'a run on all instances must begin with a step');
  const job = jobOfInstance(last.job);
  const { nodes, hasMore } = listNextNodes(ledger, job, nodeOfInstance(last.job));
  const steps = nodes.map((node) => ({ ...last, job: instanceName(job, node) }));
  const { isListing: _, ...listed } = rerun;
  return ledger.reruns.append({ ...(hasMore ? rerun : listed), atOnce: rerun.total + steps.length }, steps);
}
