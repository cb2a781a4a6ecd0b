import { type NodeName, type WallMs, wallMsOfInstant } from '../../common/units.ts';
import { noNode } from '../inbound/records.ts';
import { isInstanceName, jobOfInstance, nodeOfInstance } from '../jobs/instances/names.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import { absenceOf, isAwayAsPlanned } from '../nodes/absence.ts';
import { hasDefaultRecipientFor } from '../notifications/default-recipients.ts';
import { hasNotificationFor } from '../notifications/notify-policy.ts';
import { emptyTotals } from '../runs/node-rows/records.ts';
import { countingAbsences } from '../runs/node-rows/spread.ts';
import { because } from '../runs/reasons/reasons.ts';
import { causeOf, causeOfHost, causeOfReason } from './causes.ts';
import { isWorthAlert } from './instance-problems.ts';
import { mayJoinProblemOfHost } from './many-hosts.ts';
import type { AbsenceKind, ProblemCause } from './records.ts';
import { NAMED_NODES, type Trouble } from './run-troubles.ts';

/* If a job for several nodes misses runs because some of them are absent, these are counted like failing nodes. */

/** All jobs share this problem, because a node that is away misses all of them. */
const causeOfAway = (nodes: number, first: NodeName, kind: AbsenceKind = 'away'): ProblemCause =>
  causeOfReason('obstacle', because('nodes_away', nodes, first), `nodes ${kind}`);

/** Adds to the trouble of a miss which nodes it is about. `nodes`: those that a shared run has left out. */
export function withAbsentNodes(
  ledger: Ledger,
  job: JobRecord,
  miss: Trouble,
  nodes: readonly NodeName[] | undefined,
  nowMs: WallMs,
): Trouble {
  if (nodes !== undefined) return missOfSharedRun(ledger, miss, nodes, nowMs);
  const isAbsent = (node: NodeName): boolean =>
    miss.cause.code === 'no_node' ||
    (miss.evidence.reason?.code === 'blocked' && isAwayAsPlanned(ledger.reads, node, nowMs));
  return isInstanceName(job.name) && isAbsent(nodeOfInstance(job.name))
    ? missOfInstance(ledger, job, miss, nowMs)
    : miss;
}

const isDown = ({ problems }: Ledger, node: NodeName): boolean =>
  problems.latest(causeOf('node_down', { node }))?.downTags != null;

function missOfSharedRun(ledger: Ledger, miss: Trouble, nodes: readonly NodeName[], nowMs: WallMs): Trouble {
  const unplanned = nodes.filter((node) => !isAwayAsPlanned(ledger.reads, node, nowMs));
  const named = [...new Set([...unplanned, ...nodes])].slice(0, NAMED_NODES);
  const absent = { counting: unplanned.length, named, group: null };
  const [node = noNode] = named;
  const cause = causeOfHost(node, isDown(ledger, node) ? 'away' : absenceOf(ledger, node));
  return { ...miss, cause, evidence: { ...miss.evidence, absent } };
}

function missOfInstance(ledger: Ledger, instance: JobRecord, miss: Trouble, nowMs: WallMs): Trouble {
  const { nodeRows, problems } = ledger;
  const name = jobOfInstance(instance.name);
  const node = nodeOfInstance(instance.name);
  const row = nodeRows.row(name, node);
  if (row === undefined) return miss;
  const kind = isDown(ledger, node) ? 'down' : 'away';
  const missesInRow = (row.absence?.missesInRow ?? 0) + miss.evidence.run.count;
  // If each run counts, the next one doesn't make up for this one.
  const counts =
    instance.latestOnly === false || isWorthAlert(instance, missesInRow, wallMsOfInstant(instance.next), nowMs);
  const unplanned = counts ? 'counting' : 'brief';
  const weight = isAwayAsPlanned(ledger.reads, node, nowMs) ? 'planned' : unplanned;
  nodeRows.put(name, { ...row, absence: { kind, weight, missesInRow } });
  const worseOrder = nodeRows.reviewAbsences(name, kind, problems.nextOrder());
  const totals = nodeRows.totals(name) ?? emptyTotals;
  const counting = countingAbsences(totals, kind);
  const isBystander = weight !== 'counting' && counting === totals[kind]?.counting;
  const absent = { counting, named: [], group: { kind, worseOrder } } as const;
  const evidence = { ...miss.evidence, absent };
  const ofHost = problems.latest(causeOf('node_down', { node }));
  if (kind === 'down' && mayJoinProblemOfHost(problems, name, ofHost)) return { ...miss, evidence };
  const shared = problems.latest(causeOfHost(node, absenceOf(ledger, node)));
  if (shared?.resolvedMs === null && mayJoinProblemOfHost(problems, name, shared))
    return { ...miss, cause: shared.cause, evidence };
  // The title of the problem goes on naming a node that counts.
  const own = causeOfAway(Math.max(1, counting), node, kind);
  const cause = (isBystander && counting > 0 ? problems.latest(own)?.cause : undefined) ?? own;
  return { ...miss, cause, evidence };
}

/** Whoever has asked for each miss also gets its recovery, and that needs a problem. */
export const needsProblem = ({ overlay }: Ledger, { notify }: JobRecord, { evidence }: Trouble): boolean =>
  evidence.absent?.counting !== 0 ||
  (['missed', 'not_run'] as const).some(
    (event) => hasNotificationFor(notify, event) || hasDefaultRecipientFor(overlay, event),
  );
