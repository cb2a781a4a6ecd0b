import { hkdfSync } from 'node:crypto';
import { assert } from '../common/assert.ts';

/** A cluster key (`--encrypt`, in base64). It has 16, 24 or 32 bytes, as in Serf. */
export type ClusterKey = Uint8Array;

/** Length of a key's id, which identifies the key without revealing it. */
export const KEY_ID_BYTES = 8;
const KEY_LENGTHS = [16, 24, 32];
const NOTHING = new Uint8Array();

export const isClusterKey = (bytes: Uint8Array): boolean => KEY_LENGTHS.includes(bytes.length);

/**
 * Derives an AES-256 key for a particular purpose and salt. The result reveals neither `key` nor other derived keys.
 */
export function deriveKey(key: ClusterKey, salt: Uint8Array, purpose: string): Uint8Array {
  return new Uint8Array(hkdfSync('sha256', key, salt, purpose, 32));
}

export const keyIdOf = (key: ClusterKey): Uint8Array =>
  deriveKey(key, NOTHING, 'carillon key id').slice(0, KEY_ID_BYTES);

/** Deriving an id takes longer than most requests, and the API checks its keys each second. */
const idTexts = new WeakMap<ClusterKey, string>();

/** Returns the key's id as text, for display and for the API. */
export function keyIdText(key: ClusterKey): string {
  const text = idTexts.get(key) ?? Buffer.from(keyIdOf(key)).toString('hex');
  idTexts.set(key, text);
  return text;
}

/** Decodes a key from base64. Returns an empty key if the text is invalid. */
export function keyOfText(written: string): ClusterKey {
  const key = Buffer.from(written, 'base64');
  const bare = (text: string): string => text.replace(/=+$/, '');
  return bare(key.toString('base64')) === bare(written) ? key : new Uint8Array();
}

/**
 * The keys with which this node decrypts messages. It encrypts with one of them, the primary key. Without keys,
 * messages aren't encrypted.
 */
export class Keyring {
  readonly #keys = new Map<bigint, ClusterKey>();
  #primary: { readonly id: Uint8Array; readonly key: ClusterKey } | null = null;

  /** The first key becomes the primary one. */
  constructor(keys: readonly ClusterKey[]) {
    for (const key of keys) this.install(key);
    const [first] = keys;
    if (first !== undefined) this.use(first);
  }

  get primary(): { readonly id: Uint8Array; readonly key: ClusterKey } | null {
    return this.#primary;
  }

  /** Returns all keys in arbitrary order. */
  get keys(): readonly ClusterKey[] {
    return [...this.#keys.values()];
  }

  /** Returns all keys, starting with the primary one. */
  get ordered(): readonly ClusterKey[] {
    const first = this.#primary?.key;
    return first === undefined ? [] : [first, ...this.keys.filter((key) => key !== first)];
  }

  /** Replaces all keys. The first one becomes the primary one. */
  replace(keys: readonly ClusterKey[]): void {
    this.#keys.clear();
    this.#primary = null;
    for (const key of keys) this.install(key);
    const [first] = keys;
    if (first !== undefined) this.use(first);
  }

  /** Adds a key that is accepted from now on. */
  install(key: ClusterKey): void {
    assert(isClusterKey(key), 'an encryption key must have 16, 24 or 32 bytes');
    this.#keys.set(numberOf(keyIdOf(key)), key);
  }

  /** Makes a key the primary one. Returns false if it isn't installed. */
  use(key: ClusterKey): boolean {
    const id = keyIdOf(key);
    if (!this.#keys.has(numberOf(id))) return false;
    this.#primary = { id, key: this.find(id) ?? key };
    return true;
  }

  /** Removes a key. Returns false if it is the primary key, which can't be removed. */
  remove(key: ClusterKey): boolean {
    const id = numberOf(keyIdOf(key));
    if (this.#primary !== null && numberOf(this.#primary.id) === id) return false;
    this.#keys.delete(id);
    return true;
  }

  find(id: Uint8Array): ClusterKey | null {
    return this.#keys.get(numberOf(id)) ?? null;
  }
}

const numberOf = (id: Uint8Array): bigint => new DataView(id.buffer, id.byteOffset, id.length).getBigUint64(0);
