import type { NodeName } from '../../src/common/units.ts';
import { isLoopback } from '../../src/platform/loopback.ts';
import { openStoredSecret, type SecretKeys } from '../../src/security/secret-keys.ts';
import type { AttemptStart, StartSecrets } from '../../src/state/machine/changes.ts';
import { outboundTag } from '../../src/state/nodes/targets.ts';
import type { SecretRecord } from '../../src/state/secrets/records.ts';
import { findReferencedSecrets } from '../../src/state/secrets/stored-secrets.ts';
import type { Member } from '../membership/protocol.ts';

interface DeliveryOptions {
  readonly nodeName: NodeName;
  readonly sealsLinks?: boolean;
}

/**
 * Adds the values of secrets to the message that starts an attempt. If a secret can't be sent or decrypted, adds the
 * reason instead, which becomes the error of the attempt.
 */
export class SecretDelivery {
  readonly #options: DeliveryOptions;
  readonly #keys: SecretKeys;
  readonly #findSecret: (name: string) => SecretRecord | undefined;
  /**
   * The nodes that may get secrets even if the links between nodes aren't encrypted: those on this machine, and outbound
   * agents that are connected to this server with TLS. The address of an outbound agent proves nothing.
   */
  #safe: ReadonlySet<NodeName> = new Set();

  constructor(options: DeliveryOptions, keys: SecretKeys, findSecret: (name: string) => SecretRecord | undefined) {
    this.#options = options;
    this.#keys = keys;
    this.#findSecret = findSecret;
  }

  setMembers(members: readonly Pick<Member, 'name' | 'address' | 'tags'>[]): void {
    const isSafe = ({ address, tags }: (typeof members)[number]): boolean =>
      tags[outboundTag] === undefined ? isLoopback(address) : tags[outboundTag] === this.#options.nodeName;
    this.#safe = new Set(members.filter(isSafe).map(({ name }) => name));
  }

  attachSecrets(start: AttemptStart): AttemptStart {
    const names = findReferencedSecrets(start);
    if (names.length === 0) return start;
    return { ...start, secrets: this.#secretsFor(start, names) };
  }

  #secretsFor({ node }: AttemptStart, names: readonly string[]): StartSecrets {
    const failed = (problem: string): StartSecrets => ({ values: {}, problem });
    const { nodeName, sealsLinks = false } = this.#options;
    if (!sealsLinks && node !== nodeName && !this.#safe.has(node)) {
      return failed(
        `secrets are only sent to ${node} over encrypted connections: start all nodes with the same --encrypt KEY, or each with its own --join-token-file`,
      );
    }
    this.#keys.look();
    const values = new Map<string, string>();
    for (const name of names) {
      const opened = openStoredSecret(this.#keys, name, this.#findSecret(name), nodeName);
      if (!opened.ok) return failed(opened.problem);
      values.set(name, opened.value);
    }
    return { values: Object.fromEntries(values), problem: '' };
  }
}
