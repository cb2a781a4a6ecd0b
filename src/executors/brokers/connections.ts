export const limits = {
  /** Maximum number of connections for each type of client (`kafka`, `nats`, …). */
  maxConnectionsPerClientKind: 100,
  /** Load balancers silently drop idle connections after some minutes. The next message would then be lost. */
  clientConnectionIdleTimeoutMs: 60_000,
} as const;

export interface ConnectionKind<Settings, Connection> {
  /** Opens a connection. `lost` must be called if the connection ends without a call of `close`. */
  open(settings: Settings, lost: () => void): Promise<Connection>;
  close(connection: Connection): Promise<void>;
  /** Whether the connection holds something that others need, so that it is closed when its last attempt ends. */
  closesAfterUse?(settings: Settings): boolean;
}

interface PooledConnection<Connection> {
  readonly connection: Promise<Connection>;
  users: number;
  isLost: boolean;
  idle: NodeJS.Timeout | null;
}

/**
 * A pool of connections to message brokers and other servers. Attempts with the same settings share a connection. A
 * connection is closed when it has been idle for some time. If it fails, new attempts no longer use it.
 */
export class Connections<Settings, Connection> {
  readonly #kind: ConnectionKind<Settings, Connection>;
  /** The open connections. The least recently used one comes first. */
  readonly #pool = new Map<string, PooledConnection<Connection>>();
  readonly #waiting: (() => void)[] = [];
  /** The connections with `closesAfterUse` that are being closed. */
  readonly #closing = new Map<string, Promise<void>>();

  constructor(kind: ConnectionKind<Settings, Connection>) {
    this.#kind = kind;
  }

  /** Calls `work` with a connection. Rejects as soon as `signal` is aborted. */
  async use<Result>(
    settings: Settings,
    signal: AbortSignal,
    work: (connection: Connection) => Promise<Result>,
  ): Promise<Result> {
    const key = JSON.stringify(settings);
    const kept = await this.#take(key, settings);
    try {
      const worked = kept.connection.then((connection) => {
        // The attempt may have been stopped while the connection was being opened. Nothing must be sent in this case.
        signal.throwIfAborted();
        return work(connection);
      });
      return await Promise.race([worked, rejectionBy(signal)]);
    } catch (error) {
      void this.#retire(key, kept);
      throw error;
    } finally {
      this.#release(key, kept);
      if (!kept.isLost && kept.users === 0 && this.#kind.closesAfterUse?.(settings)) await this.#closeNow(key, kept);
    }
  }

  async #closeNow(key: string, kept: PooledConnection<Connection>): Promise<void> {
    const closed = this.#retire(key, kept);
    this.#closing.set(key, closed);
    await closed;
    this.#closing.delete(key);
  }

  async #take(key: string, settings: Settings): Promise<PooledConnection<Connection>> {
    for (;;) {
      if (this.#closing.has(key)) await this.#closing.get(key);
      const found = this.#pool.get(key);
      if (found !== undefined) {
        this.#pool.delete(key);
        return this.#reserve(key, found);
      }
      if (this.#hasCapacity()) return this.#reserve(key, this.#open(key, settings));
      await new Promise<void>((released) => this.#waiting.push(released));
    }
  }

  #reserve(key: string, kept: PooledConnection<Connection>): PooledConnection<Connection> {
    this.#pool.set(key, kept);
    if (kept.idle !== null) clearTimeout(kept.idle);
    kept.idle = null;
    kept.users += 1;
    return kept;
  }

  #open(key: string, settings: Settings): PooledConnection<Connection> {
    const connection = this.#kind.open(settings, () => void this.#retire(key, kept));
    const kept: PooledConnection<Connection> = { connection, users: 0, isLost: false, idle: null };
    return kept;
  }

  #hasCapacity(): boolean {
    if (this.#pool.size < limits.maxConnectionsPerClientKind) return true;
    const idle = [...this.#pool].find(([, { users }]) => users === 0);
    if (idle === undefined) return false;
    void this.#retire(...idle);
    return true;
  }

  #release(key: string, kept: PooledConnection<Connection>): void {
    kept.users -= 1;
    if (kept.users === 0 && kept.isLost) void this.#close(kept);
    else if (kept.users === 0)
      kept.idle = setTimeout(() => void this.#retire(key, kept), limits.clientConnectionIdleTimeoutMs).unref();
    this.#waiting.shift()?.();
  }

  /** No longer uses the connection for new attempts, and closes it when the current attempts have ended. */
  async #retire(key: string, kept: PooledConnection<Connection>): Promise<void> {
    if (kept.isLost) return;
    kept.isLost = true;
    if (kept.idle !== null) clearTimeout(kept.idle);
    if (this.#pool.get(key) === kept) this.#pool.delete(key);
    if (kept.users === 0) await this.#close(kept);
  }

  async #close({ connection }: PooledConnection<Connection>): Promise<void> {
    // The error is ignored: the connection could not be opened, or is already closed.
    await connection.then((open) => this.#kind.close(open)).catch(() => undefined);
  }
}

export const rejectionBy = (signal: AbortSignal): Promise<never> =>
  new Promise((_resolve, reject) => {
    if (signal.aborted) reject(signal.reason);
    else signal.addEventListener('abort', () => reject(signal.reason), { once: true });
  });
