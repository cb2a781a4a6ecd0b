import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { Prng } from '../../../../bench/support/prng.ts';
import { readBootId } from '../../../../src/platform/boot-id.ts';
import { restoreCheckpoint } from '../../../../src/store/lmdb-checkpoint.ts';
import { lmdbStores } from '../../../../src/store/lmdb-store.ts';
import type { Store, StoreWrite } from '../../../../src/store/port.ts';
import { needsProc } from '../../../support/processes/programs.ts';
import { sampleOf } from '../../../support/sample.ts';

const files = ['data.mdb', 'anchor'] as const;
/** A disk writes a sector completely or not at all. */
const sectorBytes = 512;

type Model = ReadonlyMap<string, string>;
type Image = Readonly<Record<(typeof files)[number], Buffer>>;

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (value: Uint8Array): string => new TextDecoder().decode(value);

/**
 * A store on a simulated disk. If the machine crashes, flushed sectors are retained, and any other sector may be lost.
 */
class Machine {
  readonly #root = mkdtempSync(join(tmpdir(), 'carillon-checkpoint-'));
  readonly #random: Prng;
  #lives = 0;
  #store: Store;
  #now: Model = new Map();
  /**
   * The content that a crash can't remove, and the files as far as they were flushed. If the data of a flush is on
   * disk, but perhaps not its checkpoint, the content after a crash may also be `#flushing`.
   */
  #durable: { readonly model: Model; readonly image: Image };
  #flushing: Model | null = null;

  constructor(random: Prng) {
    this.#random = random;
    this.#store = this.#open();
    this.#durable = { model: this.#now, image: this.#image() };
  }

  get #path(): string {
    return join(this.#root, String(this.#lives), 'state');
  }

  #open(): Store {
    return lmdbStores(join(this.#root, String(this.#lives)), { mapSizeBytes: 64 << 20 }).open('state', 'write');
  }

  #image(): Image {
    return { 'data.mdb': readFileSync(join(this.#path, 'data.mdb')), anchor: readFileSync(join(this.#path, 'anchor')) };
  }

  content(): Model {
    const found = new Map<string, string>();
    this.#store.range({ from: null, to: null }, (key, value) => {
      found.set(text(key), text(value));
      return undefined;
    });
    return found;
  }

  publishSome(): void {
    const next = new Map(this.#now);
    const writes: StoreWrite[] = [];
    for (let count = this.#random.below(60) + 1; count > 0; count -= 1) {
      const key = `key ${this.#random.below(300)}`;
      const value =
        this.#random.below(4) === 0 ? null : `${this.#random.below(1_000)}`.repeat(this.#random.below(900) + 1);
      writes.push({ key: bytes(key), value: value === null ? null : bytes(value) });
      if (value === null) next.delete(key);
      else next.set(key, value);
    }
    this.#store.publish(writes);
    this.#now = next;
  }

  /** Changes the store while the flush is in progress. */
  async flush(until: 'end' | 'data' | 'anchor'): Promise<void> {
    const model = this.#now;
    const image = this.#image();
    const done = new Promise<Error | null>((resolve) => this.#store.makeDurable(resolve));
    for (let count = this.#random.below(4); count > 0; count -= 1) this.publishSome();
    expect(await done).toBeNull();
    if (until === 'end') {
      this.#durable = { model, image: { ...image, anchor: this.#image().anchor } };
    } else if (until === 'data') {
      // The anchor is only written after the data was flushed, so it is still the old one.
      writeFileSync(join(this.#path, 'anchor'), this.#durable.image.anchor);
    } else {
      this.#flushing = model;
      this.#durable = { ...this.#durable, image: { ...image, anchor: this.#durable.image.anchor } };
    }
  }

  /** The process is killed, but everything that it has written remains, unless the system can't tell this from a crash. */
  kill(): void {
    this.#store.close();
    restoreCheckpoint(this.#path, readBootId());
    this.#store = this.#open();
    if (readBootId() === '') this.#now = this.#durable.model;
    expect(this.content()).toEqual(this.#now);
    this.#durable = { model: this.#now, image: this.#image() };
  }

  /** The machine crashes. Each sector that was not flushed has either its new or its old content. */
  crash(): void {
    const last = this.#image();
    this.#store.close();
    const after = Object.fromEntries(files.map((file) => [file, this.#torn(this.#durable.image[file], last[file])]));
    this.#lives += 1;
    mkdirSync(this.#path, { recursive: true });
    for (const file of files) writeFileSync(join(this.#path, file), after[file] ?? '');
    restoreCheckpoint(this.#path, 'another boot');
    this.#store = this.#open();
    const found = this.content();
    const possible = [this.#durable.model, ...(this.#flushing === null ? [] : [this.#flushing])];
    expect(possible.map((model) => JSON.stringify([...model].sort()))).toContain(JSON.stringify([...found].sort()));
    this.#now = found;
    this.#flushing = null;
    this.#durable = { model: found, image: this.#image() };
  }

  #torn(durable: Buffer, last: Buffer): Buffer {
    const result = Buffer.from(last);
    const share = this.#random.below(5);
    for (let at = 0; at < durable.length; at += sectorBytes) {
      if (this.#random.below(4) >= share) durable.copy(result, at, at, at + sectorBytes);
    }
    // Lost sectors after the old end of the file contain zeros.
    for (let at = durable.length; at < result.length; at += sectorBytes) {
      if (this.#random.below(4) >= share) result.fill(0, at, at + sectorBytes);
    }
    return result;
  }

  end(): void {
    this.#store.close();
    rmSync(this.#root, { recursive: true });
  }
}

describe('the checkpoint of an LMDB store', () => {
  it.each(sampleOf([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11], 4))(
    'is restored after a machine crash: seed %i',
    async (seed) => {
      const random = new Prng(seed);
      const machine = new Machine(random);
      for (let step = 0; step < 60; step += 1) {
        const drawn = random.below(10);
        if (drawn < 5) machine.publishSome();
        else if (drawn < 7) await machine.flush('end');
        else if (drawn < 8) machine.kill();
        else {
          if (random.below(3) > 0) await machine.flush(random.below(2) === 0 ? 'data' : 'anchor');
          machine.crash();
        }
      }
      machine.end();
    },
  );

  it('is restored after a failed flush, even if the machine was not restarted', needsProc, async () => {
    const directory = mkdtempSync(join(tmpdir(), 'carillon-checkpoint-'));
    const path = join(directory, 'state');
    const store = lmdbStores(directory, { mapSizeBytes: 16 << 20 }).open('state', 'write');
    store.publish([{ key: bytes('a'), value: bytes('1') }]);
    expect(await new Promise((resolve) => store.makeDurable(resolve))).toBeNull();
    store.publish([{ key: bytes('a'), value: bytes('2') }]);
    store.close();
    writeFileSync(join(path, 'distrusted'), '');
    restoreCheckpoint(path, readBootId());
    const again = lmdbStores(directory, { mapSizeBytes: 16 << 20 }).open('state', 'write');
    expect(text(again.get(bytes('a')) ?? bytes(''))).toBe('1');
    again.publish([{ key: bytes('a'), value: bytes('3') }]);
    again.close();
    restoreCheckpoint(path, readBootId());
    const last = lmdbStores(directory, { mapSizeBytes: 16 << 20 }).open('state', 'write');
    expect(text(last.get(bytes('a')) ?? bytes(''))).toBe('3');
    last.close();
    rmSync(directory, { recursive: true });
  });

  it('the checkpoint of an LMDB store is read from the undamaged slot', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'carillon-checkpoint-'));
    const path = join(directory, 'state');
    const store = lmdbStores(directory, { mapSizeBytes: 16 << 20 }).open('state', 'write');
    const flush = async (): Promise<void> => {
      expect(await new Promise((resolve) => store.makeDurable(resolve))).toBeNull();
    };
    store.publish([{ key: bytes('a'), value: bytes('1') }]);
    await flush();
    const data = join(directory, 'data');
    copyFileSync(join(path, 'data.mdb'), data);
    const before = readFileSync(join(path, 'anchor'));
    store.publish([{ key: bytes('a'), value: bytes('2') }]);
    await flush();
    const torn = readFileSync(join(path, 'anchor'));
    store.close();
    const changed = torn.findIndex((byte, at) => byte !== before[at]);
    torn.fill(0, changed + 100, changed + 1_000);
    writeFileSync(join(path, 'anchor'), torn);
    copyFileSync(data, join(path, 'data.mdb'));
    restoreCheckpoint(path, 'another boot');
    const again = lmdbStores(directory, { mapSizeBytes: 16 << 20 }).open('state', 'write');
    expect(text(again.get(bytes('a')) ?? bytes(''))).toBe('1');
    again.close();
    rmSync(directory, { recursive: true });
  });
});
