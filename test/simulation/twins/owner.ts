import { assert } from '../../../src/common/assert.ts';
import { followAdvice } from '../actions/harness/advice.ts';
import type { Cluster } from '../actions/harness/cluster.ts';
import { datedEnv } from '../actions/harness/starts.ts';
import type { Fact } from './facts.ts';
import { hasOneNode, type Job, type Jobs, type Role } from './history.ts';
import { BYSTANDER, type Twin } from './pairs.ts';

/** Returns the role in the name of a job or of its instance. */
export const roleOf = (job: string): string => job.replace(/^\w+-|@.*/g, '');

/** The role of the only job that stays in the file when the others are pruned. */
const LEFT_IN_FILE = 'y';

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
    const own = facts.filter(
      ({ job }) => job.startsWith(`${this.twin.name}-`) && ![BYSTANDER, LEFT_IN_FILE].includes(roleOf(job)),
    );
    // An instance has its node in its name, so naming the only node of a job adds nothing.
    const nodesOf = ({ nodes = [] }: Fact): readonly string[] =>
      hasOneNode(this.#jobs) && nodes.join() === 'a1' ? [] : nodes;
    this.rounds.push(own.map((fact) => [roleOf(fact.job), fact.text, ...nodesOf(fact)].join(' ')).sort());
  }

  async apply(): Promise<void> {
    await this.#applyFile(this.#written);
    if (this.twin.appliesTwice) await this.#applyFile(this.#written);
  }

  async prune(): Promise<void> {
    await this.#applyFile({ [LEFT_IN_FILE]: { schedule: '@manually' } });
  }

  async #applyFile(roles: Jobs): Promise<void> {
    const owner = this.twin.name;
    const common = { command: 'work', params: { word: 'usual' }, env: datedEnv, owner, metadata: { owner } };
    const jobs = Object.entries(roles).map(([role, job]) => ({ name: `$${role}`, ...common, ...job }));
    const file: object = JSON.parse(this.#withNames(JSON.stringify({ jobs })));
    await this.#cluster.apply(file, '--prune', '--selector', `owner=${owner}`);
  }

  /** Asks about each job, and does what Carillon recommends. Returns the commands that were refused. */
  async followAdvice(choice: number): Promise<readonly string[]> {
    const refusals: string[] = [];
    for (const role of Object.keys(this.#jobs)) {
      const question = this.#withNames(`${choice % 3 === 0 ? 'why' : 'status'} $${role}`);
      refusals.push(...(await followAdvice(this.#cluster, question, choice)));
    }
    return refusals;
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
