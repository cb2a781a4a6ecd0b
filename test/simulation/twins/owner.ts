import { assert } from '../../../src/common/assert.ts';
import type { Cluster } from '../actions/harness/cluster.ts';
import type { Fact } from './facts.ts';
import { hasOneNode, type Job, type Jobs, type Role } from './history.ts';
import { BYSTANDER, type Twin } from './pairs.ts';

/** Returns the role in the name of a job or of its instance. */
export const roleOf = (job: string): string => job.replace(/^\w+-|@.*/g, '');

/** The person who operates the jobs of one twin. A refused request is no error: only its effects are compared. */
export class Owner {
  /** The facts about these jobs after each round. */
  readonly rounds: (readonly string[])[] = [];
  readonly twin: Twin;
  readonly #cluster: Cluster;
  #jobs: Jobs;

  constructor(cluster: Cluster, twin: Twin, jobs: Jobs) {
    this.#cluster = cluster;
    this.twin = twin;
    this.#jobs = jobs;
  }

  get #written(): Jobs {
    return this.twin.rewrite?.(this.#jobs) ?? this.#jobs;
  }

  record(facts: readonly Fact[]): void {
    const own = facts.filter(({ job }) => job.startsWith(`${this.twin.name}-`) && roleOf(job) !== BYSTANDER);
    // An instance has its node in its name, so naming the only node of a job adds nothing.
    const nodesOf = ({ nodes = [] }: Fact): readonly string[] =>
      hasOneNode(this.#jobs) && nodes.join() === 'a1' ? [] : nodes;
    this.rounds.push(own.map((fact) => [roleOf(fact.job), fact.text, ...nodesOf(fact)].join(' ')).sort());
  }

  async apply(): Promise<void> {
    const common = { command: 'work', params: { word: 'usual' } };
    const jobs = Object.entries(this.#written).map(([role, job]) => ({ name: `$${role}`, ...common, ...job }));
    const file: object = JSON.parse(this.#withNames(JSON.stringify({ jobs })));
    await this.#cluster.apply(file);
    if (this.twin.appliesTwice) await this.#cluster.apply(file);
  }

  async edit(role: Role, keys: Job): Promise<void> {
    this.#jobs = { ...this.#jobs, [role]: { ...this.#jobs[role], ...keys } };
    await this.apply();
  }

  async type(line: string): Promise<void> {
    const { error } = await this.#cluster.cli(this.#withNames(line));
    assert(!/unknown (option|command)/i.test(error), `carillon ${line} must be a valid command: ${error}`);
  }

  async plan(key: string, at: string): Promise<void> {
    await this.#request('PUT', `/v1/jobs/$w@/planned-runs/${key}?create`, { at, params: { word: key } });
  }

  async cancel(key: string): Promise<void> {
    await this.#request('DELETE', `/v1/jobs/$w@/planned-runs/${key}`);
  }

  async deliver(round: number): Promise<void> {
    // All secrets that a simulated server creates are equal, so each twin chooses its URL.
    const uuid = `00000000-0000-4000-8000-${Buffer.alloc(6, this.twin.name).toString('hex')}`;
    await this.#request('POST', '/v1/jobs/$w/url', { uuid });
    await this.#request('POST', `/hooks/${uuid}`, { round });
  }

  async deleteAll(): Promise<void> {
    for (const role of Object.keys(this.#written).toReversed()) await this.type(`jobs delete $${role}`);
  }

  async undoAll(): Promise<void> {
    for (const role of Object.keys(this.#written)) await this.type(`jobs undo $${role}`);
  }

  async #request(method: string, path: string, body?: object): Promise<void> {
    const target = this.#withNames(path);
    const { status, text } = await this.#cluster.request(method, target, body);
    this.#cluster.transcript.push(`${method} ${target}`, `${status} ${text}`);
  }

  #withNames(text: string): string {
    const instance = this.#written.w?.per_node === true ? '@a1' : '';
    return text.replace(/\$(\w)(@?)/g, (_, role: string, at: string) => `${this.twin.name}-${role}${at && instance}`);
  }
}
