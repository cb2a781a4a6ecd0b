import type { NodeName } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { nodesUnderWay } from '../absences/absent-parts.ts';
import { followsParentNodes } from '../chains/parent-nodes.ts';
import { findParentParts } from '../chains/parent-parts.ts';
import { isPart } from '../launch/purposes.ts';
import { needsEachNode } from '../not-done/each-node.ts';
import { addNotDone } from '../not-done/not-done-ledger.ts';
import { findNotDone } from '../not-done/not-done-reads.ts';
import type { NewRun } from './requests.ts';

/**
 * If work is only missing on some nodes, a rerun must not do it again on the others. Returns the nodes on which it can
 * start now. Undefined if the work isn't divided into nodes.
 */
export function nodesToRepeat(
  ledger: Ledger,
  job: JobRecord,
  { purpose, input }: NewRun,
): readonly NodeName[] | undefined {
  const isBound = followsParentNodes(job) || needsEachNode(ledger, job);
  if (purpose === undefined || input?.node !== undefined || !isBound) return undefined;
  const listed = findNotDone(ledger.runs.reads, job, purpose);
  if (listed?.nodes === undefined || listed.nodes.length === 0) return undefined;
  const underWay = nodesUnderWay(ledger, job, purpose);
  const excluded = new Set([...underWay, ...(findParentParts(ledger, job, listed)?.nodes ?? [])]);
  return listed.nodes.filter((node) => !excluded.has(node));
}

/** A rerun on failed nodes can replace those that are offline, if the job doesn't need each node. The others then owe the work. */
export function passOnToSubstitutes(ledger: Ledger, job: JobRecord, { purpose }: NewRun): void {
  if (!isPart(purpose) || needsEachNode(ledger, job)) return;
  const listed = findNotDone(ledger.runs.reads, job, purpose);
  if (listed?.nodes?.length !== purpose.nodes.length) return;
  const hasSubstitutes = listed.nodes.some((node) => !purpose.nodes.includes(node));
  if (hasSubstitutes) addNotDone(ledger, { ...listed, nodes: purpose.nodes });
}
