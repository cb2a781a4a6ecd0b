import { appendFileSync, existsSync, mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { singleKey } from '../../../src/state/machine/keys.ts';
import { takeDataDirectory } from '../../../src/store/data-directory.ts';
import { lmdbStores } from '../../../src/store/lmdb-store.ts';
import { type Store, StoreDamaged, type StoreName, type StorePort } from '../../../src/store/port.ts';
import { type CheckStores, type DamagedStore, hasStore } from '../../../src/store/store-check.ts';

const stampOf = (now: Date): string => now.toISOString().replace(/[-:]|\..*/g, '');

/** The file that records each repair of the data directory, with the bytes that it removed. */
const JOURNAL = 'recover.log';

const PLACE_IN_ETCD = singleKey('mark').slice();

/** The data directory of a stopped node. It is locked, so that no node can start with it in the meantime. */
export class StoppedNode {
  readonly directory: string;
  readonly #damaged: readonly DamagedStore[];
  readonly #release: () => void;
  readonly #stores: StorePort;
  readonly #open = new Map<StoreName, Store>();

  /** Throws `DataDirectoryError` if a node is running with this directory. */
  constructor(directory: string, checkStores: CheckStores) {
    this.directory = directory;
    this.#release = takeDataDirectory(directory);
    this.#stores = lmdbStores(directory);
    try {
      this.#damaged = checkStores(directory);
    } catch (error) {
      this.#release();
      throw error;
    }
  }

  /**
   * Moves the log and the state to another directory, so that the node starts as a new server. Returns that directory.
   */
  static setAside(directory: string, now: Date): string {
    const release = takeDataDirectory(directory);
    try {
      const aside = join(directory, `before-${stampOf(now)}`);
      mkdirSync(aside, { mode: 0o750 });
      for (const name of ['log', 'state', 'snapshot']) {
        if (existsSync(join(directory, name))) renameSync(join(directory, name), join(aside, name));
      }
      return aside;
    } finally {
      release();
    }
  }

  /**
   * Whether the server runs with `--log=etcd`. Such a server has a state but no log, and its state stores the mark of
   * the last applied entry.
   */
  get isOfEtcd(): boolean {
    if (this.hasLog || this.problemOf('state') !== null) return false;
    return this.state?.get(PLACE_IN_ETCD) !== undefined;
  }

  /** Why a store can't be opened. Null if it can be opened or doesn't exist. */
  problemOf(name: DamagedStore['name']): string | null {
    return this.#damaged.find((damaged) => damaged.name === name)?.problem ?? null;
  }

  get hasLog(): boolean {
    return hasStore(this.directory, 'log');
  }

  /** Throws `StoreDamaged`. */
  get log(): Store {
    return this.#store('log');
  }

  /** Whether there is a state, even if it can't be opened. */
  get hasState(): boolean {
    return hasStore(this.directory, 'state');
  }

  /** The store of the state. Null if there is none, and the node will build it from the log. Throws `StoreDamaged`. */
  get state(): Store | null {
    return this.hasState ? this.#store('state') : null;
  }

  /** Moves a store to another directory, so that a new one can be created. Returns that directory. */
  async setStoreAside(name: 'log' | 'state', now: Date): Promise<string> {
    const store = this.#open.get(name);
    if (store !== undefined) await new Promise<void>((resolve) => store.close(resolve));
    this.#open.delete(name);
    const aside = join(this.directory, `${name}.before-${stampOf(now)}`);
    if (existsSync(join(this.directory, name))) renameSync(join(this.directory, name), aside);
    return aside;
  }

  /** Creates a new log, after the old one was moved. */
  openNewLog(): Store {
    const log = this.#stores.open('log', 'write');
    this.#open.set('log', log);
    return log;
  }

  note(now: Date, text: string): void {
    appendFileSync(join(this.directory, JOURNAL), `${now.toISOString()} ${text}\n`, { mode: 0o640, flush: true });
  }

  close(): void {
    for (const store of this.#open.values()) store.close();
    this.#release();
  }

  #store(name: 'log' | 'state'): Store {
    const known = this.#open.get(name);
    if (known !== undefined) return known;
    const problem = this.problemOf(name);
    if (problem !== null) throw new StoreDamaged(problem);
    const store = this.#stores.open(name, 'write');
    this.#open.set(name, store);
    return store;
  }
}
