import { kindOf } from '../../problems/causes.ts';
import type { AbsenceKind } from '../../problems/records.ts';
import type { NodeRow, NodeTotals } from './records.ts';
import { type AbsenceTotals, noAbsence } from './records.ts';

/* In a large fleet, some node always fails. These rules say when that is more than the usual trouble. */

export const limits = {
  /** Trouble is wide if this percentage of a job's nodes fails, plus `minAddedNodes`, or if all of them do. */
  wideTroublePercent: 5,
  /** Trouble only gets worse if at least this many nodes are added. */
  minAddedNodes: 3,
} as const;

export const isFailing = ({ failuresInRow, lastFailure }: NodeRow): boolean =>
  failuresInRow > 0 && lastFailure !== null && kindOf(lastFailure.cause) === 'failure';

/** Whether the failure of this node is a problem of the job. */
export const isCounting = (row: NodeRow, { isWide }: Pick<NodeTotals, 'isWide'>): boolean =>
  isFailing(row) && (row.counts || isWide);

export const countingNodes = ({ isWide, failing, counted }: NodeTotals): number => (isWide ? failing : counted);

/** Trouble stays wide until it is below half of its threshold, so that it doesn't become news again and again. */
export function isWide({ failing, isWide: wasWide }: NodeTotals, nodes: number): boolean {
  const threshold = wideThreshold(nodes);
  return failing > 0 && failing >= (wasWide ? threshold / 2 : threshold);
}

export const hasDoubled = (nodes: number, before: number): boolean =>
  nodes >= 2 * before && nodes >= before + limits.minAddedNodes;

const wideThreshold = (nodes: number): number =>
  Math.min(nodes, (nodes * limits.wideTroublePercent) / 100 + limits.minAddedNodes);

export const absentNodesIn = ({ planned, brief, counting }: AbsenceTotals = noAbsence): number =>
  planned + brief + counting;

/** Returns the number of absent nodes that are a problem of the job. If it has no other node, even a planned absence is one. */
export function countingAbsences(totals: NodeTotals, kind: AbsenceKind): number {
  const { brief, counting } = totals[kind] ?? noAbsence;
  if (absentNodesIn(totals.down) + absentNodesIn(totals.away) === totals.nodes) return absentNodesIn(totals[kind]);
  return brief + counting >= wideThreshold(totals.nodes) ? brief + counting : counting;
}
