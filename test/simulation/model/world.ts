import { setImmediate } from 'node:timers/promises';
import type { AttemptRequest } from '../../../src/state/jobs/executors.ts';
import { watchCommitted } from '../support/committed-log.ts';
import { complaining } from '../support/etcd-storm.ts';
import { Fleet } from '../support/fleet.ts';
import type { OneNode } from '../support/one-node.ts';
import { type Received, Receivers } from '../support/receivers.ts';
import type { Entries } from '../support/replica.ts';
import { checkBackup } from './backup-rule.ts';
import { chooseActions } from './choices.ts';
import { Client } from './client.ts';
import { errorFor } from './defects.ts';
import { Dice } from './dice.ts';
import { Elsewhere, pingedProcessIn } from './elsewhere.ts';
import type { Deed, History, Note, Process, View } from './history.ts';
import { instancesOf } from './instances.ts';
import { isNotice } from './messages.ts';
import { outputOf } from './outputs.ts';
import { addressOf, channelsOf, hasObserver } from './recipients.ts';
import { type Action, agents, CREATED_S, type Job, MIDNIGHT_MS, msOf, type Phase, type Scenario } from './scenario.ts';
import { choosePeriodicActions } from './sum-generator.ts';
import { Teams } from './teams.ts';
import { dueTimesOf } from './timeline.ts';
import { type Effect, User } from './user.ts';

const VIEW_INTERVAL_MS = 7_000;
/** After the last fault, leases expire, slow commands end, and retries begin within this time. */
const SETTLE_MS = 35_000;
const REPAIR_MS = 40_000;
/** The longest pause between two messages to a person is ten minutes. */
const LAST_MESSAGES_MS = 620_000;
/** A rejected message is retried after ten minutes. A picky receiver can need that for an alert, and then for news about it. */
const LAST_RETRIES_MS = 45 * 60_000;
/** Longer than two of any pauses between messages. */
const CALM_MS = 22 * 60_000;
/** The promises of the notifiers are settled this often. */
const TURN_MS = 100;
const LONGEST_SCENARIO_MS = 900_000;
/** The start ping of a heartbeat is sent this long after its due time. Users act 3 ms later. */
const PING_DELAY_MS = 547;

const runMsOf = (job: string, does: string | undefined): number =>
  does === 'slow' ? 27_300 : job === 'b' ? 2_300 : 300;

const endOf = (action: Action): number => action.atS + ('forS' in action ? action.forS : 0);

/** Plays a scenario in a simulated cluster. Like a user, it only sees the API and what the commands do. */
class World {
  readonly #scenario: Scenario;
  readonly #fleet: Fleet;
  readonly #receivers = new Receivers(
    () => this.#nowMs,
    (message, earlier) => errorFor(this.#scenario, message, earlier),
  );
  readonly #client: Client;
  readonly #user: User;
  readonly #teams: Teams;
  readonly #elsewhere: Elsewhere;
  readonly #dice: Dice;
  readonly #processes: Process[] = [];
  readonly #actions: Action[] = [];
  readonly #deeds: (Deed & Pick<Effect, 'rerun'>)[] = [];
  readonly #refused: Action[] = [];
  readonly #views: View[] = [];
  readonly #notes = new Map<string, readonly Note[]>();
  /** What happens next, in any order. */
  readonly #agenda: { readonly atMs: number; readonly act: () => void }[] = [];
  #nextViewMs = 14_700;

  constructor(scenario: Scenario, asSent: (job: Job) => Job) {
    this.#scenario = scenario;
    this.#dice = new Dice(scenario.seed);
    this.#fleet = new Fleet(scenario.seed, {
      servers: scenario.servers,
      agents: agents.length,
      receivers: this.#receivers,
      simulation: { startWallMs: this.#startWallMs },
      onEnded: (request, { type }) => type === 'applied' && this.#elsewhere.resultApplied(request),
    });
    this.#client = new Client(this.#fleet);
    this.#user = new User(scenario, this.#client, this.#processes, asSent);
    this.#teams = new Teams(this.#fleet, this.#client);
    this.#elsewhere = new Elsewhere({
      fleet: this.#fleet,
      scenario,
      later: (atMs, act) => this.#agenda.push({ atMs, act }),
      nameOf: (job) => this.#client.nameOf(job),
      answered: (job, status) => this.#user.checkUrl(job, status),
    });
    for (const node of this.#fleet.all) node.machine.behave = (request) => this.#begin(node, request);
  }

  /** Returns a list to which the entries of the log are added while the scenario is played. */
  watchLog(): Entries {
    return watchCommitted(this.#fleet.servers);
  }

  get #startWallMs(): number {
    return MIDNIGHT_MS - (this.#scenario.midnightS ?? 0) * 1_000;
  }

  get #nowMs(): number {
    return this.#fleet.simulation.nowMs;
  }

  async play(): Promise<History> {
    const { choicesS = [], ...scenario } = this.#scenario;
    this.#fleet.simulation.runFor(CREATED_S * 1_000 + 100);
    if (scenario.jobs.some(({ pool }) => pool !== undefined))
      this.#client.require('PUT', '/v1/pools/shared', { size: 1 });
    if (scenario.teams !== undefined) this.#user.setUpAlerts();
    if (scenario.midnightS !== undefined) this.#user.setUpCalendars();
    for (const job of scenario.jobs) this.#create(job);
    for (const action of scenario.actions) this.#schedule(action);
    for (const atS of choicesS) this.#agenda.push({ atMs: atS * 1_000, act: () => this.#choose(atS) });
    await this.#runUntil(Math.max(0, ...choicesS) * 1_000 + 1);

    const lastS = Math.max(30, ...this.#actions.map(endOf), ...scenario.phases.map(({ toS }) => toS));
    const repairMs = Math.ceil(lastS) * 1_000 + SETTLE_MS + 550;
    // At an odd second, a rerun selects everything that is listed.
    const repair = { atS: Math.floor(repairMs / 2_000) * 2 + 1, type: 'rerun' } as const;
    this.#agenda.push({ atMs: repairMs, act: () => this.#act(repair) });
    await this.#runUntil(repairMs + REPAIR_MS);

    const endMs = this.#nowMs;
    const deeds = this.#deeds.map(({ rerun, ...deed }) =>
      rerun === undefined ? deed : { ...deed, steps: this.#client.stepsOf(rerun) },
    );
    for (const job of scenario.jobs.flatMap(instancesOf)) this.#readNotes(job, endMs);
    const processes = structuredClone(this.#processes);
    const state = this.#fleet.leader()?.read();
    const afterRestore = state == null ? [] : checkBackup(state, this.#startWallMs + Math.ceil(this.#nowMs));
    await this.#awaitLastMessages();
    const received = this.#reliablyReceived();
    const calmMs = await this.#awaitCalm();
    return {
      scenario: { ...scenario, actions: this.#actions.toSorted((a, b) => a.atS - b.atS) },
      processes,
      deeds,
      refused: this.#refused.filter((action) => action !== repair),
      views: this.#views,
      notes: [...this.#user.formerNotes, ...[...this.#notes.values()].flat()],
      teamViews: this.#teams.views,
      sent: this.#receivers.sent,
      received,
      repairMs,
      endMs,
      calmMs,
      incidents: [...this.#user.incidents, ...afterRestore],
    };
  }

  async #awaitLastMessages(): Promise<void> {
    this.#nextViewMs = Number.POSITIVE_INFINITY;
    if (this.#scenario.waits === true) await this.#runUntil(this.#nowMs + LAST_MESSAGES_MS);
    else this.#fleet.leader()?.stop();
    await this.#runUntil(this.#nowMs + 8_000);
  }

  #reliablyReceived(): readonly Received[] {
    const addresses = this.#scenario.jobs.flatMap((job) => [
      ...channelsOf(job).map((channel) => addressOf(job, channel)),
      ...(hasObserver(job) ? [addressOf(job, 'observer')] : []),
    ]);
    const alerts = this.#receivers.sent.filter((one) => one.isAccepted && !isNotice(one));
    return alerts.filter(({ to }) => addresses.includes(to.split('?')[0] ?? ''));
  }

  /** Ends all work, so that only a loop can cause further messages. */
  async #awaitCalm(): Promise<History['calmMs']> {
    const { waits = false, breakages = [] } = this.#scenario;
    if (!waits || breakages.length === 0) return null;
    this.#user.disableAll();
    await this.#runUntil(this.#nowMs + SETTLE_MS);
    // Idle agents would take most of the time of the simulation.
    for (const agent of this.#fleet.agents) agent.stop();
    const calmMs = this.#nowMs + LAST_RETRIES_MS;
    await this.#runUntil(calmMs + CALM_MS);
    return calmMs;
  }

  async #runUntil(endMs: number): Promise<void> {
    while (this.#nowMs < endMs) {
      const [next] = this.#agenda.sort((a, b) => a.atMs - b.atMs);
      const atMs = Math.min(next?.atMs ?? endMs, this.#nextViewMs, this.#nowMs + TURN_MS, endMs);
      this.#fleet.simulation.runFor(Math.max(0, atMs - this.#nowMs));
      if (atMs === next?.atMs) this.#agenda.shift()?.act();
      else if (atMs === this.#nextViewMs) this.#look();
      await setImmediate();
    }
    for (const { node } of this.#fleet.all)
      for (const event of node.events)
        if (event.type === 'actorFailed') throw new Error(`${complaining}: ${event.error}`);
  }

  #create(job: Job): void {
    this.#user.create(job);
    if (this.#scenario.teams !== undefined) this.#teams.add(job.name);
    if (job.heartbeat === undefined) return;
    for (const dueMs of dueTimesOf(job.schedule, CREATED_S * 1_000, LONGEST_SCENARIO_MS))
      this.#agenda.push({ atMs: dueMs + PING_DELAY_MS, act: () => this.#beginPinged(job.name, dueMs) });
  }

  #phaseOf(job: string, node: string): Phase['does'] | undefined {
    const atS = this.#nowMs / 1_000;
    return this.#scenario.phases.find(
      (one) => one.job === job && (one.node ?? node) === node && one.fromS <= atS && atS < one.toS,
    )?.does;
  }

  #beginPinged(job: string, dueMs: number): void {
    const does = this.#phaseOf(job, '');
    if (does === 'silent') return;
    const command = { job, dueMs, runMs: runMsOf(job, does), fails: does === 'fail' };
    this.#elsewhere.runPinged(command, (process) => this.#processes.push(process));
  }

  /** Decides what a command does, and records it. */
  #begin({ node: { name: node } }: OneNode, request: AttemptRequest) {
    const { executionId: id, attempt, config, params, parents = [] } = request;
    const { id: run = '', cause = 'manual' } = request.run ?? {};
    const [job = '', trial] = (config.command ?? '').split(' ');
    const isInstance = this.#scenario.jobs.some(({ name, per_node }) => name === job && per_node === true);
    const process: Process = {
      ...{ id, run, node, attempt, cause },
      job: isInstance ? `${job}@${node}` : job,
      scheduledMs: request.scheduledAtMs - this.#startWallMs,
      order: params?.order ?? '',
      isTrial: trial !== undefined,
      inputs: parents.map(({ executions, output }) => pingedProcessIn(output) ?? executions.at(-1) ?? ''),
      settings: Object.keys(config),
      startMs: this.#nowMs,
      endMs: Number.POSITIVE_INFINITY,
      end: 'vanished',
    };
    this.#processes.push(process);
    const does = trial ?? this.#phaseOf(job, node);
    const ownMs = runMsOf(job, does);
    const limitMs = msOf(config.timeout ?? '1h');
    const ownEnd = ownMs > limitMs ? 'timeout' : does === 'fail' ? 'failure' : does === 'idle' ? 'idle' : 'success';
    const fails = ownEnd === 'timeout' || ownEnd === 'failure';
    if (config.result_within !== undefined) {
      this.#elsewhere.runAccepted(process, ownMs, fails);
      return { config: this.#elsewhere.callOf(job, msOf(config.result_within)), ended: () => undefined };
    }
    return {
      config: {
        run_ms: String(Math.min(ownMs, limitMs)),
        exit_code: fails ? '1' : ownEnd === 'idle' ? '9' : '0',
        output: outputOf(this.#scenario, process, fails),
      },
      ended: (how: 'exit' | 'signal' | 'crash'): void => {
        process.end = how === 'exit' ? ownEnd : how === 'signal' ? 'stopped' : 'vanished';
        process.endMs = this.#nowMs;
      },
    };
  }

  #schedule(action: Action): void {
    this.#actions.push(action);
    this.#agenda.push({ atMs: action.atS * 1_000, act: () => this.#act(action) });
  }

  /** Sends no request, so that playing the chosen actions again leads to the same events. */
  #choose(atS: number): void {
    const views = this.#views.at(-1)?.jobs ?? new Map();
    const situation = { atS, jobs: this.#scenario.jobs, views, deeds: this.#deeds, processes: this.#processes };
    const choose = this.#scenario.isPeriodic === true ? choosePeriodicActions : chooseActions;
    for (const action of choose(this.#dice, situation)) this.#schedule(action);
  }

  #act(action: Action): void {
    const atMs = this.#nowMs;
    const effect = this.#try(action);
    if (effect === undefined) {
      this.#refused.push(action);
      return;
    }
    const { end, ...answer } = effect;
    const deed = { ...action, ...answer, atMs, untilMs: this.#nowMs + ('forS' in action ? action.forS * 1_000 : 0) };
    this.#deeds.push(deed);
    // Without a leader, the user has to try again, so the action may last longer than it says.
    const tryToEnd = (): void => {
      const hasEnded = end?.() !== false;
      deed.untilMs = this.#nowMs + (hasEnded ? 0 : 1_000);
      if (!hasEnded) this.#agenda.push({ atMs: deed.untilMs, act: tryToEnd });
    };
    if (end !== undefined) this.#agenda.push({ atMs: deed.untilMs, act: tryToEnd });
  }

  #try(action: Action): Effect | undefined {
    switch (action.type) {
      case 'breakReceivers':
        this.#receivers.downUntilMs = Math.max(this.#receivers.downUntilMs, this.#nowMs + action.forS * 1_000);
        return {};
      case 'cutAgent':
        return this.#cut(action.node);
      case 'killAgent':
        return this.#kill([this.#fleet.node(action.node)]);
      case 'killAgents':
        return this.#kill(this.#fleet.agents);
      case 'killLeader':
        return this.#kill([this.#fleet.leader() ?? []].flat());
      case 'killServers':
        return this.#kill(this.#fleet.servers);
      default:
        return this.#user.try(action);
    }
  }

  #cut(agent: string): Effect {
    const { network } = this.#fleet.simulation;
    const links = this.#fleet.all.flatMap(({ node }): [string, string][] => [
      [node.name, agent],
      [agent, node.name],
    ]);
    for (const link of links) network.cut(...link);
    const mend = (): boolean => {
      for (const link of links) network.mend(...link);
      return true;
    };
    return { end: mend };
  }

  #kill(nodes: readonly OneNode[]): Effect | undefined {
    const victims = nodes.filter(({ node }) => node.running);
    if (victims.length === 0) return undefined;
    for (const victim of victims) victim.crashMachine();
    const restart = (): boolean => {
      for (const { node } of victims) node.start();
      return true;
    };
    return { end: restart };
  }

  #look(): void {
    const atMs = this.#nowMs;
    this.#nextViewMs += VIEW_INTERVAL_MS;
    for (const job of this.#scenario.jobs.flatMap(instancesOf)) this.#readNotes(job, atMs);
    const view = this.#client.look();
    if (view !== undefined) this.#views.push({ atMs, ...view });
    this.#teams.look();
  }

  #readNotes({ name }: Job, atMs: number): void {
    const notes = this.#client.notesOf(name, atMs);
    if (notes !== undefined) this.#notes.set(name, notes);
  }
}

/** `asSent` can change the jobs on their way to Carillon, as if it misread them. */
export const play = (scenario: Scenario, asSent = (job: Job): Job => job): Promise<History> =>
  new World(scenario, asSent).play();

/** Plays a scenario, and returns the log of its cluster. It doesn't wait for the last messages, which decide nothing. */
export async function logOf(scenario: Scenario): Promise<Entries> {
  const world = new World({ ...scenario, waits: false }, (job) => job);
  const entries = world.watchLog();
  await world.play();
  return entries;
}
