import { StateReader } from '../../../src/state/machine/state-reader.ts';
import { textOf } from '../../support/api/api-harness.ts';
import { Fleet } from './fleet.ts';
import { storeOf } from './upgraded-fleet.ts';

export interface ShopCall {
  readonly job: string;
  readonly key: string;
  readonly atMs: number;
  /** Number of calls that were in progress with it. */
  readonly concurrent: number;
}

export const keysOf = (prefix: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`);

/** Servers and one agent, whose jobs call an application with planned runs. */
export class ShopFleet extends Fleet {
  readonly calls: ShopCall[] = [];

  constructor(seed: number, servers: number, callMs: number) {
    super(seed, { servers, agents: 1, simulation: { isTraced: false, checksActors: false } });
    this.simulation.runFor(3_000);
    let concurrent = 0;
    this.node('a1').machine.behave = ({ jobName: job, run }) => {
      concurrent += 1;
      this.calls.push({ job, key: run?.key ?? '', atMs: this.simulation.nowMs, concurrent });
      const ended = (): void => {
        concurrent -= 1;
      };
      return { config: { run_ms: String(callMs) }, ended };
    };
  }

  ask<Body>(method: string, target: string, body?: object): Body {
    const end = this.request(this.awaitLeader(), method, target, body === undefined ? '' : JSON.stringify(body));
    if (end.type !== 'answered') throw new Error(`${method} ${target} got no response`);
    if (end.answer.status >= 300) throw new Error(`${method} ${target}: ${textOf(end.answer)}`);
    return JSON.parse(textOf(end.answer) || '{}');
  }

  saveJob(name: string, fields: object = {}): void {
    const call = { executor: 'http', executor_config: { url: `http://app/${name}`, method: 'GET' } };
    this.ask('POST', '/v1/jobs', { name, schedule: '@manually', tags: { kind: 'agent:1' }, ...call, ...fields });
  }

  plan(job: string, keys: readonly string[], at: string): void {
    for (let first = 0; first < keys.length; first += 1_000)
      this.ask('PUT', `/v1/jobs/${job}/planned-runs?create`, {
        runs: keys.slice(first, first + 1_000).map((key) => ({ key, at })),
      });
  }

  get state(): StateReader {
    return new StateReader(storeOf(this.awaitLeader()));
  }

  /** Returns as soon as another server leads. */
  killLeader(): void {
    const leader = this.awaitLeader();
    leader.crashMachine();
    this.awaitLeader();
    leader.node.start();
  }

  /** Returns the calls of the next time. */
  callsWithin(durationMs: number): readonly ShopCall[] {
    const first = this.calls.length;
    this.simulation.runFor(durationMs);
    return this.calls.slice(first);
  }
}
