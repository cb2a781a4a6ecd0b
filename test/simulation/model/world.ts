import { setImmediate } from 'node:timers/promises';
import { assert } from '../../../src/common/assert.ts';
import type { ExecutionRequest } from '../../../src/state/jobs/executors.ts';
import { textOf } from '../../support/api/api-harness.ts';
import { complaining } from '../support/etcd-storm.ts';
import { Fleet } from '../support/fleet.ts';
import type { OneNode } from '../support/one-node.ts';
import { Receivers } from '../support/receivers.ts';
import { checkBackup } from './backup-rule.ts';
import { Elsewhere, uuidOf } from './elsewhere.ts';
import type { Deed, History, JobView, Process, View } from './history.ts';
import { recipientsOf, titleOf } from './messages.ts';
import { type Action, agents, CREATED_S, type Job, msOf, type Phase, type Scenario } from './scenario.ts';
import { dueTimes } from './work.ts';

const MIDNIGHT_MS = Date.UTC(2026, 0, 1);
const timeText = (ms: number): string => new Date(MIDNIGHT_MS + ms).toISOString();
const msOfText = (text: string): number => Date.parse(text) - MIDNIGHT_MS;

const VIEW_INTERVAL_MS = 7_000;
/** After the last fault, leases expire, slow commands end, and retries begin within this time. */
const SETTLE_MS = 35_000;
const REPAIR_MS = 40_000;
/** The longest pause between two messages to a person is ten minutes. */
const LAST_MESSAGES_MS = 620_000;
/** The promises of the notifiers are settled this often. */
const TURN_MS = 100;
const LONGEST_SCENARIO_MS = 900_000;
/** The start ping of a heartbeat is sent this long after its due time. Users act 3 ms later. */
const PING_DELAY_MS = 547;

const runMsOf = (job: string, does: string | undefined): number =>
  does === 'slow' ? 27_300 : job === 'b' ? 2_300 : 300;

/** Plays a scenario in a simulated cluster. Like a user, it only sees the API and what the commands do. */
class World {
  readonly #scenario: Scenario;
  readonly #fleet: Fleet;
  readonly #receivers = new Receivers(() => this.#nowMs);
  readonly #elsewhere: Elsewhere;
  readonly #processes: Process[] = [];
  readonly #deeds: Deed[] = [];
  readonly #views: View[] = [];
  /** The current name of each job. */
  readonly #names = new Map<string, string>();
  /** What happens next, in any order. */
  readonly #agenda: { readonly atMs: number; readonly act: () => void }[] = [];
  #nextViewMs = 14_700;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#fleet = new Fleet(scenario.seed, {
      servers: scenario.servers,
      agents: agents.length,
      receivers: this.#receivers,
      onEnded: (request, { type }) => type === 'applied' && this.#elsewhere.resultApplied(request),
    });
    this.#elsewhere = new Elsewhere({
      fleet: this.#fleet,
      midnightMs: MIDNIGHT_MS,
      later: (atMs, act) => this.#agenda.push({ atMs, act }),
      nameOf: (job) => this.#names.get(job) ?? job,
    });
    for (const agent of this.#fleet.agents) agent.machine.behave = (request) => this.#begin(agent, request);
  }

  get #nowMs(): number {
    return this.#fleet.simulation.nowMs;
  }

  async play(): Promise<History> {
    const { jobs, actions, phases } = this.#scenario;
    this.#fleet.simulation.runFor(CREATED_S * 1_000 + 100);
    if (jobs.some(({ pool }) => pool !== undefined)) this.#require('PUT', '/v1/pools/shared', { size: 1 });
    for (const job of jobs) this.#create(job);
    for (const action of actions) this.#agenda.push({ atMs: action.atS * 1_000, act: () => this.#act(action) });
    const endsS = [...actions.map((one) => one.atS + ('forS' in one ? one.forS : 0)), ...phases.map(({ toS }) => toS)];
    const repairMs = Math.ceil(Math.max(30, ...endsS)) * 1_000 + SETTLE_MS + 550;
    this.#agenda.push({
      atMs: repairMs,
      act: () => this.#act({ atS: Math.floor(repairMs / 2_000) * 2 + 1, type: 'rerun' }),
    });
    await this.#runUntil(repairMs + REPAIR_MS);
    const [endMs, processes] = [this.#nowMs, structuredClone(this.#processes)];
    const state = this.#fleet.leader()?.read();
    const afterRestore = state == null ? [] : checkBackup(state, MIDNIGHT_MS + Math.ceil(endMs));
    await this.#awaitLastMessages();
    for (const { node } of this.#fleet.all)
      for (const event of node.events)
        if (event.type === 'actorFailed') throw new Error(`${complaining}: ${event.error}`);
    const [deeds, views, received] = [this.#deeds, this.#views, this.#receivers.received];
    return { scenario: this.#scenario, processes, deeds, views, received, repairMs, endMs, afterRestore };
  }

  async #awaitLastMessages(): Promise<void> {
    this.#nextViewMs = Number.POSITIVE_INFINITY;
    if (this.#scenario.waits === true) await this.#runUntil(this.#nowMs + LAST_MESSAGES_MS);
    else this.#fleet.leader()?.stop();
    await this.#runUntil(this.#nowMs + 8_000);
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
  }

  #create(job: Job): void {
    this.#names.set(job.name, job.name);
    this.#require('POST', '/v1/jobs', {
      ...job,
      displayname: titleOf(job),
      ...(job.notify && { notify: { ...job.notify, to: recipientsOf(job) } }),
      ...(job.heartbeat === undefined
        ? { executor: 'shell', executor_config: { ...job.executor_config, command: job.name } }
        : { tags: undefined }),
    });
    if ((job.heartbeat ?? job.trigger) !== undefined)
      this.#require('POST', `/v1/jobs/${job.name}/url`, { uuid: uuidOf(job.name) });
    for (const dueMs of job.heartbeat === undefined ? [] : dueTimes(job, LONGEST_SCENARIO_MS))
      this.#agenda.push({ atMs: dueMs + PING_DELAY_MS, act: () => this.#beginPinged(job.name) });
  }

  #phaseOf(job: string, node: string): Phase['does'] | undefined {
    const atS = this.#nowMs / 1_000;
    return this.#scenario.phases.find(
      (one) => one.job === job && (one.node ?? node) === node && one.fromS <= atS && atS < one.toS,
    )?.does;
  }

  #beginPinged(job: string): void {
    const does = this.#phaseOf(job, '');
    if (does !== 'silent')
      this.#elsewhere.runPinged(job, runMsOf(job, does), does === 'fail', (process) => this.#processes.push(process));
  }

  /** Decides what a command does, and records it. */
  #begin({ node: { name: node } }: OneNode, request: ExecutionRequest) {
    const { executionId: id, attempt, config, params, parents = [] } = request;
    const { id: run = '', cause = 'manual' } = request.run ?? {};
    const [job = '', trial] = (config.command ?? '').split(' ');
    const startMs = this.#nowMs;
    const process: Process = {
      ...{ id, run, job, node, attempt, cause, startMs, endMs: Number.POSITIVE_INFINITY, end: 'vanished' },
      scheduledMs: request.scheduledAtMs - MIDNIGHT_MS,
      order: params?.order ?? '',
      isTrial: trial !== undefined,
      inputs: parents.map(({ executions }) => executions.at(-1) ?? ''),
    };
    this.#processes.push(process);
    const does = trial ?? this.#phaseOf(job, node);
    const [ownMs, limitMs] = [runMsOf(job, does), msOf(config.timeout ?? '1h')];
    const exitCode = does === 'fail' || ownMs > limitMs ? 1 : does === 'idle' ? 9 : 0;
    if (config.result_within !== undefined) {
      this.#elsewhere.runAccepted(process, ownMs, exitCode === 1);
      // The application of the job `c` only answers the call after it has reported the result.
      const run_ms = job === 'c' ? '600' : '50';
      return { config: { run_ms, result_within_ms: String(msOf(config.result_within)) }, ended: () => undefined };
    }
    return {
      config: {
        run_ms: String(Math.min(ownMs, limitMs)),
        exit_code: String(exitCode),
        output: exitCode === 1 ? `error: ${job} is broken\n` : 'fine\n',
      },
      ended: (how: 'exit' | 'signal' | 'crash'): void => {
        const own = exitCode === 0 ? 'success' : exitCode === 9 ? 'idle' : 'failure';
        process.end = how === 'exit' ? own : how === 'signal' ? 'stopped' : 'vanished';
        process.endMs = this.#nowMs;
      },
    };
  }

  #act(action: Action): void {
    const atMs = this.#nowMs;
    const done = this.#try(action);
    const untilMs = this.#nowMs + ('forS' in action ? action.forS * 1_000 : 0);
    if (done !== undefined) this.#deeds.push({ ...action, atMs, untilMs, ...(done?.run && { run: done.run }) });
  }

  /** Returns the response, or undefined if the action was refused. */
  #try(action: Action): { readonly run?: string } | null | undefined {
    const name = this.#names.get(('job' in action && action.job) || '') ?? '';
    const job = `/v1/jobs/${name}`;
    const later = (act: () => void): null => {
      this.#agenda.push({ atMs: this.#nowMs + ('forS' in action ? action.forS * 1_000 : 0), act });
      return null;
    };
    switch (action.type) {
      case 'run':
        return this.#send('POST', `${job}/runs?wait=0`);
      case 'runByHook':
        return this.#send('POST', `/hooks/${uuidOf(action.job)}`, { order: `h${action.atS}` });
      case 'trial':
        return this.#send('POST', `${job}/runs?wait=0`, {
          command: `${action.job} ${action.atS % 2 < 1 ? 'fail' : 'ok'}`,
        });
      case 'runOn':
        return this.#send('POST', `${job}/runs?wait=0`, { node: action.node });
      case 'runFailed':
        return this.#send('POST', `${job}/run-failed`);
      case 'plan': {
        const at = timeText((Math.ceil(action.atS) + action.forS) * 1_000);
        return this.#send('POST', `${job}/planned-runs`, { at, params: { order: `o${action.atS}` } }) && null;
      }
      case 'backfill':
        return this.#send('POST', `${job}/backfill`, { due_times: [timeText(action.dueS * 1_000)] });
      case 'rerun': {
        const which = action.atS % 2 < 1 ? { from: timeText(-3_600_000) } : { not_repeated: true };
        const request = { ...which, ...(name !== '' && { selector: { names: [name] } }) };
        const plan = this.#send<{ id: string }>('POST', '/v1/reruns/plan', request)?.id;
        return this.#send('POST', '/v1/reruns', { ...request, plan, at_once: 10 });
      }
      case 'stop': {
        const latest = this.#processes.findLast((one) => one.job === action.job);
        return latest && this.#send('POST', `${job}/executions/${latest.id}/stop`) && null;
      }
      case 'resume':
        return this.#send('POST', `${job}/resume`);
      case 'pause': {
        const pause = { selector: { names: [name] }, until: `${action.forS}s`, on_resume: action.onResume };
        return this.#send('POST', '/v1/schedule-pauses', pause);
      }
      case 'disable':
        return this.#send('POST', `${job}/toggle`) && later(() => this.#enable(action.job));
      case 'rename':
        if (this.#send('POST', `${job}/rename`, { name: `${name}x` }) === undefined) return undefined;
        this.#names.set(action.job, `${name}x`);
        return null;
      case 'acknowledge': {
        const [cause] = this.#send<{ causes: readonly { id: string }[] }>('GET', '/v1/problems')?.causes ?? [];
        return cause && this.#send('PUT', `/v1/problems/${cause.id}/acknowledgement`, {});
      }
      case 'breakReceivers':
        this.#receivers.downUntilMs = Math.max(this.#receivers.downUntilMs, this.#nowMs + action.forS * 1_000);
        return null;
      case 'cutAgent': {
        const { network } = this.#fleet.simulation;
        const links = this.#fleet.all.flatMap(({ node }): [string, string][] => [
          [node.name, action.node],
          [action.node, node.name],
        ]);
        for (const link of links) network.cut(...link);
        return later(() => {
          for (const link of links) network.mend(...link);
        });
      }
      default: {
        const { servers } = this.#fleet;
        const chosen = {
          killServers: servers,
          killLeader: [this.#fleet.leader() ?? []].flat(),
          killAgent: 'node' in action ? [this.#fleet.node(action.node)] : [],
        };
        const victims = chosen[action.type].filter(({ node }) => node.running);
        for (const victim of victims) victim.crashMachine();
        return later(() => {
          for (const { node } of victims) node.start();
        });
      }
    }
  }

  /** Waits until the leader responds, so the job may be disabled for longer than the action says. */
  #enable(job: string): void {
    const atMs = this.#nowMs;
    if (this.#send('GET', '/v1/leader') === undefined)
      this.#agenda.push({ atMs: atMs + 1_000, act: () => this.#enable(job) });
    else this.#send('POST', `/v1/jobs/${this.#names.get(job)}/toggle`);
    this.#deeds.push({ type: 'disable', job, atS: atMs / 1_000, forS: 1, atMs, untilMs: this.#nowMs + 1_000 });
  }

  #look(): void {
    const atMs = this.#nowMs;
    this.#nextViewMs += VIEW_INTERVAL_MS;
    type Listed = { readonly job: string; readonly state: string; readonly scheduled_at: string };
    const shown = this.#send<readonly { name: string; status: string; paused_after_failures?: number }[]>(
      'GET',
      '/v1/jobs',
    );
    const problems = this.#send<{ problems: readonly Listed[] }>('GET', '/v1/problems')?.problems;
    const notRepeated = this.#send<{ runs: readonly Listed[] }>('GET', '/v1/not-repeated-runs?limit=10000')?.runs;
    if (shown === undefined || problems === undefined || notRepeated === undefined) return;
    const jobs = new Map<string, JobView>();
    for (const [first, name] of this.#names) {
      const job = shown.find((one) => one.name === name);
      if (job === undefined) continue;
      jobs.set(first, {
        isFailing: job.status.endsWith('failed'),
        problems: problems.flatMap((one) => (one.job === name ? one.state : [])),
        isPausedByFailures: job.paused_after_failures !== undefined,
        notRepeatedMs: notRepeated.flatMap((one) => (one.job === name ? msOfText(one.scheduled_at) : [])),
      });
    }
    this.#views.push({ atMs, jobs });
  }

  /** Returns the body of a successful response. Undefined if the request was refused, or if there is no leader. */
  #send<Body = { readonly run?: string }>(method: string, target: string, body?: object): Body | undefined {
    const leader = this.#fleet.leader();
    if (leader === null) return undefined;
    const end = this.#fleet.request(leader, method, target, body === undefined ? '' : JSON.stringify(body), 60_000);
    if (end.type !== 'answered') return undefined;
    this.#refusal = textOf(end.answer);
    assert(end.answer.status !== 500, `${method} ${target} has failed: ${this.#refusal}`);
    return end.answer.status < 300 ? JSON.parse(this.#refusal || '{}') : undefined;
  }

  #refusal = '';

  #require(method: string, target: string, body: object): void {
    assert(this.#send(method, target, body) !== undefined, `${JSON.stringify(body)} is refused: ${this.#refusal}`);
  }
}

export const play = (scenario: Scenario): Promise<History> => new World(scenario).play();
