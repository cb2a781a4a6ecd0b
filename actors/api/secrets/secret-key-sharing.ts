import type { NodeName } from '../../../src/common/units.ts';
import type { Timers } from '../../../src/runtime/callback-timers.ts';
import type { Context, Ref } from '../../../src/runtime/types.ts';
import { type ClusterKey, keyIdText } from '../../../src/security/keyring.ts';
import { newSecretsKey, type SecretKeys } from '../../../src/security/secret-keys.ts';
import { secretKeysTag } from '../../../src/state/nodes/targets.ts';
import type { ClusterView } from '../nodes/cluster-view.ts';
import type { ApiCommand, SharedSecretKeys, ShareSecretKeys } from '../protocol.ts';

interface SharingOptions {
  readonly nodeName: NodeName;
  /** Whether messages between nodes are encrypted. If not, keys are not shared. */
  readonly encrypted: boolean;
}

type World = Pick<Context<never>, 'ask' | 'log'>;

const REPLY_TIMEOUT_MS = 3_000;
const POLL_MS = 100;
/**
 * Maximum number of checks whether most servers have received a new key. They usually receive it within two seconds.
 */
const MAX_POLLS = 100;

/**
 * Creates and distributes the keys that encrypt secrets, if no key file is configured. The leader creates the first
 * key, and the other servers fetch it. If two leaders have each created a key, all servers end up with both keys.
 */
export class SecretKeySharing {
  readonly #context: World;
  readonly #options: SharingOptions;
  readonly #keys: SecretKeys;
  readonly #cluster: ClusterView;
  readonly #timers: Pick<Timers, 'after'>;
  readonly #announce: () => void;
  #isFetching = false;

  constructor(
    context: World,
    options: SharingOptions,
    keys: SecretKeys,
    others: { readonly cluster: ClusterView; readonly timers: Pick<Timers, 'after'>; readonly announce: () => void },
  ) {
    this.#context = context;
    this.#options = options;
    this.#keys = keys;
    this.#cluster = others.cluster;
    this.#timers = others.timers;
    this.#announce = others.announce;
  }

  /** Returns this server's keys to another server that has requested them. */
  share({ make }: ShareSecretKeys): SharedSecretKeys {
    if (!this.#options.encrypted) return { keys: [] };
    if (make) this.#makeKey();
    return { keys: this.#keys.own };
  }

  /** Must be called every second. If another server has a key that this one doesn't have, fetches it. */
  look(): void {
    if (this.#isFetching || !this.#mayShare()) return;
    const known = new Set(this.#keys.ids);
    const source = this.#otherServers().find(({ status, tags }) => {
      const ids = (tags[secretKeysTag] ?? '').split(',').filter((id) => id !== '');
      return status === 'alive' && ids.some((id) => !known.has(id));
    });
    if (source !== undefined) this.#fetch(source.name, false);
  }

  /**
   * Makes sure that there is a key: the leader creates it, and other servers fetch it. Calls `done` when most servers
   * have the key, or after a time limit.
   */
  provideKey(done: () => void): void {
    if (!this.#mayShare()) {
      done();
      return;
    }
    this.#makeKey();
    const poll = (left: number): void => {
      const id = this.#keys.sealingId;
      const leader = this.#cluster.leader();
      if (left === 0 || (id !== null && this.#cluster.hasKeyMajority(id))) {
        done();
        return;
      }
      if (id === null && leader !== null && leader !== this.#options.nodeName && !this.#isFetching)
        this.#fetch(leader, true);
      this.#timers.after(POLL_MS, () => poll(left - 1));
    };
    poll(MAX_POLLS);
  }

  /** Stores the keys of a backup. Calls `done` when the running servers have them, or with the reason why they can't. */
  addKeys(keys: readonly ClusterKey[], done: (problem: string | null) => void): void {
    const added = keys.filter((key) => !this.#keys.ids.includes(keyIdText(key)));
    if (added.length > 0 && !this.#mayShare()) {
      done(
        "these servers don't generate and share the key themselves: add its lines to the --secrets-key-file of each",
      );
      return;
    }
    const problem = this.#keys.addOwn(added.map((key) => Buffer.from(key).toString('base64')));
    this.#announce();
    const poll = (left: number): void => {
      const isShared = added.every((key) => this.#cluster.serversWithoutKey(keyIdText(key)).length === 0);
      if (problem !== null || isShared || left === 0) done(problem);
      else this.#timers.after(POLL_MS, () => poll(left - 1));
    };
    poll(MAX_POLLS);
  }

  #otherServers(): ReturnType<ClusterView['members']> {
    const { nodeName } = this.#options;
    return this.#cluster
      .members()
      .filter(({ name, status, tags }) => name !== nodeName && status !== 'left' && tags.server === 'true');
  }

  #mayShare(): boolean {
    return this.#keys.areOwn && (this.#options.encrypted || this.#otherServers().length === 0);
  }

  #makeKey(): void {
    if (this.#cluster.isLeader() && this.#keys.areOwn && this.#keys.sealingId === null) this.#add([newSecretsKey()]);
  }

  #fetch(node: NodeName, make: boolean): void {
    this.#isFetching = true;
    const api: Ref<ApiCommand> = { actor: 'api', node };
    const message: ShareSecretKeys = { type: 'shareSecretKeys', make };
    this.#context.ask<ApiCommand, SharedSecretKeys>(api, message, REPLY_TIMEOUT_MS, (outcome) => {
      this.#isFetching = false;
      if (outcome.ok) this.#add(outcome.reply.keys);
    });
  }

  #add(keys: readonly string[]): void {
    const problem = this.#keys.addOwn(keys);
    if (problem !== null) this.#context.log.error('the secrets key could not be stored', { reason: problem });
    this.#announce();
  }
}
