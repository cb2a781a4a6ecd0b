import type { ClusterMember } from '../../../actors/api/nodes/cluster-view.ts';
import type { MemberStatus } from '../../../actors/membership/protocol.ts';
import type { StringMap } from '../../../src/common/string-map.ts';
import {
  epoch,
  instantOfMs,
  type JobName,
  jobName,
  nodeName,
  type WallMs,
  wallMs,
  wallNsOf,
} from '../../../src/common/units.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import type { FinishItem } from '../../../src/state/runs/command-fields.ts';
import type { AttemptRecord, Target } from '../../../src/state/runs/records.ts';
import { ApiHarness, textOf } from './api-harness.ts';

/** The response to `GET /v1/jobs/:job/why`. */
export interface Explained {
  readonly at: string;
  readonly answer: string;
  readonly outcome: string;
  readonly decided_by: string;
  readonly detail: string;
  readonly actions: readonly string[];
  readonly facts: readonly {
    readonly kind: string;
    readonly text: string;
    readonly at: string | null;
    readonly [key: string]: unknown;
  }[];
  readonly around: readonly { readonly at: string; readonly outcome: string; readonly duration_ms?: number }[];
}

interface End {
  /** Delay between the start and the end. Default: 1 min. */
  readonly tookMs?: number;
  readonly outcome?: FinishItem['outcome'];
  readonly ending?: FinishItem['ending'];
  /** When a failed attempt is retried. */
  readonly retryAt?: string;
  /** When the run started on its node. Default: when it was assigned. */
  readonly startedAt?: string;
}

const MINUTE_MS = 60_000;

const instantOf = (time?: string) => (time === undefined ? null : instantOfMs(wallMs(Date.parse(time))));

/**
 * A cluster in virtual time, whose jobs run exactly as a test describes. Times are in UTC unless they have an offset.
 */
export class WhyWorld {
  readonly api = new ApiHarness();

  constructor(startsAt: string) {
    this.clock(startsAt);
  }

  clock(time: string): WallMs {
    this.api.state.nowMs = wallMs(Date.parse(time));
    return this.api.state.nowMs;
  }

  /** Sets the user who makes the next changes. */
  by(who: string): this {
    this.api.signature = { by: { who, from: '10.1.2.3', atMs: this.api.state.nowMs }, keepsFormer: true };
    return this;
  }

  set(name: string, fields: object = {}): void {
    const body = JSON.stringify({ name, executor: 'shell', executor_config: { command: 'true' }, ...fields });
    const answer = this.api.send('POST', '/v1/jobs', { body });
    if (answer.status !== 201) throw new Error(textOf(answer));
  }

  delete(name: string): void {
    this.apply({ type: 'deleteJob', name: jobName(name), running: 'kept' });
  }

  apply(command: Command): void {
    const result = this.api.state.apply({ ...command, ...this.api.signature });
    if (result.type === 'refused') throw new Error(result.message);
  }

  /** Sets the status of other nodes than `n0`, which have the tag `role=web` unless other tags are given. */
  setNodes(statuses: Readonly<Record<string, MemberStatus>>, tags: StringMap = { role: 'web' }): void {
    const others = Object.entries(statuses).map(([name, status]): ClusterMember => {
      return { name: nodeName(name), address: '10.0.0.1', port: 8946, tags, status };
    });
    this.api.members = [...this.api.members.filter(({ name }) => !Object.hasOwn(statuses, name)), ...others];
  }

  /**
   * Launches a due time. `lateMs`: how long after it the servers launch it. `absentNodes`: offline nodes that run the job
   * when they return. `next`: the following due time, from which chains know the length of a cycle.
   */
  launch(
    name: string,
    due: string,
    {
      nodes = ['n0'],
      lateMs = 0,
      waits = false,
      awaitsNode = false,
      absentNodes = [],
      next,
    }: {
      readonly nodes?: readonly string[];
      readonly lateMs?: number;
      readonly waits?: boolean;
      readonly awaitsNode?: boolean;
      readonly absentNodes?: readonly string[];
      readonly next?: string;
    } = {},
  ): void {
    const scheduledAtMs = this.clock(due);
    this.api.state.nowMs = wallMs(scheduledAtMs + lateMs);
    const targets = nodes.map((node): Target => {
      const target = { node: nodeName(node), epoch: epoch(1) };
      return waits ? { ...target, waits } : target;
    });
    const { scheduleRevision } = this.api.state.job(name);
    const item = { name: jobName(name), scheduleRevision, scheduledAtMs, targets, next: instantOf(next) };
    const absent = absentNodes.length === 0 ? {} : { absentNodes: absentNodes.map(nodeName) };
    const items = [{ ...item, ...absent, ...(awaitsNode ? { awaitsNode } : {}) }];
    this.apply({ type: 'launch', nowNs: wallNsOf(this.api.state.nowMs), items });
  }

  runManually(name: string, time: string): void {
    this.clock(time);
    this.api.state.run(name);
  }

  /** Records due times that no server launched. */
  missed(name: string, from: string, to: string, count: number, next?: string): void {
    const { scheduleRevision } = this.api.state.job(name);
    const range = { fromMs: wallMs(Date.parse(from)), toMs: wallMs(Date.parse(to)), count };
    const reason = 'not launched in time (catchup all, 60s, at most 100)';
    this.apply({
      type: 'missed',
      items: [{ name: jobName(name), scheduleRevision, ...range, reason, next: instantOf(next) }],
    });
  }

  /** A user stops the first running attempt of a job. */
  stop(name: string): void {
    const [record] = this.running(name);
    if (record === undefined) throw new Error(`${name} is not running`);
    const { job, stamp, node } = record;
    this.apply({ type: 'stop', nowNs: wallNsOf(this.api.state.nowMs), job, stamp, node });
  }

  /** Assigns all waiting work to a node. */
  assign(time: string, nodes: readonly string[] = ['n0']): void {
    this.clock(time);
    this.api.state.assignAll(nodes);
  }

  running(name: string): readonly AttemptRecord[] {
    return this.api.state.running(name);
  }

  /** Ends the first running attempt of a job, or the one that is given. */
  finish(name: string, end: End = {}, record = this.running(name)[0]): void {
    if (record === undefined) throw new Error(`${name} is not running`);
    const { tookMs = MINUTE_MS, outcome = 'success', ending, retryAt, startedAt } = end;
    const startedAtNs = startedAt === undefined ? record.startedAtNs : wallNsOf(wallMs(Date.parse(startedAt)));
    const endMs = wallMs(Number(startedAtNs / 1_000_000n) + tookMs);
    const { job, stamp, node } = record;
    this.api.state.nowMs = wallMs(Math.max(endMs, this.api.state.nowMs));
    const times = { startedAtNs, finishedAtNs: wallNsOf(endMs) };
    const retryAtMs = wallMs(retryAt === undefined ? 0 : Date.parse(retryAt));
    const item = { job, stamp, node, ...times, outcome, output: new Uint8Array(), droppedBytes: 0, retryAtMs };
    this.apply({ type: 'finish', nowNs: wallNsOf(endMs), items: [{ ...item, ...(ending && { ending }) }] });
  }

  /** Launches a due time and ends its run. */
  run(name: string, due: string, end: End = {}): void {
    this.launch(name, due);
    this.finish(name, end);
  }

  ask(name: string | JobName, at?: string): Explained {
    const query = at === undefined ? '' : `?at=${encodeURIComponent(at)}`;
    const answer = this.api.send('GET', `/v1/jobs/${name}/why${query}`);
    if (answer.status !== 200) throw new Error(textOf(answer));
    return JSON.parse(textOf(answer));
  }
}
