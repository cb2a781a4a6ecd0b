import { type MonoMs, monoMs, type NodeName } from '../../../src/common/units.ts';
import type { Context } from '../../../src/runtime/types.ts';
import { type AccessReads, ownTokenName } from '../../../src/state/access/access.ts';
import type { Consistency } from '../server/consistency.ts';
import type { Writes } from '../server/writes.ts';
import { type AccessView, hashOf } from './authentication.ts';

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

/** Gets null if the token can't be created now. */
type Provided = (secret: string | null) => void;

interface Dependencies {
  readonly access: Pick<AccessView, 'areTokensRequired' | 'newSecret'>;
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
  /** Undefined until the file is read. */
  #secret: string | null | undefined;
  /** Those who wait for the token while it is being created. */
  readonly #waiting: Provided[] = [];
  /** The hash of the secret in the login link. Null if there is none, or if it was used. */
  #linkHash: string | null = null;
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
    if (!this.#isMissing()) this.#isStarting = false;
    else if (this.#waiting.length === 0 && this.#context.monoNow() >= this.#notBeforeMs) this.provide(() => undefined);
  }

  /** Passes the secret to `done`, even if tokens aren't required yet. */
  provide(done: Provided): void {
    const known = this.#known();
    if (known !== null) {
      done(known);
      return;
    }
    this.#waiting.push(done);
    if (this.#waiting.length > 1) return;
    // Another server may have just stored the token, and this server may not have applied that change yet.
    this.#dependencies.consistency.awaitConsistency((isReached) => {
      if (isReached && this.#known() === null) this.#make();
      else this.#provided();
    });
  }

  /**
   * Returns the secret of a link that logs a browser in with this token. It only works once, because other users can
   * read it in the process list if a terminal passes it to the browser.
   */
  newLinkSecret(): string {
    const secret = this.#dependencies.access.newSecret();
    this.#linkHash = hashOf(secret);
    return secret;
  }

  useLinkSecret(secret: string): boolean {
    const isValid = hashOf(secret) === this.#linkHash;
    if (isValid) this.#linkHash = null;
    return isValid;
  }

  #isMissing(): boolean {
    return this.#dependencies.access.areTokensRequired() && this.#known() === null;
  }

  /** Returns the secret if the cluster accepts it. */
  #known(): string | null {
    if (this.#secret === undefined) this.#secret = this.#file.read();
    const secret = this.#secret;
    return secret !== null && this.#dependencies.reads.token(hashOf(secret)) !== undefined ? secret : null;
  }

  #provided(): void {
    const secret = this.#known();
    for (const done of this.#waiting.splice(0)) done(secret);
  }

  #make(): void {
    const { access, reads, writes } = this.#dependencies;
    const secret = access.newSecret();
    const before = reads.tokens().filter(({ name }) => name === this.#name);
    const token = { hash: hashOf(secret), name: this.#name, role: 'admin', jobs: '', expiresAtMs: null } as const;
    const change = { type: 'setToken', token: { ...token, createdAtMs: this.#context.wallNow() } } as const;
    writes.changeAccess(change, (outcome) => {
      this.#isStarting = false;
      if (outcome.ok) {
        const unused = this.#save(secret) ? before : [token];
        for (const { hash, name } of unused) writes.changeAccess({ type: 'removeToken', hash, name }, () => undefined);
      }
      this.#provided();
    });
  }

  #save(secret: string): boolean {
    try {
      this.#file.write(secret);
      this.#secret = secret;
      return true;
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.#context.log.error("the token for this machine's users could not be saved", { reason });
      this.#notBeforeMs = monoMs(this.#context.monoNow() + FILE_RETRY_MS);
      return false;
    }
  }
}
