import { BlockList, isIP } from 'node:net';
import { type MonoMs, monoMs, type NodeName } from '../../../src/common/units.ts';
import type { LoginConfig } from '../../../src/config/login.ts';
import { isLoopback } from '../../../src/platform/loopback.ts';
import type { Context } from '../../../src/runtime/types.ts';
import { type AccessReads, ownTokenName } from '../../../src/state/access/access.ts';
import type { TokenRule } from '../../../src/state/access/records.ts';
import type { LeadershipEvent } from '../../log/protocol.ts';
import type { Consistency } from '../server/consistency.ts';
import type { Writes } from '../server/writes.ts';
import { type AccessView, hashOf, isOwnHost } from './authentication.ts';

interface AccessConfig {
  readonly httpAddress: { readonly host: string };
  /** Host names under which a proxy reaches this server, in lower case. */
  readonly httpNames: readonly string[];
  /** `--insecure-open`: other machines may use the API without a token. */
  readonly insecureOpen: boolean;
  readonly runsAsRoot: boolean;
  /** The certificate for HTTPS. Null for plain HTTP. */
  readonly tls: object | null;
  readonly login: LoginConfig;
}

/**
 * Decides whether this server requires tokens. That depends on its address, the cluster's setting, and whether the
 * cluster was created with open access.
 */
export class TokenRequirement implements AccessView {
  readonly isReachable: boolean;
  readonly isTls: boolean;
  readonly newSecret: () => string;
  publicUrl: string;
  /**
   * Whether people can log in with single sign-on or through a proxy. Tokens are then required, because everybody would
   * otherwise have all permissions.
   */
  readonly #hasPeople: boolean;
  readonly #proxies: BlockList | null;
  readonly #context: Pick<Context<never>, 'log' | 'gauge'>;
  readonly #reads: AccessReads;
  readonly #insecureOpen: boolean;
  readonly #names: readonly string[];
  /**
   * Whether the cluster was created with open access, which means that tokens are not required by default. Null if this
   * server doesn't belong to a cluster yet.
   */
  #founded: 'open' | 'closed' | null = null;
  #wasOpen: boolean | null = null;
  /**
   * True if every user of the machine could run commands as root when no token is required. That is the case if the
   * node runs as root and only listens on a local address. False after a warning about this was logged.
   */
  #isRootOpen: boolean;
  /**
   * The cluster's setting for which servers require tokens. It is cached because every request needs it. Undefined if
   * the setting may have changed since it was read.
   */
  #cachedRule: TokenRule | null | undefined;

  constructor(
    context: Pick<Context<never>, 'log' | 'gauge'>,
    reads: AccessReads,
    { httpAddress, httpNames, insecureOpen, runsAsRoot, tls, login }: AccessConfig,
    newSecret: () => string,
  ) {
    this.#context = context;
    this.#reads = reads;
    this.#insecureOpen = insecureOpen;
    this.#names = httpNames;
    this.isReachable = !isLoopback(httpAddress.host);
    this.isTls = tls !== null;
    this.#isRootOpen = runsAsRoot && !this.isReachable;
    this.newSecret = newSecret;
    this.publicUrl = login.publicUrl;
    this.#hasPeople = login.oidc !== null || login.trustedProxies.length > 0;
    this.#proxies = login.trustedProxies.length === 0 ? null : networksOf(login.trustedProxies);
  }

  isTrustedProxy(address: string): boolean {
    const version = isIP(address);
    return this.#proxies !== null && version > 0 && this.#proxies.check(address, version === 4 ? 'ipv4' : 'ipv6');
  }

  invalidateRule(): void {
    this.#cachedRule = undefined;
  }

  #loggedRule(): TokenRule | null {
    if (this.#cachedRule === undefined) this.#cachedRule = this.#reads.rule();
    return this.#cachedRule;
  }

  rule(): TokenRule | 'off' {
    return this.#loggedRule() ?? (this.#founded === 'closed' ? 'reachable' : 'off');
  }

  areTokensRequired(): boolean | null {
    if (this.#insecureOpen) return false;
    if (this.#hasPeople) return true;
    const rule = this.#loggedRule();
    if (rule === 'everywhere') return true;
    if (!this.isReachable) return false;
    return rule === 'reachable' || (this.#founded === null ? null : this.#founded === 'closed');
  }

  /**
   * Whether the server accepts this host name. Clusters that an older release has created accept all host names, as
   * they did in that release.
   */
  isKnownHost(host: string): boolean {
    if (this.isReachable || isOwnHost(host, this.#names)) return true;
    return this.rule() === 'off' ? this.#founded === 'open' : this.areTokensRequired() === true;
  }

  leadershipChanged({ access }: LeadershipEvent): void {
    this.#founded = access ?? null;
    this.warnIfOpen();
    if (!this.#isRootOpen || this.areTokensRequired() !== false) return;
    this.#isRootOpen = false;
    this.#context.log.warn(
      'ALL USERS OF THIS MACHINE CAN RUN COMMANDS AS ROOT: this node runs as root, and requires no token on its local address',
      { mend: 'carillon tokens require --everywhere' },
    );
  }

  /** Logs a warning if anybody who can reach the API has all permissions. Must be called every second. */
  warnIfOpen(): void {
    const isOpen = this.isReachable && this.areTokensRequired() === false;
    if (isOpen === this.#wasOpen) return;
    this.#wasOpen = isOpen;
    this.#context.gauge('api_open_to_network', isOpen ? 1 : 0);
    if (!isOpen) return;
    this.#context.log.warn(
      'THE API IS OPEN TO THE NETWORK WITHOUT A TOKEN: anyone who can connect to it can run commands on all machines of the cluster',
      { mend: this.#insecureOpen ? 'start the node without --insecure-open' : 'carillon tokens require' },
    );
  }
}

/** Stores the token for command line tools on the same machine in a file. */
export interface TokenSecretStore {
  /** Reads the token. Returns null if there is none. */
  read(): string | null;
  /** Writes the token to its file. Throws if that fails. */
  write(secret: string): void;
}

/**
 * If the file with the token could not be written, how long to wait before trying again. The cause usually persists.
 */
const FILE_RETRY_MS = 600_000;

interface Dependencies {
  readonly access: TokenRequirement;
  readonly reads: AccessReads;
  readonly consistency: Consistency;
  readonly writes: Pick<Writes, 'changeAccess'>;
}

/**
 * An admin token for command line tools on the server's own machine. It is stored in a file that only the server's user
 * can read. This isn't a risk, because that user can read the whole state anyway. The token is created when tokens are
 * required, and again if it was revoked.
 */
export class OwnToken {
  readonly #context: Pick<Context<never>, 'log' | 'wallNow' | 'monoNow'>;
  readonly #name: string;
  readonly #file: TokenSecretStore;
  readonly #dependencies: Dependencies;
  #hash: string | null = null;
  #isBusy = false;
  #isStarting = true;
  #notBeforeMs: MonoMs = monoMs(0);

  constructor(
    context: Pick<Context<never>, 'log' | 'wallNow' | 'monoNow'>,
    nodeName: NodeName,
    file: TokenSecretStore,
    dependencies: Dependencies,
  ) {
    this.#context = context;
    this.#name = ownTokenName(nodeName);
    this.#file = file;
    this.#dependencies = dependencies;
  }

  /**
   * Whether a server that has just started still has to create the token. Only the first try counts, so that a server
   * which can't save the token still serves everybody else.
   */
  get isAwaited(): boolean {
    return this.#isStarting && this.#isMissing();
  }

  /** Creates the token if it is needed and doesn't exist. Must be called every second. */
  ensure(): void {
    const { access, consistency } = this.#dependencies;
    if (!this.#isMissing()) {
      // A server that doesn't belong to a cluster yet doesn't know whether it needs the token.
      if (access.areTokensRequired() !== null) this.#isStarting = false;
      return;
    }
    if (this.#isBusy) return;
    if (this.#context.monoNow() < this.#notBeforeMs) return;
    this.#isBusy = true;
    // Another server may have just stored the token, and this server may not have applied that change yet.
    consistency.awaitConsistency((isReached) => {
      if (isReached && !this.#isKnown()) this.#make();
      else this.#isBusy = false;
    });
  }

  #isMissing(): boolean {
    return this.#dependencies.access.areTokensRequired() === true && !this.#isKnown();
  }

  #isKnown(): boolean {
    if (this.#hash === null) {
      const secret = this.#file.read();
      this.#hash = secret === null ? '' : hashOf(secret);
    }
    return this.#dependencies.reads.token(this.#hash) !== undefined;
  }

  #make(): void {
    const { access, reads, writes } = this.#dependencies;
    const secret = access.newSecret();
    const hash = hashOf(secret);
    const before = reads.tokens().filter(({ name }) => name === this.#name);
    const token = { hash, name: this.#name, role: 'admin', jobs: '', expiresAtMs: null } as const;
    const change = { type: 'setToken', token: { ...token, createdAtMs: this.#context.wallNow() } } as const;
    writes.changeAccess(change, (outcome) => {
      this.#isBusy = false;
      this.#isStarting = false;
      if (!outcome.ok) return;
      try {
        this.#file.write(secret);
      } catch (error) {
        const reason = error instanceof Error ? error.message : String(error);
        this.#context.log.error("the token for this machine's users could not be saved", { reason });
        this.#notBeforeMs = monoMs(this.#context.monoNow() + FILE_RETRY_MS);
        writes.changeAccess({ type: 'removeToken', hash, name: this.#name }, () => undefined);
        return;
      }
      this.#hash = hash;
      for (const old of before)
        writes.changeAccess({ type: 'removeToken', hash: old.hash, name: old.name }, () => undefined);
    });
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
