import { jobNodeOf, type NodeState } from '../../../actors/api/jobs/nodes/node-groups.ts';
import { epoch, instantOfMs, jobName, nodeName, wallMs, wallNsOf } from '../../../src/common/units.ts';
import { instanceName, nodeOfInstance } from '../../../src/state/jobs/instances/names.ts';
import type { SubmittedJob } from '../../../src/state/jobs/records.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { tagsWithName } from '../../../src/state/nodes/targets.ts';
import { rowsOf } from '../../../src/state/runs/node-rows/row-reads.ts';
import { judgeNodesOf } from '../../../src/state/runs/verdict/judge.ts';
import { testRules } from '../api/api-harness.ts';
import { endAttempts, matchNodes } from './fleet-jobs.ts';
import { NotifiedWorld } from './notified-world.ts';
import { registering } from './outbound.ts';

export const HOUR_MS = 3_600_000;

/** Outbound agents, the state and the notifier, in skipped time. It takes the place of the leader's scheduler and dispatcher. */
export class AbsentFleet {
  readonly world = new NotifiedWorld();
  readonly state = this.world.state;
  readonly hosts = new Set<string>();
  readonly away = new Set<string>();
  readonly #jobs: string[] = [];
  #lastDueMs = wallMs(0);

  /** Creates a job with `per_node`, or with one run for all hosts. */
  addJob(name: string, fields: Partial<SubmittedJob> = { perNode: true }): void {
    const notify = { on: ['failure', 'recovery'], to: ['slack:https://hooks.slack.com/ops'] } as const;
    this.state.setJob(name, { schedule: '0 0 * * * *', timezone: 'UTC', tags: { kind: 'web' }, notify, ...fields });
    if (fields.perNode === true) this.#jobs.push(name);
  }

  register(hosts: readonly string[], isShortLived = false): void {
    for (const host of hosts) {
      for (const command of registering(this.state.nowMs, isShortLived, host)) this.state.apply(command);
      this.hosts.add(host);
    }
    for (const job of this.#jobs) matchNodes(this.state, job, { matched: hosts });
    this.state.nowMs = wallMs(this.state.nowMs + 1);
  }

  shutDown(hosts: readonly string[]): void {
    const changes = hosts.map(
      (host) => ({ type: 'end', name: nodeName(host), after: '5e55', how: 'stopped' }) as const,
    );
    this.state.apply({ type: 'changeAgentSessions', nowMs: this.state.nowMs, changes });
    for (const host of hosts) this.away.add(host);
  }

  kill(host: string): void {
    const nodes = [{ node: nodeName(host), tags: tagsWithName(nodeName(host), { kind: 'web' }) }];
    this.state.apply({
      type: 'recordFindings',
      nowMs: this.state.nowMs,
      nodes,
      reports: [],
      jobs: [],
      expired: [],
      expiredRuns: [],
    });
    this.away.add(host);
  }

  setCordon(hosts: readonly string[], isCordoned: boolean): void {
    for (const node of hosts.map(nodeName)) {
      this.state.apply({
        type: 'setCordon',
        node,
        value: isCordoned ? { node, by: 'ann', sinceMs: this.state.nowMs } : null,
      });
      if (isCordoned) this.away.add(node);
      else this.away.delete(node);
    }
  }

  /** The job is due now. The hosts that are present succeed, and the work of the others waits. */
  due(job: string): void {
    const { state } = this;
    this.#lastDueMs = state.nowMs;
    const itemOf = (name: string, hosts: readonly string[]) => ({
      name: jobName(name),
      scheduleRevision: state.job(name).scheduleRevision,
      scheduledAtMs: state.nowMs,
      targets: hosts.flatMap((host) => this.#targetsOn(host)),
      next: instantOfMs(wallMs(state.nowMs + HOUR_MS)),
    });
    const hosts = [...this.hosts];
    const items = this.#jobs.includes(job)
      ? hosts.map((host) => ({
          ...itemOf(instanceName(job, host), [host]),
          ...(this.away.has(host) && { awaitsNode: true as const }),
        }))
      : [{ ...itemOf(job, hosts), absentNodes: hosts.filter((host) => this.away.has(host)).map(nodeName) }];
    this.#run({ type: 'launch', nowNs: wallNsOf(state.nowMs), items });
  }

  /** Runs the waiting work of the hosts that are back, and gives up the rest. */
  endWaits(): void {
    const items = this.state.reader.list('work').map(({ job, stamp, node }) => {
      const host = node ?? nodeOfInstance(job);
      const isCordoned = this.state.reader.get('cordons', host) !== undefined;
      return { job, stamp, targets: this.#targetsOn(host), ...(isCordoned && { cordonedNode: host }) };
    });
    this.#run({ type: 'assign', nowNs: wallNsOf(this.state.nowMs), items });
  }

  /** Returns the chat messages of this time. */
  async pass(durationMs: number): Promise<readonly string[]> {
    await this.world.pass(20);
    await this.world.skip(durationMs - 20_000);
    return this.world.chats.splice(0);
  }

  /** Returns the state of each host's latest due work, as the job's table shows it. */
  table(job: string): ReadonlyMap<string, NodeState> {
    const { reader } = this.state;
    // No scheduler launches the due times since then.
    const nowMs = this.#lastDueMs;
    const judge = judgeNodesOf({ state: reader, rules: testRules, nowMs: () => nowMs }, this.state.job(job));
    return new Map(rowsOf(reader, jobName(job)).map((row) => [row.node, jobNodeOf(row, judge(row), null).work]));
  }

  #targetsOn(host: string) {
    return this.away.has(host) ? [] : [{ node: nodeName(host), epoch: epoch(1) }];
  }

  #run(command: Command): void {
    const { state } = this;
    const first = state.changes.length;
    state.apply(command);
    const starts = state.changes
      .slice(first)
      .flatMap((change) => (change.type === 'attemptOpened' ? change.start : []));
    endAttempts(
      state,
      starts.flatMap(({ job, id }) => state.reader.attempt(job, id) ?? []),
      () => null,
    );
  }
}

export const webHosts = (prefix: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, at) => `web-${prefix}${at}`);
