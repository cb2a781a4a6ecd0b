import { type NodeName, type Stamp, type WallMs, wallMs } from '../../../common/units.ts';
import {
  amount,
  count,
  flag,
  later,
  listOf,
  long,
  nullable,
  oneOf,
  record,
  type Static,
  text,
} from '../../../encoding/shapes.ts';
import { absenceKind, jobAlarm, problemCause } from '../../problems/records.ts';

const attemptFields = {
  /** The time whose work the attempt did. */
  forMs: amount<WallMs>(),
  /** When it ended. */
  atMs: amount<WallMs>(),
  /** With the node, this is its ID. */
  stamp: long<Stamp>(),
};

/** `planned`: it causes no alert. `brief`: it only does if many nodes are absent. */
const absenceWeight = oneOf('planned', 'brief', 'counting');

/** The rows with one kind of absence, by its weight. */
const absenceTotals = record({
  planned: count(),
  brief: count(),
  counting: count(),
  /** Number of nodes that counted when this last got worse, and the position of that event. */
  baseline: count(),
  worseOrder: count(),
});
export type AbsenceTotals = Static<typeof absenceTotals>;

export const noAbsence: AbsenceTotals = { planned: 0, brief: 0, counting: 0, baseline: 0, worseOrder: 0 };

/** How a job that runs on all matching nodes does on one of them. Rows outlive attempts, and decide no run. */
export const nodeRow = record({
  node: text<NodeName>(),
  lastSuccess: nullable(record(attemptFields)),
  /** It stays after a later success. The cause of a lost attempt is its node. */
  lastFailure: nullable(record({ ...attemptFields, cause: problemCause, line: text() })),
  /** 0 while the job works on this node. */
  failuresInRow: count(),
  failingSinceMs: amount<WallMs>(),
  /** Whether the failure is worth a message even if few other nodes fail. */
  counts: flag,
  /** The alarms of the node's instance of a job with `per_node`. */
  alarms: listOf(jobAlarm),
  /** Set if that instance has missed its latest runs, because the node wasn't available. */
  absence: later(record({ kind: absenceKind, weight: absenceWeight, missesInRow: count() })),
  /** Set from a lost attempt in the problem `further_nodes` until the instance works again. */
  sharesProblem: later(flag),
});
export type NodeRow = Static<typeof nodeRow>;

export const emptyRow = (node: NodeName): NodeRow => ({
  node,
  lastSuccess: null,
  lastFailure: null,
  failuresInRow: 0,
  failingSinceMs: wallMs(0),
  counts: false,
  alarms: [],
});

/** The running totals of a job's rows, so that no result has to read all of them. */
export const nodeTotals = record({
  nodes: count(),
  /** Number of rows that fail with an error. A lost attempt is trouble of its node instead. */
  failing: count(),
  /** Number of failing rows with `counts`. */
  counted: count(),
  /** Number of rows with an alarm about a slow run, and with any other alarm. */
  slow: count(),
  alarmed: count(),
  isWide: flag,
  /** Number of nodes that counted at the last message or acknowledgement, or when the trouble last got worse. */
  baseline: count(),
  /** When the trouble last got worse. 0 if it never has. */
  worseMs: amount<WallMs>(),
  /** The error under which the job's problem is filed, and the number of counting nodes that have it. */
  filed: nullable(record({ cause: problemCause, nodes: count() })),
  down: later(absenceTotals),
  away: later(absenceTotals),
  /** Number of nodes whose lost attempts are in the problem `further_nodes`. */
  sharing: later(count()),
});
export type NodeTotals = Static<typeof nodeTotals>;

export const emptyTotals: NodeTotals = {
  nodes: 0,
  failing: 0,
  counted: 0,
  slow: 0,
  alarmed: 0,
  isWide: false,
  baseline: 0,
  worseMs: wallMs(0),
  filed: null,
};

export const rowKey = (job: string, node = ''): string => `${job}\0${node}`;
