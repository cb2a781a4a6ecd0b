import { BlockList, isIP } from 'node:net';
import type { LoginConfig } from '../../../src/config/login.ts';
import type { LocalSockets } from '../../../src/platform/local-sockets.ts';
import { isLoopback } from '../../../src/platform/loopback.ts';
import type { Context } from '../../../src/runtime/types.ts';
import type { AccessReads } from '../../../src/state/access/access.ts';
import { type AccessView, isOwnHost } from './authentication.ts';

interface AccessConfig {
  readonly httpAddress: { readonly host: string };
  /** Host names under which a proxy reaches this server, in lower case. */
  readonly httpNames: readonly string[];
  readonly insecureOpen: boolean;
  /** The certificate for HTTPS. Null for plain HTTP. */
  readonly tls: object | null;
  readonly login: LoginConfig;
}

export interface AccessPorts {
  /** Returns the secret of a new token. It must not be predictable. */
  readonly newSecret: () => string;
  /** Returns null if the system can't tell who is calling. */
  readonly openLocalSockets: () => LocalSockets | null;
}

/**
 * Decides whether this server requires tokens. It does, except during the first steps: on loopback, until somebody has
 * created a token or set up a login, root and the node's user need none. They could read the data directory anyway.
 */
export class TokenRequirement implements AccessView {
  readonly isReachable: boolean;
  readonly isOpenToAll: boolean;
  readonly isTls: boolean;
  readonly newSecret: () => string;
  publicUrl: string;
  readonly #proxies: BlockList | null;
  readonly #reads: AccessReads;
  readonly #names: readonly string[];
  /** Null unless the first steps last. */
  #sockets: LocalSockets | null;
  /** Whether the state may have ended the first steps since it was last read. */
  #isOutdated = false;

  constructor(
    context: Pick<Context<never>, 'log' | 'gauge'>,
    reads: AccessReads,
    config: AccessConfig,
    ports: AccessPorts,
  ) {
    const { httpAddress, httpNames, insecureOpen, tls, login } = config;
    this.#reads = reads;
    this.#names = httpNames;
    this.isReachable = !isLoopback(httpAddress.host);
    this.isOpenToAll = insecureOpen;
    this.isTls = tls !== null;
    this.newSecret = ports.newSecret;
    this.publicUrl = login.publicUrl;
    this.#proxies = login.trustedProxies.length === 0 ? null : networksOf(login.trustedProxies);
    const hasLogin = login.oidc !== null || this.#proxies !== null;
    const hasFirstSteps = !this.isReachable && !insecureOpen && !hasLogin && !reads.hasEndedFirstSteps();
    this.#sockets = hasFirstSteps ? ports.openLocalSockets() : null;
    const isOpenToNetwork = insecureOpen && this.isReachable;
    context.gauge('api_open_to_network', isOpenToNetwork ? 1 : 0);
    if (isOpenToNetwork)
      context.log.warn(
        'THE API IS OPEN TO THE NETWORK WITHOUT A TOKEN: anyone who can connect to it can run commands on all machines of the cluster',
        { mend: 'start the node without --insecure-open' },
      );
  }

  isTrustedProxy(address: string): boolean {
    const version = isIP(address);
    return this.#proxies !== null && version > 0 && this.#proxies.check(address, version === 4 ? 'ipv4' : 'ipv6');
  }

  stateChanged(): void {
    this.#isOutdated = true;
  }

  /** Finds out who is calling. Null after the first steps, because that no longer matters. */
  localSockets(): LocalSockets | null {
    if (this.#sockets !== null && this.#isOutdated && this.#reads.hasEndedFirstSteps()) this.#sockets = null;
    this.#isOutdated = false;
    return this.#sockets;
  }

  areTokensRequired(): boolean {
    return !this.isOpenToAll && this.localSockets() === null;
  }

  isKnownHost(host: string): boolean {
    return this.isReachable || this.areTokensRequired() || isOwnHost(host, this.#names);
  }
}

function networksOf(addresses: readonly string[]): BlockList {
  const list = new BlockList();
  for (const text of addresses) {
    const [address = '', length] = text.split('/');
    const version = isIP(address) === 4 ? 'ipv4' : 'ipv6';
    list.addSubnet(address, length === undefined ? (version === 'ipv4' ? 32 : 128) : Number(length), version);
  }
  return list;
}
