import type { Prng } from '../../../bench/support/prng.ts';
import { ourFault } from './disk-faults.ts';
import type { OneNode } from './one-node.ts';
import { drawActor, type FaultyActor, type Tally } from './tally.ts';
import { countUnderWay } from './under-way.ts';

const longestDownMs = 5_000;
/** Before a node stops, it waits for its attempts, and for the requests that wait for their end. */
export const stoppedWithinMs = 30_000;
/** If an actor hasn't sent enough messages by then, it crashes anyway. */
const longestLeftMs = 100;
/**
 * Upper limit for the batches that an actor sends before it crashes. A turn sends few of them: one for each thread that
 * it notifies.
 */
const mostPosts = 3;

/** Crashes the machine, the node's process or its threads, whatever they are doing. */
export class Crashes {
  /** Attempts that ran when their node crashed. */
  readonly interrupted = new Set<string>();
  readonly #under: OneNode;
  readonly #random: Prng;
  readonly #addedRandom: Prng;
  readonly #tally: Tally;
  readonly #connectionLost: () => void;

  constructor(under: OneNode, random: Prng, addedRandom: Prng, tally: Tally, connectionLost: () => void) {
    this.#under = under;
    this.#random = random;
    this.#addedRandom = addedRandom;
    this.#tally = tally;
    this.#connectionLost = connectionLost;
  }

  /** Crashes the node's process, or the whole machine. A machine crash may also lose data that wasn't flushed. */
  crashNode(): void {
    const { node, machine, simulation } = this.#under;
    if (!node.running) return;
    const isMachine = this.#addedRandom.below(3) === 0;
    this.#tally.count(isMachine ? 'machine crashed' : 'node crashed');
    countUnderWay(this.#under, this.#tally);
    for (const id of machine.running) this.interrupted.add(id);
    const { torn, published, lostBytes } = node.disk;
    const { kept, lost } = torn;
    const { kept: publishedBefore, takenBack } = published;
    if (isMachine) this.#under.crashMachine();
    else this.#under.crash();
    this.#tally.count('unflushed commit kept after a crash', torn.kept - kept);
    this.#tally.count('unflushed commit lost in a crash', torn.lost - lost);
    this.#connectionLost();
    simulation.runFor(this.#random.below(longestDownMs));
    node.start();
    this.#tally.count('unflushed part of the journal lost in a crash', node.disk.lostBytes > lostBytes ? 1 : 0);
    this.#tally.count('unflushed published change kept after a machine crash', published.kept - publishedBefore);
    this.#tally.count('unflushed published change rolled back by a machine crash', published.takenBack - takenBack);
  }

  /** Stops the node like a signal, and starts it again, as a service manager would. */
  stopNode(): void {
    const { node, simulation } = this.#under;
    if (!node.running) return;
    this.#tally.count('node stopped and started');
    this.#under.stop();
    simulation.runUntil(() => !node.running, stoppedWithinMs);
    this.#connectionLost();
    node.start();
  }

  /**
   * Crashes the thread of an actor between two turns, or in the middle of one, when only some other actors have been
   * notified of its effects.
   */
  crashActor(actor: FaultyActor = drawActor(this.#random, this.#addedRandom)): void {
    const { node, simulation } = this.#under;
    if (!node.runs(actor)) return;
    this.#tally.count(`${actor} crashed`);
    if (this.#addedRandom.below(2) === 0) {
      node.crashActor(actor, ourFault);
      return;
    }
    let hasDied = false;
    node.crashActorAfterPosts(actor, this.#addedRandom.below(mostPosts), ourFault, () => {
      hasDied = true;
      this.#tally.count('thread crashed before it had sent all messages');
    });
    simulation.after(longestLeftMs, () => {
      if (!hasDied && node.runs(actor)) node.crashActor(actor, ourFault);
    });
  }
}
