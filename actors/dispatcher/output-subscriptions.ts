import type { AttemptId, NodeName } from '../../src/common/units.ts';
import type { Context, Ref } from '../../src/runtime/types.ts';
import type { AttemptStart } from '../../src/state/machine/changes.ts';
import type { OutputPart } from '../../src/state/runs/attempts/node-messages.ts';
import type { ExecutorCommand } from '../executor/protocol.ts';
import type { DispatcherCommand, OutputEvent, OutputSubscription } from './protocol.ts';

type Watcher = Ref<OutputEvent>;

interface SubscriptionPorts {
  readonly context: Context<DispatcherCommand>;
  readonly executor: (node: NodeName) => Ref<ExecutorCommand>;
  /** Returns the data of an open attempt, such as its job and its node. Undefined if the attempt isn't open. */
  readonly open: (id: AttemptId) => AttemptStart | undefined;
}

const keyOf = ({ node, actor }: Watcher): string => `${node ?? ''}/${actor}`;

/**
 * Forwards the output of running attempts to subscribers. Nodes send new output in pieces, up to the size that they
 * store. If an attempt has a subscriber, its node sends the output so far, all new output, and the rest at the end.
 */
export class OutputSubscriptions {
  readonly #outside: SubscriptionPorts;
  readonly #followed = new Map<AttemptId, Map<string, Watcher>>();
  readonly #ofAll = new Map<string, Watcher>();
  /** Nodes that have reported to this dispatcher. */
  readonly #nodes = new Set<NodeName>();

  constructor(outside: SubscriptionPorts) {
    this.#outside = outside;
  }

  update(subscription: OutputSubscription): void {
    const key = keyOf(subscription.watcher);
    if (subscription.type === 'followOutput') {
      const watchers = this.#followed.get(subscription.id) ?? new Map<string, Watcher>();
      this.#followed.set(subscription.id, watchers.set(key, subscription.watcher));
      this.#follow(subscription.id);
    } else if (subscription.type === 'unfollowOutput') {
      const watchers = this.#followed.get(subscription.id);
      watchers?.delete(key);
      if (watchers?.size === 0) this.#unfollow(subscription.id);
    } else {
      if (subscription.isWanted) this.#ofAll.set(key, subscription.watcher);
      else this.#ofAll.delete(key);
      for (const node of this.#nodes) this.#followAll(node);
    }
  }

  get isAllFollowed(): boolean {
    return this.#ofAll.size > 0;
  }

  isFollowed(id: AttemptId): boolean {
    return this.isAllFollowed || this.#followed.has(id);
  }

  /** Called when a subscriber has restarted. It has forgotten its subscriptions, so they are removed. */
  watcherStarted(watcher: Watcher): void {
    for (const id of this.#followed.keys()) this.update({ type: 'unfollowOutput', id, watcher });
    if (this.#ofAll.has(keyOf(watcher))) this.update({ type: 'followAllOutput', isWanted: false, watcher });
  }

  /**
   * Called when the connection to a node was lost. When it is restored, the subscribers on that node subscribe again.
   */
  linkLost(node: NodeName): void {
    for (const [id, watchers] of this.#followed) {
      for (const [key, watcher] of watchers) if (watcher.node === node) watchers.delete(key);
      if (watchers.size === 0) this.#unfollow(id);
    }
    for (const watcher of this.#ofAll.values()) {
      if (watcher.node === node) this.update({ type: 'followAllOutput', isWanted: false, watcher });
    }
  }

  /**
   * Called when a node has reported to this leader. The node may have lost its output subscriptions, so they are sent
   * again.
   */
  nodeReported(node: NodeName): void {
    this.#nodes.add(node);
    if (this.#ofAll.size > 0) this.#followAll(node);
    for (const id of this.#followed.keys()) if (this.#outside.open(id)?.node === node) this.#follow(id);
  }

  /**
   * Called when a node was told to start an attempt. If clients have already subscribed to its output, the node is
   * now asked to send it.
   */
  attemptSent(id: AttemptId): void {
    if (this.#followed.has(id)) this.#follow(id);
  }

  outputArrived(part: OutputPart): void {
    const watchers = new Map(this.#followed.get(part.id));
    if (part.part !== 'soFar') for (const [key, watcher] of this.#ofAll) watchers.set(key, watcher);
    if (watchers.size === 0) return;
    const start = this.#outside.open(part.id);
    if (start === undefined) return;
    const event: OutputEvent = { ...part, type: 'outputArrived', job: start.job, node: start.node };
    for (const watcher of watchers.values()) this.#outside.context.send(watcher, event);
  }

  #follow(id: AttemptId): void {
    const node = this.#outside.open(id)?.node;
    if (node !== undefined) this.#outside.context.send(this.#outside.executor(node), { type: 'watchOutput', id });
  }

  #unfollow(id: AttemptId): void {
    this.#followed.delete(id);
    const node = this.#outside.open(id)?.node;
    if (node !== undefined) this.#outside.context.send(this.#outside.executor(node), { type: 'unwatchOutput', id });
  }

  #followAll(node: NodeName): void {
    const isWanted = this.#ofAll.size > 0;
    this.#outside.context.send(this.#outside.executor(node), { type: 'watchAllOutput', isWanted });
  }
}
