import { setImmediate } from 'node:timers/promises';
import { hashOf } from '../../actors/api/access/authentication.ts';
import { assert } from '../../src/common/assert.ts';
import { wallMs } from '../../src/common/units.ts';
import { SendRefused } from '../../src/notifications/outbox.ts';
import type { Senders } from '../../src/notifications/senders.ts';
import { webhookRecipes } from '../../src/notifications/webhook-recipes.ts';
import { textOf } from '../support/api/api-harness.ts';
import { type Job, LAST_ACTION_S, markOf, receivers, type Scenario, type Team, teams } from './alerts-scenario.ts';
import type { SimulatedWorld } from './host/thread.ts';
import { Fleet } from './support/fleet.ts';
import { Receivers } from './support/receivers.ts';
import type { HttpEnd } from './support/simulated-http.ts';

/** A message that was sent to a receiver, whether or not it has accepted it. */
export interface Attempt {
  readonly atMs: number;
  readonly address: string;
  readonly text: string;
  readonly isAccepted: boolean;
}

/** What a user has seen. `channelProblems`: the titles that an admin sees. `ofTeams`: all that the API shows each team. */
export interface View {
  readonly atMs: number;
  readonly channelProblems: readonly string[];
  readonly ofTeams: ReadonlyMap<Team, string>;
}

export interface History {
  readonly scenario: Scenario;
  readonly attempts: readonly Attempt[];
  readonly views: readonly View[];
  /** The runs that have ended, in their order. */
  readonly runs: readonly { readonly job: string; readonly atMs: number; readonly fails: boolean }[];
  readonly defaultsSetMs: number;
  /** From this time on, nothing is left to say. */
  readonly calmMs: number;
}

/** A rejected message is retried after ten minutes. A picky receiver can need that for a message, and then for news about it. */
const SETTLE_MS = 45 * 60_000;
const CALM_MS = 22 * 60_000;
const VIEW_INTERVAL_MS = 15_000;
/** The promises of the notifiers are settled this often. */
const TURN_MS = 250;
const WAY_MS = 40;

const tokenOf = (team: Team): string => `carillon_${team}`;

class BreakingReceivers extends Receivers {
  readonly attempts: Attempt[] = [];
  readonly #scenario: Scenario;
  readonly #nowMs: () => number;

  constructor(scenario: Scenario, nowMs: () => number) {
    super(nowMs);
    this.#scenario = scenario;
    this.#nowMs = nowMs;
  }

  override sendersFor(world: SimulatedWorld): Senders {
    const send = (address: string, text: string): Promise<void> =>
      new Promise((resolve, reject) => {
        world.after(WAY_MS, () => {
          const error = this.#errorFor(address, text);
          this.attempts.push({ atMs: this.#nowMs(), address, text, isAccepted: error === null });
          world.after(WAY_MS, () => (error === null ? resolve() : reject(error)));
        });
      });
    return {
      ...super.sendersFor(world),
      http: ({ url, body }) => send(url, body),
      mail: (_, { to, subject, text }) => send(to, `${subject}\n${text}`),
      slack: ({ webhookUrl }, { text }) => send(webhookUrl, text),
    };
  }

  #errorFor(address: string, text: string): Error | null {
    const atS = this.#nowMs() / 1_000;
    const { defect } =
      this.#scenario.breakages.find(
        (one) => one.receiver.address === address && one.fromS <= atS && atS < one.untilS,
      ) ?? {};
    const isNew = !this.attempts.some((one) => one.address === address && one.text === text);
    const wasLastAccepted = this.attempts.findLast((one) => one.address === address)?.isAccepted ?? true;
    if (defect === undefined || (defect === 'is picky' && !(isNew && wasLastAccepted))) return null;
    if (address.includes('@')) return new SendRefused(`all recipients were rejected: 550 ${text}`);
    if (defect === 'is down') return new Error('connection refused');
    return new SendRefused(`the server responded with 404: ${address} is unknown: ${text}`, 404);
  }
}

/** Plays a scenario in a simulated cluster. Like a user, it only sees the API and what the receivers get. */
class World {
  readonly #scenario: Scenario;
  readonly #fleet: Fleet;
  readonly #receivers: BreakingReceivers;
  readonly #agenda: { readonly atMs: number; readonly act: () => void }[] = [];
  readonly #views: View[] = [];
  readonly #runs: History['runs'][number][] = [];
  /** Whether the next run of each job fails. */
  readonly #fails = new Map<string, boolean>();
  #defaultsSetMs = Number.POSITIVE_INFINITY;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#receivers = new BreakingReceivers(scenario, () => this.#nowMs);
    this.#fleet = new Fleet(scenario.seed, { servers: scenario.servers, agents: 1, receivers: this.#receivers });
    for (const agent of this.#fleet.agents) agent.machine.behave = ({ config }) => this.#begin(config.command ?? '');
  }

  get #nowMs(): number {
    return this.#fleet.simulation.nowMs;
  }

  async play(): Promise<History> {
    const { jobs, defaults, defaultsAtS, killLeaderAtS } = this.#scenario;
    this.#fleet.simulation.runFor(5_000);
    this.#setUp();
    this.#persist(defaultsAtS * 1_000, () => {
      const isSet =
        this.#send('PUT', '/v1/settings', { default_recipients: defaults.map(({ to }) => to) }) !== undefined;
      if (isSet) this.#defaultsSetMs = this.#nowMs;
      return isSet;
    });
    for (const { name, runs } of jobs)
      for (const { atS, fails } of runs) this.#at(atS * 1_000, () => this.#run(name, fails));
    if (killLeaderAtS !== null) this.#at(killLeaderAtS * 1_000 + 700, () => this.#killLeader());
    for (let atMs = VIEW_INTERVAL_MS; atMs < (LAST_ACTION_S + 90) * 1_000; atMs += VIEW_INTERVAL_MS)
      this.#at(atMs, () => this.#look());
    const calmMs = LAST_ACTION_S * 1_000 + SETTLE_MS;
    await this.#runUntil(calmMs + CALM_MS);
    this.#look();
    for (const { node } of this.#fleet.all)
      for (const event of node.events) if (event.type === 'actorFailed') throw new Error(event.error);
    const { attempts } = this.#receivers;
    const [scenario, defaultsSetMs] = [this.#scenario, this.#defaultsSetMs];
    return { scenario, attempts, views: this.#views, runs: this.#runs, defaultsSetMs, calmMs };
  }

  #setUp(): void {
    const body = webhookRecipes.find(({ service }) => service === 'Slack')?.body;
    for (const { to, address } of receivers.filter((one) => one.to === one.label && one.to.startsWith('webhook:')))
      this.#require('PUT', `/v1/webhooks/${to.slice('webhook:'.length)}`, { url: address, body });
    for (const job of this.#scenario.jobs) this.#create(job);
    // A simulated server can't generate the secret of a token.
    for (const team of teams) {
      const access = { name: team, role: 'operator', jobs: `${team}-`, hash: hashOf(tokenOf(team)) } as const;
      const token = { ...access, expiresAtMs: null, createdAtMs: wallMs(0) };
      this.#fleet.leader()?.submit(0, { type: 'changeAccess', change: { type: 'setToken', token } });
    }
  }

  #create({ name, team, recipients }: Job): void {
    const to = recipients === 'default' ? [] : recipients === 'none' ? ['none'] : recipients.map((one) => one.to);
    this.#require('POST', '/v1/jobs', {
      name,
      owner: team,
      schedule: '@manually',
      tags: { kind: 'agent' },
      executor: 'shell',
      executor_config: { command: name },
      ...(to.length > 0 && { notify: { on: ['failure', 'recovery'], to } }),
    });
  }

  /** The errors of both teams only differ in the login, so they are one problem. */
  #begin(job: string) {
    const team = teams.find((one) => job.startsWith(one)) ?? 'shop';
    const fails = this.#fails.get(job) === true;
    const output = `could not connect to db-4:5432 as ${markOf(team)}/EXAMPLE: connection refused\n`;
    return {
      config: { run_ms: '200', exit_code: fails ? '1' : '0', output: fails ? output : 'fine\n' },
      ended: (): void => void this.#runs.push({ job, atMs: this.#nowMs, fails }),
    };
  }

  #run(job: string, fails: boolean): void {
    this.#fails.set(job, fails);
    this.#send('POST', `/v1/jobs/${job}/runs?wait=0`);
  }

  #killLeader(): void {
    const leader = this.#fleet.leader();
    leader?.crashMachine();
    this.#at(this.#nowMs + 5_000, () => leader?.node.start());
  }

  #look(): void {
    const [open, resolved] = [this.#send('GET', '/v1/problems'), this.#send('GET', '/v1/resolved-problems')];
    if (open === undefined || resolved === undefined) return;
    type Listed = { readonly id: string; readonly kind: string; readonly title: string };
    const { causes, nodes }: { causes: readonly Listed[]; nodes: readonly Listed[] } = JSON.parse(open);
    const pages = [...causes, ...nodes, ...JSON.parse(resolved)].map(({ id }: Listed) => `/v1/problems/${id}`);
    const lists = ['problems', 'resolved-problems', 'channels', 'webhooks', 'settings'].map((name) => `/v1/${name}`);
    const ofJobs = this.#scenario.jobs.map(({ name }) => `/v1/jobs/${name}/recipients`);
    const readAll = (team: Team): string =>
      [...lists, ...pages, ...ofJobs].map((one) => this.#readAs(team, one)).join('\n');
    const channelProblems = nodes.flatMap(({ kind, title }) => (kind === 'channel' ? title : []));
    const atMs = this.#nowMs;
    this.#views.push({ atMs, channelProblems, ofTeams: new Map(teams.map((team) => [team, readAll(team)])) });
  }

  #readAs(team: Team, target: string): string {
    const ends: HttpEnd[] = [];
    const leader = this.#fleet.leader();
    leader?.http.getAs(tokenOf(team), target, (end) => ends.push(end));
    if (leader !== null) this.#fleet.simulation.runUntil(() => ends.length > 0);
    return ends[0]?.type === 'answered' ? textOf(ends[0].answer) : '';
  }

  #at(atMs: number, act: () => void): void {
    this.#agenda.push({ atMs, act });
    this.#agenda.sort((a, b) => a.atMs - b.atMs);
  }

  /** Repeats a request until a leader has accepted it. */
  #persist(atMs: number, attempt: () => boolean): void {
    this.#at(atMs, () => attempt() || this.#persist(this.#nowMs + 1_000, attempt));
  }

  async #runUntil(endMs: number): Promise<void> {
    while (this.#nowMs < endMs) {
      const [next] = this.#agenda;
      const atMs = Math.min(next?.atMs ?? endMs, this.#nowMs + TURN_MS, endMs);
      this.#fleet.simulation.runFor(Math.max(0, atMs - this.#nowMs));
      if (atMs === next?.atMs) this.#agenda.shift()?.act();
      await setImmediate();
    }
  }

  /** Returns the body of a successful response. Undefined if the request was refused, or if there is no leader. */
  #send(method: string, target: string, body?: object): string | undefined {
    const leader = this.#fleet.leader();
    if (leader === null) return undefined;
    const end = this.#fleet.request(leader, method, target, body === undefined ? '' : JSON.stringify(body), 60_000);
    if (end.type !== 'answered') return undefined;
    const text = textOf(end.answer);
    assert(end.answer.status < 300 || end.answer.status > 500, `${method} ${target} has failed: ${text}`);
    return end.answer.status < 300 ? text : undefined;
  }

  #require(method: string, target: string, body: object): string {
    const text = this.#send(method, target, body);
    assert(text !== undefined, `${method} ${target} must succeed`);
    return text;
  }
}

export const play = (scenario: Scenario): Promise<History> => new World(scenario).play();
