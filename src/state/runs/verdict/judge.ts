import { oncePerKey } from '../../../common/caches.ts';
import type { JobName, NodeName, WallMs } from '../../../common/units.ts';
import { wallMs } from '../../../common/units.ts';
import { ownKeysOf } from '../../jobs/instances/instance-reads.ts';
import { instanceName, isInstanceName, jobOfInstance, nodeOfInstance } from '../../jobs/instances/names.ts';
import { withProgress } from '../../jobs/job-fields.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { type LedCluster, startsNoRuns } from '../../nodes/full-disks.ts';
import { lineOf } from '../chains/after.ts';
import { followsParentNodes } from '../chains/parent-nodes.ts';
import { type NodeRow, type NodeTotals, rowKey } from '../node-rows/records.ts';
import { listOfWork } from '../not-done/not-done-reads.ts';
import { keyOfRun } from '../records.ts';
import type { VerdictReads } from './due-work.ts';
import { evidenceOfJob, evidenceOfNodes, findDecision, latestOf } from './evidence.ts';
import { unprovedNodes } from './unproved-instances.ts';
import { weighEvidence } from './verdict.ts';
import { byUrgency, type Verdict, verdictClasses } from './verdict-states.ts';

/* Gives jobs and their nodes their verdicts. A job on several nodes sums up those that match. */

const limits = {
  /** Number of nodes of each kind that are judged for the verdict of their job. */
  judgedNodes: 3,
  /** Number of rows in which these are searched. The leader's watch judges the others, and lists what it finds. */
  searchedRows: 100,
} as const;

export interface VerdictSources extends Pick<VerdictReads, 'state' | 'rules'> {
  nowMs(): WallMs;
  readonly cluster?: LedCluster;
}

const isOutage = ({ cluster }: VerdictSources): boolean => cluster !== undefined && startsNoRuns(cluster);

export function judgeJob(sources: VerdictSources, job: JobRecord): Verdict {
  const { state, rules } = sources;
  const reads = {
    state,
    rules,
    nowMs: sources.nowMs(),
    isOutage: isOutage(sources),
    job: (name: JobName) => state.job(name),
  };
  const totals = state.get('nodeTotals', job.name);
  if (job.perNode === true) return judgeInstances(sources, reads, job, totals);
  const whole = weighEvidence(evidenceOfJob(reads, job));
  if (totals === undefined || whole.state !== 'fine') return whole;
  // A run can succeed while a node that took no part in it still fails.
  if (totals.failing > 0) return { ...whole, state: 'partly_done', detail: 'failures' };
  const [worst] = judgeSome(sources, job, nodesBehind(state, job, totals, whole.forMs)).toSorted(byUrgency);
  if (worst === undefined || ['success', 'neutral'].includes(verdictClasses[worst.state])) return whole;
  return worst.state === 'unaccounted' ? { ...worst, detail: undefined } : { ...whole, state: 'partly_done' };
}

/** Returns some nodes that may lack their part of the job's latest work, although its run has succeeded. */
function nodesBehind(state: StateReads, job: JobRecord, totals: NodeTotals, doneMs: WallMs): readonly NodeName[] {
  const [key] = job.notDone === null ? [] : state.lastKeys('notDone', listOfWork(job.name, { id: '' }), 1);
  const listed = key === undefined ? [] : (state.get('notDone', key)?.nodes ?? []);
  const isComplete = (state.get('runs', keyOfRun(job.name, job.latestRun))?.succeeded ?? 0) >= totals.nodes;
  const lacking = isComplete
    ? []
    : findNodes(state, job.name, ({ lastSuccess }) => (lastSuccess?.forMs ?? 0) < doneMs, limits.judgedNodes);
  return [...listed.slice(0, limits.judgedNodes), ...lacking];
}

function judgeInstances(
  sources: VerdictSources,
  reads: VerdictReads,
  job: JobRecord,
  totals: NodeTotals | undefined,
): Verdict {
  const { state } = sources;
  const own = totals === undefined || job.lastDecision !== null ? findDecision(reads, job) : undefined;
  if (totals === undefined) return own ?? { state: 'new', detail: 'no_node', forMs: wallMs(0) };
  const unproved = lineOf(state, job.name).flatMap(({ name }) => unprovedNodes(state, name, limits.judgedNodes));
  const proved = findNodes(state, job.name, ({ lastSuccess }) => lastSuccess !== null || job.lastDone === null, 1);
  const verdicts = judgeSome(sources, job, [...new Set([...unproved, ...proved])]);
  const [worst = { state: 'new', forMs: wallMs(0) } satisfies Verdict] = verdicts.toSorted(byUrgency);
  const isOnSome = worst.state === 'failed' && totals.failing < totals.nodes;
  if (isOnSome) return { ...worst, state: 'partly_done', detail: 'failures', earlier: undefined };
  const earlier = verdicts.find((one) => one.earlier !== undefined)?.earlier;
  if (worst.state === 'skipped' && own !== undefined && own.forMs >= worst.forMs) return { ...own, earlier };
  const isQuiet = worst.state === 'fine' || worst.state === 'new';
  return (isQuiet ? latestOf(worst, own) : undefined) ?? { ...worst, earlier };
}

function judgeSome(sources: VerdictSources, job: JobRecord, nodes: readonly NodeName[]): readonly Verdict[] {
  const rows = nodes.flatMap((node) => sources.state.get('nodeRows', rowKey(job.name, node)) ?? []);
  return rows.length === 0 ? [] : rows.map(judgeNodesOf(sources, job));
}

function findNodes(
  state: StateReads,
  job: JobName,
  isWanted: (row: NodeRow) => boolean,
  most: number,
): readonly NodeName[] {
  const nodes: NodeName[] = [];
  let left: number = limits.searchedRows;
  state.scan('nodeRows', rowKey(job), (_, row) => {
    if (isWanted(row)) nodes.push(row.node);
    left -= 1;
    return nodes.length < most && left > 0;
  });
  return nodes;
}

/** Returns a function that judges a job on one of its nodes. It is only valid until the state changes. */
export function judgeNodesOf(sources: VerdictSources, job: JobRecord): (row: NodeRow) => Verdict {
  const { state, rules } = sources;
  const definitionOf = oncePerKey((name: JobName) => (name === job.name ? job : (state.job(name) ?? null)));
  const jobOf = (name: JobName): JobRecord | undefined => {
    const definition = definitionOf(jobOfInstance(name)) ?? undefined;
    return definition !== undefined && isInstanceName(name) ? readInstance(state, definition, name) : definition;
  };
  const reads = { state, rules, nowMs: sources.nowMs(), isOutage: isOutage(sources), job: jobOf };
  if (job.perNode === true) {
    // An instance has no record of the due times at which no node matched.
    const forMs = job.lastDecision?.kind === 'unmatched' ? job.lastDecision.forMs : wallMs(0);
    return ({ node }) => {
      const instance = jobOf(instanceName(job.name, node));
      if (instance === undefined) return { state: 'new', forMs: wallMs(0) };
      const verdict = weighEvidence(evidenceOfJob(reads, instance));
      return verdict.state === 'fine' && verdict.forMs < forMs ? { state: 'skipped', forMs, sinceMs: forMs } : verdict;
    };
  }
  const evidenceOf = evidenceOfNodes(reads, job);
  const failedMs = job.failure?.node === undefined ? job.failure?.forMs : 0;
  const endedMs = followsParentNodes(job) ? 0 : Math.max(job.lastDone?.forMs ?? 0, failedMs ?? 0);
  return (row) => {
    const evidence = evidenceOf(row);
    const verdict = weighEvidence(evidence);
    const forMs = wallMs(Math.min(endedMs, evidence.due.forMs || endedMs));
    const isLeftOut = verdict.state === 'fine' && verdict.forMs < forMs;
    return isLeftOut ? { state: 'skipped', forMs, sinceMs: forMs } : verdict;
  };
}

/** Decoding the definition of each instance would double the time for the table of nodes, and it is nearly that of its job. */
function readInstance(state: StateReads, job: JobRecord, name: JobName): JobRecord | undefined {
  const progress = state.get('progress', name);
  return progress && Object.assign(withProgress(job, progress), ownKeysOf(job, nodeOfInstance(name)));
}
