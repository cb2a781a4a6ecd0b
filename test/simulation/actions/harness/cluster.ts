import { setImmediate } from 'node:timers/promises';
import { assert } from '../../../../src/common/assert.ts';
import type { AttemptRequest } from '../../../../src/state/jobs/executors.ts';
import { shortLivedTag } from '../../../../src/state/nodes/targets.ts';
import type { CliResult } from '../../../support/cli/cli.ts';
import type { SimulationTable } from '../../host/table.ts';
import { Fleet } from '../../support/fleet.ts';
import type { OneNode } from '../../support/one-node.ts';
import { Receivers, type Sent } from '../../support/receivers.ts';
import type { RosterConfig } from '../../support/roster.ts';
import type { HttpEnd } from '../../support/simulated-http.ts';
import { SimulatedCommand } from './command-line.ts';
import { DAY_MS, MIDNIGHT_MS, type Outcome, type Start, startOf, timeText } from './starts.ts';

interface ClusterOptions {
  readonly seed?: number;
  /** Time since `MIDNIGHT_MS` at which the hosts are switched on. */
  readonly startMs?: number;
  /** The agents are a1 to aN, and have the tags `kind: agent` and `node: NAME`. The server is s1. */
  readonly agents: number;
  /** The outbound agents are o1 to oN, unless they have another prefix. */
  readonly outbound?: number;
  readonly outboundPrefix?: string;
  /** See `SimulationOptions`. */
  readonly predictableActors?: readonly string[];
  readonly dropsWork?: boolean;
  /** Whether the agents have `--short-lived`. */
  readonly areShortLived?: boolean;
  /** The time zone of the server. By default, it is UTC. */
  readonly localZone?: string;
}

export interface Printed extends CliResult {
  /** Standard output, followed by standard error. */
  readonly text: string;
}

/** A command or request that has succeeded, or a host that was switched off or on. */
export interface Act {
  readonly atMs: number;
  /** Such as `stop work --all`, `POST /hooks/…`, `switch off a1` or `switch on a1`. */
  readonly line: string;
  readonly output?: string;
}

export interface Response {
  readonly status: number;
  readonly text: string;
}

/** An item of `GET /v1/not-repeated-runs`. */
export interface NotDone {
  readonly job: string;
  readonly state: string;
  readonly scheduled_at: string;
  readonly cycle_at?: string;
  readonly is_earlier?: boolean;
  readonly params?: Readonly<Record<string, string>>;
  readonly nodes?: readonly string[];
}

/** A new cluster is ready after this time. */
export const BOOT_MS = 5_000;
/** With this interval, a silent node counts as failed after about ten seconds. */
const GREET_MS = 2_000;
/** The promises of the notifier are settled this often. */
const TURN_MS = 500;
/** After this time, a new leader trusts its list of members. */
export const MEMBERS_SETTLE_MS = 35_000;
const MAX_WAIT_MS = 600_000;

/** Many tests have jobs without tags in Dkron's spelling, which are meant for one node. A person gets the alerts. */
const settings = { untagged_jobs: 'one', default_recipients: ['mail:ops@example.com'] };

/** Gives the server the default of `--serf-reconnect-timeout`. */
function adapt(table: SimulationTable): SimulationTable {
  const children = table.children.map((row) =>
    row.id === 'relay' ? { ...row, config: Object.assign({}, row.config, { forgetFailedMs: DAY_MS }) } : row,
  );
  return { ...table, children };
}

const timedOutAfter = (limitMs: number) =>
  ({ success: false, error: 'signal: killed', way: { code: 'time_limit', value: String(limitMs) } }) as const;

function withShortLivedAgent(table: SimulationTable): SimulationTable {
  const children = table.children.map((row) => {
    if (row.id !== 'membership') return row;
    const config = row.config as RosterConfig;
    const tags = { ...config.tags, [shortLivedTag]: 'true' };
    return config.tags.server === 'true' ? row : { ...row, config: { ...config, tags } };
  });
  return { ...table, children };
}

/** A simulated cluster as its users see it: the command line, the routes, what the jobs did, and the alerts. */
export class Cluster {
  /** All attempts so far, including those in clusters that were replaced. */
  readonly starts: Start[] = [];
  /** The commands so far, with their times and outputs. */
  readonly transcript: string[] = [];
  readonly acts: Act[] = [];
  /** Decides what each attempt does. */
  script: (start: Start) => Outcome = () => ({});
  readonly #options: ClusterOptions;
  readonly #receivers = new Receivers(
    () => this.nowMs,
    () => null,
  );
  #fleet: Fleet;

  private constructor(options: ClusterOptions) {
    this.#options = options;
    this.#fleet = this.#createFleet(options.startMs ?? 0);
  }

  static async start(options: ClusterOptions): Promise<Cluster> {
    const cluster = new Cluster(options);
    await cluster.#boot();
    return cluster;
  }

  /** Time since `MIDNIGHT_MS`. */
  get nowMs(): number {
    const { options, nowMs } = this.#fleet.simulation;
    return options.startWallMs - MIDNIGHT_MS + nowMs;
  }

  /** The emails and webhooks that were sent. */
  get messages(): readonly Sent[] {
    return this.#receivers.sent;
  }

  get server(): OneNode {
    return this.#fleet.node('s1');
  }

  get agents(): readonly string[] {
    return [...this.#fleet.agents, ...this.#fleet.outbound].map(({ node }) => node.name);
  }

  get hasOutboundAgents(): boolean {
    return this.#fleet.outbound.length > 0;
  }

  /** Lets idle time pass at no cost. The timers of this time fire at its end. */
  skipTo(atMs: number): void {
    assert(this.#options.agents === 0, 'only outbound agents stay members while time is skipped');
    const skippedMs = Math.max(0, Math.floor(atMs - this.nowMs));
    this.#fleet.simulation.skip(skippedMs);
    // An agent would drop its connection after such a long silence.
    for (const { node } of this.#fleet.outbound) node.holdMonoClock(skippedMs);
  }

  async runTo(atMs: number): Promise<void> {
    let isReached = false;
    this.#fleet.simulation.after(Math.max(0, atMs - this.nowMs), () => {
      isReached = true;
    });
    await this.runUntil(() => isReached, Number.POSITIVE_INFINITY);
  }

  async runFor(durationMs: number): Promise<void> {
    await this.runTo(this.nowMs + durationMs);
  }

  /** The condition is checked after each event of the simulation. */
  async runUntil(isMet: () => boolean, withinMs = MAX_WAIT_MS): Promise<void> {
    const limitMs = this.nowMs + withinMs;
    while (!isMet()) {
      assert(this.nowMs < limitMs, `a wait must end within ${withinMs} ms, after:\n${this.transcript.join('\n')}`);
      const turnEndMs = this.nowMs + TURN_MS;
      // While all hosts are off, nothing else ends the turn.
      if (this.#fleet.all.every(({ node }) => !node.running))
        this.#fleet.simulation.after(TURN_MS + 1, () => undefined);
      this.#fleet.simulation.runUntil(() => isMet() || this.nowMs >= turnEndMs);
      if (!isMet()) await setImmediate();
    }
    for (const { node } of this.#fleet.all)
      for (const event of node.events.splice(0))
        if (event.type === 'actorFailed') throw new Error(`an actor of ${node.name} has failed: ${event.error}`);
  }

  /** Runs `carillon`. A text is split at its spaces. */
  async cli(line: string | readonly string[], input: string | Uint8Array = ''): Promise<Printed> {
    const words = typeof line === 'string' ? line.split(' ') : line;
    const atMs = this.nowMs;
    this.transcript.push(`${timeText(atMs)} $ carillon ${words.join(' ')}`);
    const result = await new SimulatedCommand(this.server).run(words, input, (isMet) => this.runUntil(isMet));
    const text = words[0] === 'backup' ? result.error : result.out + result.error;
    this.transcript.push(text.trimEnd());
    if (result.exitCode === 0) this.acts.push({ atMs, line: words.join(' '), output: text });
    return { ...result, text };
  }

  /** Like `cli`, but throws unless the exit code is 0. */
  async must(line: string | readonly string[], input: string | Uint8Array = ''): Promise<Printed> {
    const printed = await this.cli(line, input);
    assert(printed.exitCode === 0, `carillon ${line} must succeed, but printed: ${printed.text}`);
    return printed;
  }

  /** Applies a job file with this content. */
  apply(file: object, ...options: readonly string[]): Promise<Printed> {
    return this.must(['apply', '-', '--yes', ...options], JSON.stringify(file));
  }

  /** `headers` are only for pings and webhooks, and have names in lower case. */
  async request(
    method: string,
    target: string,
    json?: object,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<Response> {
    const atMs = this.nowMs;
    const ends: HttpEnd[] = [];
    const body = Buffer.from(json === undefined ? '' : JSON.stringify(json));
    this.server.http.send({ method, target, body, allHeaders: new Map(Object.entries(headers)) }, (end) =>
      ends.push(end),
    );
    await this.runUntil(() => ends.length > 0);
    const [end] = ends;
    assert(end?.type === 'answered', `${method} ${target} must get a response`);
    if (method !== 'GET' && end.answer.status < 300) this.acts.push({ atMs, line: `${method} ${target} ${body}` });
    return { status: end.answer.status, text: Buffer.from(end.answer.body).toString() };
  }

  /** Returns the body of the response. Throws if the request is refused. */
  async ask<Body>(method: string, target: string, json?: object): Promise<Body> {
    const { status, text } = await this.request(method, target, json);
    assert(status < 300, `${method} ${target} must succeed, but got ${status} ${text}`);
    return JSON.parse(text || '{}') as Body;
  }

  async notDone(): Promise<readonly NotDone[]> {
    const { runs } = await this.ask<{ runs: readonly NotDone[] }>('GET', '/v1/not-repeated-runs?limit=10000');
    return runs;
  }

  /** Switches a host off, together with its running attempts. */
  crashHost(name: string): void {
    this.acts.push({ atMs: this.nowMs, line: `switch off ${name}` });
    this.#fleet.node(name).crashMachine();
  }

  /** The host keeps running, but can neither reach the others nor be reached. */
  cutOffHost(name: string): void {
    const { network } = this.#fleet.simulation;
    const host = this.#fleet.node(name).node.name;
    for (const { node } of this.#fleet.all.filter((other) => other.node.name !== host)) {
      network.cut(node.name, host);
      network.cut(host, node.name);
    }
  }

  freezeHost(name: string, durationMs: number): void {
    this.#fleet.node(name).node.freeze(durationMs);
  }

  /** Registers the outbound agents, with the tag `kind: agent`. */
  admitOutbound(): void {
    this.#fleet.admitOutbound({ kind: 'agent' });
  }

  /** Begins an orderly shutdown of a node. */
  stopHost(name: string): void {
    this.acts.push({ atMs: this.nowMs, line: `switch off ${name}` });
    this.#fleet.node(name).stop();
  }

  startHost(name: string): void {
    this.acts.push({ atMs: this.nowMs, line: `switch on ${name}` });
    this.#fleet.node(name).node.start();
  }

  async backup(): Promise<Uint8Array> {
    const { bytes } = await this.must('backup -o -');
    return bytes;
  }

  /**
   * Destroys all hosts. After `downMs`, new ones with the same names form a new cluster, which gets the backup `BOOT_MS`
   * later. Outbound agents keep their keys, and those that were off stay off. Returns what `carillon restore` has printed.
   */
  async restoreIntoNewCluster(backup: Uint8Array, downMs = 0): Promise<Printed> {
    const former = this.#fleet.outbound.map(({ node, host }) => ({ name: node.name, wasOn: node.running, host }));
    for (const host of this.#fleet.all) if (host.node.running) host.crashMachine();
    this.#fleet = this.#createFleet(Math.ceil(this.nowMs + downMs));
    for (const agent of this.#fleet.outbound) agent.crashMachine();
    await this.#boot();
    const printed = await this.must('restore -', backup);
    for (const { name, wasOn, host } of former) {
      const agent = this.#fleet.node(name);
      assert(agent.host !== null && host !== null, 'an outbound agent must have a registration');
      agent.host.registration = host.registration;
      if (wasOn) agent.node.start();
    }
    return printed;
  }

  #createFleet(atMs: number): Fleet {
    const {
      seed = 1,
      agents,
      outbound = 0,
      outboundPrefix = 'o',
      predictableActors = [],
      dropsWork = false,
    } = this.#options;
    const simulation = { startWallMs: MIDNIGHT_MS + atMs, isTraced: false, predictableActors, dropsWork };
    // The ID of a cluster depends on its seed.
    const fleet = new Fleet(seed + atMs, {
      servers: 1,
      agents,
      outbound,
      outboundPrefix,
      receivers: this.#receivers,
      greetMs: GREET_MS,
      hasRelay: true,
      adapt: this.#options.areShortLived === true ? (table) => withShortLivedAgent(adapt(table)) : adapt,
      localZones: [this.#options.localZone ?? 'UTC'],
      simulation,
    });
    for (const { node, machine } of fleet.all) machine.behave = (request) => this.#begin(node.name, request);
    return fleet;
  }

  async #boot(): Promise<void> {
    const readyMs = this.nowMs + BOOT_MS;
    await this.runFor(BOOT_MS / 2);
    for (const [name, value] of Object.entries(settings)) await this.ask('PUT', '/v1/settings', { [name]: value });
    await this.runTo(readyMs);
  }

  #begin(node: string, request: AttemptRequest) {
    const start = startOf(request, node, this.nowMs);
    const { runMs = 300, fails = false, output = '', values, timesOut } = this.script(start);
    this.starts.push(start);
    const ends = { exit: fails ? 'failure' : 'success', signal: 'stopped', crash: 'vanished' } as const;
    return {
      config: { run_ms: String(runMs), exit_code: fails ? '1' : '0', output },
      result: { ...(values && { values }), ...(timesOut && timedOutAfter(runMs)) },
      ended: (how: keyof typeof ends): void => {
        start.end = ends[how];
        start.endMs = this.nowMs;
      },
    };
  }
}
