import { randomBytes, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { request } from 'undici';
import { Scope } from '../frame/scope.ts';
import { profiled, saveProfiles } from '../midnight/profiles.ts';
import type { System } from '../midnight/systems.ts';
import { Agents } from '../outbound/agents.ts';
import type { Work } from '../outbound/protocol.ts';
import { Cluster } from '../support/cluster.ts';
import { call } from '../support/http.ts';
import type { NodeProcess } from '../support/node-process.ts';

/** Each request costs the server processor time, which is being measured. */
const POLL_MS = 1_000;
const CONNECT_MS = 600_000;
const busyStatuses = [503, 504];

export interface FleetShape {
  readonly system: System;
  readonly servers: number;
  readonly hosts: number;
  readonly seed: number;
  /** Folder for CPU profiles. Null for none. */
  readonly profiles: string | null;
  /** By default, the servers can't run jobs themselves. */
  readonly canServersRunJobs?: boolean;
}

/** Returns false if the time is over first. */
export async function within(limitMs: number, isSo: () => boolean | Promise<boolean>): Promise<boolean> {
  const untilMs = performance.now() + limitMs;
  while (!(await isSo())) {
    if (performance.now() > untilMs) return false;
    await pause(POLL_MS);
  }
  return true;
}

/** Real servers, and outbound agents with the tag `fleet`. The agents are always those of this build. */
export class Fleet {
  readonly cluster: Cluster;
  readonly agents: Agents;
  /** The server that gets the requests. */
  leader: NodeProcess;
  readonly #periods: { readonly name: string; readonly fromMs: number; readonly untilMs: number }[] = [];

  private constructor(cluster: Cluster, agents: Agents, leader: NodeProcess) {
    this.cluster = cluster;
    this.agents = agents;
    this.leader = leader;
  }

  /** Starts a new fleet for `work`, and ends it afterwards. */
  static async with<Result>(outer: Scope, shape: FleetShape, work: (fleet: Fleet) => Promise<Result>): Promise<Result> {
    const scope = new Scope(outer.parentDirectory);
    outer.defer(() => scope.close());
    try {
      const rawProfiles = scope.makeDirectory();
      const fromMs = Date.now();
      const fleet = await Fleet.#start(scope, shape, rawProfiles);
      fleet.#periods.push({ name: 'registration', fromMs, untilMs: Date.now() });
      const result = await work(fleet);
      if (shape.profiles !== null) await fleet.#saveProfiles(rawProfiles, shape.profiles, shape);
      return result;
    } finally {
      await scope.close();
    }
  }

  static async #start(scope: Scope, shape: FleetShape, rawProfiles: string): Promise<Fleet> {
    const { system, servers, hosts: count, seed, profiles } = shape;
    const program = profiles === null ? system.program : profiled(system.program, rawProfiles);
    const key = `--encrypt=${randomBytes(32).toString('base64')}`;
    // The agents use the address of each server's API. This URL only appears in the printed command.
    const flags = [key, '--inbound-url=http://127.0.0.1', ...(shape.canServersRunJobs ? [] : ['--executor-mode=none'])];
    const cluster = await Cluster.start(scope, servers, program, flags);
    const leader = await cluster.leader();
    const hosts = { prefix: 'host-', count, tags: { fleet: 'yes' } };
    const { token } = await call<{ token: string }>(leader, '/v1/registration-tokens', hosts);
    const agents = new Agents(scope, {
      agents: Array.from({ length: count }, (_, at) => ({ name: `host-${String(at).padStart(4, '0')}`, token })),
      urls: cluster.servers.map(({ url }) => `${url}/`),
      seed,
    });
    const areAttached = (): boolean => new Set(agents.attachments.map(({ agent }) => agent)).size === count;
    if (!(await within(CONNECT_MS, areAttached)))
      throw new Error(`only ${agents.connections.size} agents have connected`);
    return new Fleet(cluster, agents, leader);
  }

  get hosts(): number {
    return this.agents.names.length;
  }

  /** From the start of the first agent until the leader had attached all of them. */
  get registrationMs(): number {
    const { attachments, beganAtMs } = this.agents;
    const firstTimes = new Map(attachments.toReversed().map(({ agent, atMs }) => [agent, atMs]));
    return Math.max(...firstTimes.values()) - beganAtMs;
  }

  /** Saves a job for all hosts. By default, it only runs on request. */
  async save(name: string, work: Work, fields: object = { schedule: '@manually' }): Promise<void> {
    const command = { executor: 'shell', executor_config: { command: JSON.stringify(work) } };
    await call(this.leader, '/v1/jobs', { name, tags: { fleet: 'yes' }, ...command, ...fields });
  }

  /** An overloaded server may respond without an outcome, so the request is repeated. */
  async start(job: string): Promise<void> {
    const headers = { 'idempotency-key': randomUUID() };
    const isStarted = async (): Promise<boolean> => {
      const { statusCode, body } = await request(`${this.leader.url}/v1/jobs/${job}/run`, { method: 'POST', headers });
      const text = await body.text();
      if (statusCode >= 300 && !busyStatuses.includes(statusCode)) throw new Error(`${job}: ${statusCode} ${text}`);
      return statusCode < 300;
    };
    if (!(await within(CONNECT_MS, isStarted))) throw new Error(`${job} was not started`);
  }

  /** The number of attempts of a job for which the server has a result. */
  async recorded(job: string): Promise<number> {
    const counts = await call<{ success_count: number; error_count: number }>(this.leader, `/v1/jobs/${job}`);
    return counts.success_count + counts.error_count;
  }

  async appliedIndex(): Promise<number> {
    const { body } = await request(`${this.leader.url}/metrics`);
    const [, index] = /^carillon_state_applied_index (\d+)$/m.exec(await body.text()) ?? [];
    return Number(index);
  }

  async hasOpenAttempts(): Promise<boolean> {
    const list = (state: string) => call<unknown[]>(this.leader, `/v1/executions?state=${state}&_end=1`);
    return (await list('waiting')).length + (await list('running')).length > 0;
  }

  async replaceLeader(): Promise<void> {
    await this.leader.kill();
    this.leader = await this.cluster.leader(this.leader);
  }

  /** With `--profile`, the time of `work` gets its own profiles. */
  async profile<Result>(name: string, work: () => Promise<Result>): Promise<Result> {
    const fromMs = Date.now();
    const result = await work();
    this.#periods.push({ name, fromMs, untilMs: Date.now() });
    return result;
  }

  async #saveProfiles(from: string, to: string, { system, hosts }: FleetShape): Promise<void> {
    await this.leader.stop();
    for (const { name, fromMs, untilMs } of this.#periods)
      saveProfiles(from, join(to, name, `${system.key}-${hosts}`), fromMs, untilMs);
  }
}
