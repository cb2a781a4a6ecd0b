import { isNodeName } from '../../../src/common/servers.ts';
import type { StringMap } from '../../../src/common/string-map.ts';
import { filterInSlices, runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import { type JobName, jobName, type NodeName, nodeName, wallMs } from '../../../src/common/units.ts';
import { crc32c } from '../../../src/encoding/crc32c.ts';
import { chainFrom, readWithInstances } from '../../../src/state/jobs/instances/instance-reads.ts';
import type { NodeChanges } from '../../../src/state/jobs/instances/instances.ts';
import { instanceName, nodeOfInstance } from '../../../src/state/jobs/instances/names.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { type NodeSelector, selectorOf } from '../../../src/state/nodes/node-selector.ts';
import { neededTags, nodeTag, tagsWithName } from '../../../src/state/nodes/targets.ts';
import { followsParentNodes } from '../../../src/state/runs/chains/parent-nodes.ts';
import { readRowNodes } from '../../../src/state/runs/node-rows/row-reads.ts';
import { findPeriodReason } from '../../../src/state/runs/timing/period.ts';
import { firstUnlaunchedTime } from '../../../src/state/runs/verdict/due-work.ts';
import type { Services } from '../server/services.ts';
import type { ClusterMember } from './cluster-view.ts';
import { isExpected } from './cluster-view.ts';

export const limits = {
  /** Maximum number of instances that one command creates or changes, which takes about a tenth of a second. */
  instancesPerCommand: 1_000,
  /** Maximum number of due times of a job without nodes that one command records. */
  missesPerCommand: 10_000,
  /** An instance that owes nothing is deleted when its node hasn't been a member for this long, in ms. */
  forgottenNodeMs: 86_400_000,
} as const;

/** A new leader needs some time until its list of members is complete. Until then, a missing node proves nothing. */
const SETTLING_SECONDS = 30;
/** Only their tables and problems depend on the rows of other jobs, so these are checked less often. */
const ROWS_EVERY_SECONDS = 30;

/** Number of nodes whose records are read in one slice. */
const NODES_PER_SLICE = 200;

type Sources = Pick<Services, 'state' | 'rules' | 'cluster' | 'nowMs' | 'after'> & {
  readonly writes: Pick<Services['writes'], 'propose'>;
};

interface Members {
  /** The tags of the nodes that run jobs, or are expected to return. */
  readonly listed: ReadonlyMap<NodeName, StringMap>;
  readonly all: ReadonlySet<NodeName>;
  /** Changes when the listed nodes or their tags do. */
  readonly checksum: number;
}

type JobChanges = NodeChanges & { readonly job: JobName };

/**
 * Keeps the instances and rows of jobs in line with the nodes that match their tags. Only the leader knows all nodes, so it
 * logs what it finds.
 */
export class NodeMatching {
  readonly #sources: Sources;
  /** For each job, the circumstances in which its nodes were last found to be correct. */
  #checked = new Map<JobName, string>();
  readonly #missingSinceMs = new Map<NodeName, number>();
  readonly #checksums = new WeakMap<StringMap, number>();
  #latest: { readonly list: readonly ClusterMember[]; readonly members: Members } | null = null;
  #secondsAsLeader = 0;
  #isBusy = false;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Must be called every second. */
  check(): void {
    const { cluster, state, after } = this.#sources;
    this.#secondsAsLeader = cluster.isLeader() && cluster.isReady() ? this.#secondsAsLeader + 1 : 0;
    if (this.#secondsAsLeader === 0) this.#missingSinceMs.clear();
    if (this.#secondsAsLeader === 0 || this.#isBusy) return;
    const table = this.#secondsAsLeader % ROWS_EVERY_SECONDS === 0 ? 'nodeTotals' : 'perNodeJobs';
    const names = state.lastKeys(table, '', Number.MAX_SAFE_INTEGER).map(jobName);
    if (names.length === 0) return;
    if (table === 'nodeTotals') this.#checked = new Map(names.map((name) => [name, this.#checked.get(name) ?? '']));
    this.#isBusy = true;
    runInSlices(this.#findChanges(names), after, (changes) => this.#propose(changes));
  }

  #propose([first, ...others]: readonly JobChanges[]): void {
    const { writes, nowMs } = this.#sources;
    this.#isBusy = first !== undefined;
    if (first === undefined) return;
    // If the command is refused, the next check finds the same again.
    writes.propose({ type: 'matchNodes', nowMs: wallMs(Math.trunc(nowMs())), jobs: [first] }, ({ ok }) =>
      this.#propose(ok ? others : []),
    );
  }

  *#findChanges(names: readonly JobName[]): TimeSliced<readonly JobChanges[]> {
    const members = this.#readMembers();
    const found: JobChanges[] = [];
    for (const [at, name] of names.entries()) {
      if (at % 100 === 99) yield;
      const job = this.#sources.state.job(name);
      if (job === undefined || (job.perNode === true && job.parentJob !== '')) continue;
      if (job.perNode === true && this.#isSettled) this.#missWithoutNodes(job);
      const chain = job.perNode === true ? chainFrom(this.#sources.state, job) : [job];
      if (chain.some((step) => this.#sources.state.get('jobDeletions', step.name) !== undefined)) continue;
      const circumstances = this.#circumstancesOf(chain, members);
      if (this.#checked.get(name) === circumstances) continue;
      const commands = inCommands(name, yield* this.#compare(job, chain, members), chain.length);
      if (commands.length === 0) this.#checked.set(name, circumstances);
      found.push(...commands);
      yield;
    }
    return found;
  }

  /** Without a matching node, a job has no instance that the scheduler could launch. */
  #missWithoutNodes(job: JobRecord): void {
    const { state, rules, writes } = this.#sources;
    if (job.disabled || state.get('nodeTotals', job.name) !== undefined) return;
    const nowMs = wallMs(Math.trunc(this.#sources.nowMs()));
    // The instances of a new job need a moment.
    if (nowMs < job.effectiveFromMs + SETTLING_SECONDS * 1_000) return;
    const fromMs = firstUnlaunchedTime({ state, rules, nowMs }, job);
    if (fromMs === undefined) return;
    const due = { fromMs, toMs: fromMs, count: 1 };
    for (const atMs of rules.dueTimes(job, job.anchorMs, fromMs)) {
      if (atMs > nowMs || due.count === limits.missesPerCommand || findPeriodReason(job, atMs) !== null) break;
      due.toMs = atMs;
      due.count += 1;
    }
    const next = rules.next(job, job.anchorMs, due.toMs);
    writes.propose({ type: 'missWithoutNodes', nowMs, job: job.name, ...due, next }, () => undefined);
  }

  /** The members rarely change between two checks. */
  #readMembers(): Members {
    const list = this.#sources.cluster.regionMembers();
    if (this.#latest?.list !== list) this.#latest = { list, members: this.#membersOf(list) };
    return this.#latest.members;
  }

  #membersOf(members: readonly ClusterMember[]): Members {
    const listed = new Map<NodeName, StringMap>();
    let checksum = 0;
    for (const { name, tags } of members.filter(isExpected)) {
      listed.set(name, tags);
      const own = this.#checksums.get(tags) ?? crc32c(Buffer.from(JSON.stringify(tags)));
      this.#checksums.set(tags, own);
      checksum += crc32c(Buffer.from(name), own) >>> 0;
    }
    const all = new Set(members.map(({ name }) => name));
    for (const node of this.#missingSinceMs.keys()) if (all.has(node)) this.#missingSinceMs.delete(node);
    return { listed, all, checksum };
  }

  #circumstancesOf(chain: readonly JobRecord[], { checksum }: Members): string {
    const { state, nowMs } = this.#sources;
    const jobs = chain.map((job) => [state.get('jobIds', job.name), state.get('nodeTotals', job.name)?.nodes]);
    const hour = Math.floor(nowMs() / 3_600_000);
    return JSON.stringify([checksum, this.#isSettled, hour, jobs, chain.map((job) => this.#tagsOf(job))]);
  }

  get #isSettled(): boolean {
    return this.#secondsAsLeader >= SETTLING_SECONDS;
  }

  /** Returns the tags that decide where a job runs. Null if it follows several parents, whose nodes can differ. */
  #tagsOf(job: JobRecord): StringMap | null {
    if (!followsParentNodes(job)) return neededTags(job) ?? {};
    const parent =
      job.after?.when === 'any' && job.after.jobs.length > 1 ? undefined : this.#sources.state.job(job.parentJob);
    return parent === undefined ? null : this.#tagsOf(parent);
  }

  *#compare(job: JobRecord, chain: readonly JobRecord[], { listed, all }: Members): TimeSliced<NodeChanges> {
    const { state } = this.#sources;
    const query = selectorOf(this.#tagsOf(job));
    const isUnknown = this.#tagsOf(job) === null;
    const matching = [...listed].filter(([node, tags]) => isUnknown || query.matches(tagsWithName(node, tags)));
    const wanted = new Set([...matching.map(([node]) => node), ...unlistedNodes(query, listed)]);
    const rows: ReadonlySet<NodeName>[] = [];
    for (const { name } of chain) rows.push(new Set(yield* readRowNodes(state, name)));
    // An older backup lacks the tags that an agent sets itself, so these are unknown until it has connected.
    const hasUnknownTags = (node: NodeName): boolean => {
      const tags = state.get('outboundAgents', node)?.restored?.tags;
      return tags !== undefined && Object.keys(tags).length === 0 && state.get('agentSessions', node) === undefined;
    };
    const isUnwanted = (node: NodeName): boolean => !hasUnknownTags(node) && (all.has(node) || this.#isSettled);
    const isGone = (node: NodeName): boolean => !all.has(node) && !wanted.has(node);
    const others = [...new Set(rows.flatMap((nodes) => [...nodes]))].filter((node) => !wanted.has(node));
    const unmatched = yield* filterInSlices(others, NODES_PER_SLICE, isUnwanted);
    if (job.perNode !== true) {
      const idle = yield* readRowNodes(state, job.name, 'idleRows');
      const removed = this.#isSettled ? idle.filter(isGone) : [];
      return { matched: idle.filter((node) => wanted.has(node)), unmatched, removed };
    }
    const instances: ReadonlySet<NodeName>[] = [];
    for (const { name } of chain)
      instances.push(new Set((yield* readWithInstances(state, name)).slice(1).map(nodeOfInstance)));
    const matched = [...wanted].filter((node) => [...rows, ...instances].some((nodes) => !nodes.has(node)));
    const missing = [...(instances[0] ?? [])].filter(isGone);
    const removed = yield* filterInSlices(missing, NODES_PER_SLICE, (node) => this.#isForgotten(node, chain));
    return { matched, unmatched, removed };
  }

  /** Membership forgets a node that has failed or left, without a command. */
  #isForgotten(node: NodeName, chain: readonly JobRecord[]): boolean {
    const { state, nowMs } = this.#sources;
    const sinceMs = this.#missingSinceMs.get(node) ?? nowMs();
    this.#missingSinceMs.set(node, sinceMs);
    const owesNothing = ({ name }: JobRecord): boolean => {
      const progress = state.get('progress', instanceName(name, node));
      return progress === undefined || (progress.notDone === null && progress.openRuns === 0);
    };
    return nowMs() - sinceMs >= limits.forgottenNodeMs && chain.every(owesNothing);
  }
}

/** A node that a job lists by its name is expected even if the cluster doesn't know it. */
function unlistedNodes(selector: NodeSelector, listed: Members['listed']): readonly NodeName[] {
  if (!selector.expectsNamedNodes) return [];
  const names = new Set([...listed].flatMap(([node, tags]) => [node, tags[nodeTag]]));
  return selector
    .findUnlistedNodes((name) => names.has(name))
    .filter(isNodeName)
    .map(nodeName);
}

/** `steps`: the number of jobs that each node changes. */
function inCommands(job: JobName, changes: NodeChanges, steps: number): readonly JobChanges[] {
  const size = Math.ceil(limits.instancesPerCommand / steps);
  const commands: JobChanges[] = [];
  for (const kind of ['unmatched', 'matched', 'removed'] as const)
    for (let at = 0; at < changes[kind].length; at += size)
      commands.push({ job, matched: [], unmatched: [], removed: [], [kind]: changes[kind].slice(at, at + size) });
  return commands;
}
