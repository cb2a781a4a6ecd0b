import { assertNever } from '../../../src/common/assert.ts';
import { Cluster } from '../actions/harness/cluster.ts';
import type { Outcome, Start } from '../actions/harness/starts.ts';
import { factsOfStarts, readFacts } from './facts.ts';
import { type Behaviour, type History, ROUND_MS, STEPS_AT_MS, type Step } from './history.ts';
import { Owner, roleOf } from './owner.ts';
import type { Twin } from './pairs.ts';

/** The facts are read this long before the steps of the next round. */
const READING_MS = 500;

const outcomes: Readonly<Record<Behaviour, (start: Start) => Outcome>> = {
  works: () => ({}),
  fails: () => ({ fails: true }),
  'fails once': ({ attempt }) => ({ fails: attempt === 1 }),
  'fails on a1': ({ node }) => ({ fails: node === 'a1' }),
  'is slow': () => ({ runMs: 3 * ROUND_MS + 700 }),
  'fails slowly': () => ({ runMs: ROUND_MS + 1_100, fails: true }),
  hangs: () => ({ runMs: 9 * ROUND_MS + 1_900 }),
};

/** Plays a history for several twins in one cluster, because most of the processor time goes to idle nodes. */
export class Play {
  readonly cluster: Cluster;
  readonly owners: readonly Owner[];
  readonly #behaviours = new Map<string, Behaviour>();
  readonly #absentHosts = new Set<string>();
  #round = 0;
  #isDeleted = false;

  private constructor(cluster: Cluster, owners: readonly Owner[]) {
    this.cluster = cluster;
    this.owners = owners;
    cluster.script = (start) => {
      const role = roleOf(start.job);
      const outcome = outcomes[this.#behaviours.get(role) ?? 'works'](start);
      return { ...outcome, output: `${role} of round ${this.#round}` };
    };
  }

  static async run({ jobs, steps, rounds }: History, twins: readonly Twin[]): Promise<Play> {
    // This seed only changes the delays of messages and disks. A difference that depends on it is a race.
    const seed = Number(process.env.TWINS_TIMING ?? 1);
    // The dispatcher shortens each pause before a retry at random. Over several retries, twins would drift into different rounds.
    const cluster = await Cluster.start({ agents: 2, seed, predictableActors: ['dispatcher'] });
    const owners = twins.map((twin) => new Owner(cluster, twin, jobs));
    const play = new Play(cluster, owners);
    await play.#forEach((owner) => owner.apply());
    for (let round = 0; round < rounds; round += 1) await play.#playRound(round, steps);
    return play;
  }

  get #hasServer(): boolean {
    return !this.#absentHosts.has('s1');
  }

  async #playRound(round: number, steps: readonly Step[]): Promise<void> {
    const stepsAtMs = round * ROUND_MS + STEPS_AT_MS;
    await this.cluster.runTo(stepsAtMs);
    this.#round = round;
    for (const step of steps) if (step[0] === round) await this.#take(step);
    await this.cluster.runTo(stepsAtMs + ROUND_MS - READING_MS);
    const facts = [...factsOfStarts(this.cluster), ...(this.#hasServer ? await readFacts(this.cluster) : [])];
    for (const owner of this.owners) owner.record(facts);
  }

  async #take(step: Step): Promise<void> {
    switch (step[1]) {
      case 'behaviour':
        this.#behaviours.set(step[2], step[3]);
        return;
      case 'carillon':
        return this.#forEach((owner) => owner.type(step[2]));
      case 'edit':
        if (this.#hasServer) this.#isDeleted = false;
        return this.#forEach((owner) => owner.edit(step[2], step[3]));
      case 'plan':
        return this.#forEach((owner) => owner.plan(step[2], step[3]));
      case 'cancel':
        return this.#forEach((owner) => owner.cancel(step[2]));
      case 'deliver':
        return this.#forEach((owner) => owner.deliver(this.#round));
      case 'delete':
      case 'undo deletion':
        return this.#setDeleted(step[1] === 'delete');
      case 'crash':
      case 'shut down':
        return this.#removeHost(step[2], step[1]);
      case 'start':
        if (this.#absentHosts.delete(step[2])) this.cluster.startHost(step[2]);
        return;
      case 'backup':
        return this.#restoreIfIdle();
      default:
        assertNever(step);
    }
  }

  /** Nobody can act while the server is away. */
  async #forEach(act: (owner: Owner) => Promise<void>): Promise<void> {
    if (this.#hasServer) for (const owner of this.owners) await act(owner);
  }

  async #setDeleted(isDeleted: boolean): Promise<void> {
    if (!this.#hasServer || isDeleted === this.#isDeleted) return;
    this.#isDeleted = isDeleted;
    await this.#forEach((owner) => (isDeleted ? owner.deleteAll() : owner.undoAll()));
  }

  #removeHost(host: string, how: 'crash' | 'shut down'): void {
    if (this.#absentHosts.has(host)) return;
    this.#absentHosts.add(host);
    // An orderly shutdown waits for the attempts, so the host might still be there when it should return.
    const isBusy = this.cluster.starts.some(({ node, end }) => node === host && end === 'running');
    if (how === 'crash' || isBusy) this.cluster.crashHost(host);
    else this.cluster.stopHost(host);
  }

  async #restoreIfIdle(): Promise<void> {
    const { cluster, owners } = this;
    if (!owners.some(({ twin }) => twin.isRestored) || this.#absentHosts.size > 0) return;
    const waiting = await cluster.ask<{ total: number }>('GET', '/v1/queues');
    if (waiting.total > 0 || cluster.starts.some(({ end }) => end === 'running')) return;
    await cluster.restoreIntoNewCluster(await cluster.backup());
  }
}
