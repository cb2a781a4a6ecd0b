import { assertNever } from '../../../src/common/assert.ts';
import { Audit } from '../actions/harness/audit/audit.ts';
import { Cluster } from '../actions/harness/cluster.ts';
import type { Outcome, Start } from '../actions/harness/starts.ts';
import { factsOfStarts, readFacts } from './facts.ts';
import { type Behaviour, type History, paceOf, type Step } from './history.ts';
import { Owner, roleOf } from './owner.ts';
import { type Pace, paces } from './pace.ts';
import type { Twin } from './pairs.ts';

/** The facts are read this long before the steps of the next round. */
const READING_MS = 500;

/** After this time, a server counts a silent outbound agent as failed. */
const SILENCE_MS = 45_000;

/** A run that was requested two rounds earlier stops waiting for its node with the steps, so a host must not return just then. */
const SWITCHING_ON_MS = 450;

const { roundMs: ROUND_MS } = paces.minutes;

const outcomes: Readonly<Record<Behaviour, (start: Start) => Outcome>> = {
  works: () => ({}),
  fails: () => ({ fails: true }),
  'fails once': ({ attempt }) => ({ fails: attempt === 1 }),
  'fails on a1': ({ node }) => ({ fails: node === 'a1' }),
  'is slow': () => ({ runMs: 3 * ROUND_MS + 700 }),
  'fails slowly': () => ({ runMs: ROUND_MS + 1_100, fails: true }),
  hangs: () => ({ runMs: 9 * ROUND_MS + 1_900 }),
};

type Removal = 'none' | 'deleted' | 'pruned';

/** Plays a history for several twins in one cluster, because most of the processor time goes to idle nodes. */
export class Play {
  readonly cluster: Cluster;
  readonly owners: readonly Owner[];
  readonly #pace: Pace;
  readonly #audit: Audit;
  readonly #refusals: string[] = [];
  readonly #behaviours = new Map<string, Behaviour>();
  readonly #absentHosts = new Set<string>();
  #round = 0;
  /** A backup contains neither earlier versions of jobs nor deleted jobs, so no twin undoes a change from before one. */
  #hasForgottenEdits = false;
  /** A server that was started in this round doesn't respond yet. */
  #wasServerThere = true;
  #removal: Removal = 'none';

  private constructor(cluster: Cluster, owners: readonly Owner[], pace: Pace) {
    this.#pace = pace;
    this.#audit = new Audit(cluster);
    this.cluster = cluster;
    this.owners = owners;
    cluster.script = (start) => {
      const role = roleOf(start.job);
      const outcome = outcomes[this.#behaviours.get(role) ?? 'works'](start);
      return { ...outcome, output: `${role} of round ${this.#round}` };
    };
  }

  static async run(history: History, twins: readonly Twin[]): Promise<Play> {
    const { jobs, steps, rounds } = history;
    const pace = paceOf(history);
    // This seed only changes the delays of messages and disks. A difference that depends on it is a race.
    const seed = Number(process.env.TWINS_TIMING ?? 1);
    const hosts = pace.isOutbound ? { agents: 0, outbound: 2, outboundPrefix: 'a' } : { agents: 2 };
    // The dispatcher shortens each pause before a retry at random. Over several retries, twins would drift into different rounds.
    const cluster = await Cluster.start({ ...hosts, seed, predictableActors: ['dispatcher'] });
    if (pace.isOutbound) cluster.admitOutbound();
    const owners = twins.map((twin) => new Owner(cluster, twin, jobs));
    const play = new Play(cluster, owners, pace);
    await play.#forEach((owner) => owner.apply());
    await play.#audit.noteAction();
    await pace.begin(cluster);
    for (let round = 0; round < rounds; round += 1) await play.#playRound(round, steps);
    await play.#playAdvice(rounds, rounds + steps.length);
    return play;
  }

  /** What is wrong in this cluster, whatever the other twins have done. */
  get faults(): readonly string[] {
    return [...this.#audit.faults, ...this.#refusals];
  }

  get #hasServer(): boolean {
    return !this.#absentHosts.has('s1');
  }

  async #playRound(round: number, steps: readonly Step[]): Promise<void> {
    const { cluster } = this;
    await this.#beginRound(round);
    for (const step of steps) if (step[0] === round) await this.#take(step);
    await this.#endRound(round);
    const facts = [
      ...factsOfStarts(cluster, this.#pace),
      ...(this.#hasServer ? await readFacts(cluster, this.#pace) : []),
    ];
    for (const owner of this.owners) owner.record(facts);
  }

  /** Twins may rightly get different advice, so this is the last round, and they aren't compared afterwards. */
  async #playAdvice(round: number, choice: number): Promise<void> {
    await this.#beginRound(round);
    for (const [at, owner] of this.owners.entries())
      if (this.#hasServer) this.#refusals.push(...(await owner.followAdvice(choice + at)));
    await this.#endRound(round);
  }

  async #beginRound(round: number): Promise<void> {
    await this.cluster.runTo(round * this.#pace.roundMs + this.#pace.stepsAtMs);
    this.#round = round;
  }

  async #endRound(round: number): Promise<void> {
    const dueMs = (round + 1) * this.#pace.roundMs;
    if (this.#hasServer && this.#wasServerThere) await this.#audit.noteAction();
    await this.#pace.pass(this.cluster, dueMs, dueMs + this.#pace.stepsAtMs - READING_MS);
    this.#wasServerThere = this.#hasServer;
    if (this.#hasServer) await this.#audit.check();
  }

  async #take(step: Step): Promise<void> {
    switch (step[1]) {
      case 'behaviour':
        this.#behaviours.set(step[2], step[3]);
        return;
      case 'carillon':
        if (step[2].startsWith('jobs undo') && this.#hasForgottenEdits) return;
        return this.#forEach((owner) => owner.type(step[2]));
      case 'edit':
        if (this.#hasServer) this.#removal = 'none';
        this.#hasForgottenEdits = false;
        return this.#forEach((owner) => owner.edit(step[2], step[3]));
      case 'plan':
        return this.#forEach((owner) => owner.plan(step[2], step[3]));
      case 'cancel':
        return this.#forEach((owner) => owner.cancel(step[2]));
      case 'deliver':
        return this.#forEach((owner) => owner.deliver(this.#round));
      case 'delete':
        return this.#changeRemoval('none', 'deleted', (owner) => owner.deleteAll());
      case 'undo deletion':
        return this.#changeRemoval('deleted', 'none', (owner) => owner.undoAll());
      case 'prune':
        return this.#changeRemoval('none', 'pruned', (owner) => owner.prune());
      case 'revert':
        return this.#changeRemoval('pruned', 'none', (owner) => owner.apply());
      case 'tag':
        for (const host of step[2]) await this.cluster.must(`nodes tag ${host} kind=${step[3]}`);
        return;
      case 'crash':
      case 'shut down':
        return this.#removeHost(step[2], step[1]);
      case 'start':
        return this.#returnHost(step[2]);
      case 'backup':
        this.#hasForgottenEdits = true;
        return this.#restoreIfIdle();
      default:
        assertNever(step);
    }
  }

  /** Nobody can act while the server is away. */
  async #forEach(act: (owner: Owner) => Promise<void>): Promise<void> {
    if (this.#hasServer) for (const owner of this.owners) await act(owner);
  }

  async #changeRemoval(from: Removal, to: Removal, act: (owner: Owner) => Promise<void>): Promise<void> {
    if (!this.#hasServer || this.#removal !== from) return;
    this.#removal = to;
    await this.#forEach(act);
  }

  async #removeHost(host: string, how: 'crash' | 'shut down'): Promise<void> {
    if (this.#absentHosts.has(host)) return;
    this.#absentHosts.add(host);
    // An orderly shutdown waits for the attempts, so the host might still be there when it should return.
    const isBusy = this.cluster.starts.some(({ node, end }) => node === host && end === 'running');
    if (how === 'crash' || isBusy) this.cluster.crashHost(host);
    else this.cluster.stopHost(host);
    // Skipped time doesn't count as silence.
    if (how === 'crash' && this.#pace.isOutbound) await this.cluster.runFor(SILENCE_MS);
  }

  async #returnHost(host: string): Promise<void> {
    if (!this.#absentHosts.has(host)) return;
    await this.cluster.runFor(SWITCHING_ON_MS);
    this.#absentHosts.delete(host);
    this.cluster.startHost(host);
  }

  async #restoreIfIdle(): Promise<void> {
    const { cluster, owners } = this;
    // A new cluster only knows the outbound agents that are away.
    const lacksHosts = this.#absentHosts.size > 0 && !this.#pace.isOutbound;
    if (!owners.some(({ twin }) => twin.isRestored) || lacksHosts || this.#removal !== 'none') return;
    const waiting = await cluster.ask<{ total: number }>('GET', '/v1/queues');
    if (waiting.total > 0 || cluster.starts.some(({ end }) => end === 'running')) return;
    await cluster.restoreIntoNewCluster(await cluster.backup());
  }
}
