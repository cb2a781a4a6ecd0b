import { keepRecent } from '../../../../src/common/caches.ts';
import { runInSlices } from '../../../../src/common/time-slices.ts';
import type { JobName, WallMs } from '../../../../src/common/units.ts';
import type { JobRecord } from '../../../../src/state/jobs/records.ts';
import type { ClusterMember } from '../../nodes/cluster-view.ts';
import type { Clock } from '../../server/clock.ts';
import type { JobNode } from './node-groups.ts';
import type { NodeTable } from './node-table.ts';
import { NODES_PER_SLICE, type NodeSources, readJobNodes } from './read-nodes.ts';

const limits = {
  /** A survey serves the requests that arrive up to this time after its beginning. */
  reuseMs: 1_000,
  /** Number of tables with different filters that a survey keeps. Each refers to up to all nodes. */
  keptTables: 8,
} as const;

/** The verdicts of all nodes of a job, from one pass. */
export class NodeSurvey {
  readonly #nodes: readonly JobNode[];
  readonly #tables = new Map<string, NodeTable>();

  constructor(nodes: readonly JobNode[]) {
    this.#nodes = nodes;
  }

  /** Only calls `derive` for the first request with this key. */
  table(key: string, derive: (nodes: readonly JobNode[]) => NodeTable): NodeTable {
    const table = this.#tables.get(key) ?? derive(this.#nodes);
    keepRecent(this.#tables, key, table, limits.keptTables);
    return table;
  }
}

type Done = (survey: NodeSurvey) => void;

interface Pass {
  readonly begunMs: WallMs;
  readonly version: string;
  readonly members: readonly ClusterMember[];
  /** Null until the pass has ended. */
  survey: NodeSurvey | null;
  readonly waiting: Done[];
  /** The requests for which this pass has begun too early. */
  readonly next: Done[];
}

/**
 * Lets the requests for a job's nodes share one pass over all of them. A pass only begins for a request, and at most one
 * for each job is in progress.
 */
export class NodeSurveys {
  readonly #sources: NodeSources & Clock;
  readonly #passes = new Map<JobName, Pass>();

  constructor(sources: NodeSources & Clock) {
    this.#sources = sources;
  }

  /** Passes a survey to `done`, immediately or later. `isEarlier`: whether it has begun before this call. */
  readRecent(job: JobRecord, done: (survey: NodeSurvey, isEarlier: boolean) => void): void {
    const pass = this.#passes.get(job.name);
    if (pass === undefined || !this.#isRecent(pass, job)) this.readNew(job, (survey) => done(survey, false));
    else if (pass.survey === null) pass.waiting.push((survey) => done(survey, true));
    else done(pass.survey, true);
  }

  /** Like `readRecent`, for a survey that begins after this call. */
  readNew(job: JobRecord, done: Done): void {
    const pass = this.#passes.get(job.name);
    if (pass?.survey === null) pass.next.push(done);
    else this.#begin(job, [done]);
  }

  #isRecent({ begunMs, version, members }: Pass, job: JobRecord): boolean {
    const { nowMs, cluster } = this.#sources;
    const isYoung = Math.abs(nowMs() - begunMs) < limits.reuseMs;
    return isYoung && members === cluster.members() && version === this.#versionOf(job);
  }

  /**
   * Differs after each change by a client, which the audit log records, after the start or end of a run on all nodes, and
   * if a node begins or ceases to fail. Nobody must get totals from before these.
   */
  #versionOf({ name, latestRun, openRuns }: JobRecord): string {
    const { state } = this.#sources;
    const [latestChange] = state.lastKeys('audit', '', 1);
    const { nodes, failing, slow, alarmed } = state.get('nodeTotals', name) ?? {};
    return [latestChange, latestRun, openRuns, nodes, failing, slow, alarmed].join();
  }

  #begin(asked: JobRecord, waiting: Done[]): void {
    const { state, cluster, nowMs, after } = this.#sources;
    const job = state.job(asked.name) ?? asked;
    const pass: Pass = {
      begunMs: nowMs(),
      version: this.#versionOf(job),
      members: cluster.members(),
      survey: null,
      waiting,
      next: [],
    };
    this.#passes.set(job.name, pass);
    runInSlices(state.forPageInSlices(readJobNodes(this.#sources, job)), after, (nodes) => this.#end(job, pass, nodes));
  }

  #end(job: JobRecord, pass: Pass, nodes: readonly JobNode[]): void {
    const survey = new NodeSurvey(nodes);
    pass.survey = survey;
    const forget = (): void => {
      if (this.#passes.get(job.name) === pass) this.#passes.delete(job.name);
    };
    // A short table is read so quickly that each request can have exact totals.
    if (nodes.length < NODES_PER_SLICE) forget();
    else this.#sources.after(limits.reuseMs, forget);
    if (pass.next.length > 0) this.#begin(job, pass.next.splice(0));
    for (const done of pass.waiting.splice(0)) done(survey);
  }
}
