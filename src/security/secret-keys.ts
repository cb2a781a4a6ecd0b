import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { type ClusterKey, deriveKey, isClusterKey, KEY_ID_BYTES, Keyring, keyIdText, keyOfText } from './keyring.ts';
import { TAG_BYTES } from './sealing.ts';
import { FileChangeDetector } from './tls-files.ts';

/**
 * Where the keys that encrypt secrets come from. New secrets are encrypted with the first key. All keys are used to
 * decrypt.
 */
export interface SecretKeySource {
  /** Path of a file with keys, which is read again when it changes. Empty if there is none. */
  readonly file: string;
  /** The keys from an environment variable or flag. */
  readonly keys: string;
  /**
   * Path of the file in which the servers store keys that they generate themselves. Without it, they don't generate
   * any.
   */
  readonly ownFile?: string;
}

/** File in the data directory with the generated keys. */
export const OWN_SECRET_KEYS_FILE = 'secrets.key';

export const newSecretsKey = (): string => randomBytes(32).toString('base64');

/** Parses a text with one key per line. Returns an error message if it is invalid. */
export function readSecretKeys(text: string): readonly ClusterKey[] | string {
  const keys = text
    .split(/[\s,]+/)
    .filter((written) => written !== '')
    .map(keyOfText);
  if (keys.length > 0 && keys.every(isClusterKey)) return keys;
  return 'expected a key from `carillon keys generate` in each line; the first key encrypts new secrets';
}

/*
 * Format of an encrypted secret: version u8 · id of the key · nonce · ciphertext · tag. The version and the secret's
 * name are authenticated, so that nobody can replace one secret with the encrypted value of another.
 */
const VERSION = 1;
const NONCE_BYTES = 12;
const NONCE_AT = 1 + KEY_ID_BYTES;
const BODY_AT = NONCE_AT + NONCE_BYTES;
const ALGORITHM = 'aes-256-gcm';
const options = { authTagLength: TAG_BYTES };
const associated = (name: string): Uint8Array => Buffer.from(`carillon secret ${VERSION} ${name}`);
const NO_SALT = new Uint8Array();
const cipherKey = (key: ClusterKey): Uint8Array => deriveKey(key, NO_SALT, 'carillon secrets');

/** Returns the id of the key with which a secret was encrypted, for display. */
export const readSealingKeyId = (sealed: Uint8Array): string =>
  Buffer.from(sealed.subarray(1, NONCE_AT)).toString('hex');

export type OpenedSecret =
  | { readonly ok: true; readonly value: string }
  /** `lacksKey`: the secret was encrypted with a key that this server doesn't have. */
  | { readonly ok: false; readonly reason: 'lacksKey' | 'damaged' };

/**
 * Encrypts and decrypts secrets. Configured keys take precedence over those that the servers have generated. Generated
 * keys remain available for decryption, so that existing secrets can still be read if a key is configured later.
 */
export class SecretKeys {
  readonly #file: string;
  readonly #ownFile: string;
  /** Keys from an environment variable or flag. */
  readonly #fixed: readonly ClusterKey[];
  #own: readonly ClusterKey[] = [];
  readonly #look: FileChangeDetector;
  readonly #keyring: Keyring;

  /** `source` is null if there are no keys. */
  constructor(source: SecretKeySource | null) {
    const { file, keys, ownFile = '' } = source ?? { file: '', keys: '' };
    const fixed = readSecretKeys(keys);
    this.#file = file;
    this.#ownFile = ownFile;
    this.#fixed = typeof fixed === 'string' ? [] : fixed;
    this.#look = new FileChangeDetector([file, ownFile].filter((path) => path !== ''));
    this.#keyring = new Keyring(this.#fixed);
    this.look();
  }

  /**
   * Loads the key files if they have changed. Returns an error message if they are invalid; the previous keys remain in
   * use.
   */
  look(): string | null {
    if ((this.#file === '' && this.#ownFile === '') || !this.#look.hasChanged()) return null;
    try {
      const own = this.#ownFile === '' ? [] : readOwnKeys(this.#ownFile);
      const given = this.#file === '' ? this.#fixed : readSecretKeys(readFileSync(this.#file, 'utf8'));
      if (typeof own === 'string') return `${this.#ownFile}: ${own}`;
      if (typeof given === 'string') return `${this.#file}: ${given}`;
      this.#own = own;
      this.#keyring.replace([...given, ...own]);
      return null;
    } catch (error) {
      return error instanceof Error ? error.message : String(error);
    }
  }

  /** Whether the servers generate the key for encryption themselves, because none is configured. */
  get areOwn(): boolean {
    return this.#ownFile !== '' && this.#file === '' && this.#fixed.length === 0;
  }

  /** The generated keys in base64. */
  get own(): readonly string[] {
    return this.#own.map((key) => Buffer.from(key).toString('base64'));
  }

  /** All keys in the format of a key file. */
  get text(): string {
    return this.#keyring.ordered.map((key) => `${Buffer.from(key).toString('base64')}\n`).join('');
  }

  /** Stores keys that the servers have generated. Returns an error message if this fails. */
  addOwn(keys: readonly string[]): string | null {
    const added = keys.filter((key) => isClusterKey(keyOfText(key)) && !this.own.includes(key));
    if (added.length === 0) return null;
    try {
      writeFileSync(`${this.#ownFile}.part`, `${[...this.own, ...added].join('\n')}\n`, { mode: 0o600, flush: true });
      renameSync(`${this.#ownFile}.part`, this.#ownFile);
    } catch (error) {
      return error instanceof Error ? error.message : String(error);
    }
    return this.look();
  }

  /** Id of the key that is used for encryption. Null if there is none. */
  get sealingId(): string | null {
    const primary = this.#keyring.primary;
    return primary === null ? null : keyIdText(primary.key);
  }

  /** Ids of all keys. The first one is used for encryption. */
  get ids(): readonly string[] {
    return this.#keyring.ordered.map(keyIdText);
  }

  /** Encrypts a secret. Returns null if there is no key. */
  seal(name: string, value: string): Uint8Array | null {
    const { primary } = this.#keyring;
    if (primary === null) return null;
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv(ALGORITHM, cipherKey(primary.key), nonce, options).setAAD(associated(name));
    const body = [cipher.update(value, 'utf8'), cipher.final()];
    return new Uint8Array(Buffer.concat([Uint8Array.of(VERSION), primary.id, nonce, ...body, cipher.getAuthTag()]));
  }

  open(name: string, sealed: Uint8Array): OpenedSecret {
    const tagAt = sealed.length - TAG_BYTES;
    if (sealed[0] !== VERSION || tagAt < BODY_AT) return { ok: false, reason: 'damaged' };
    const key = this.#keyring.find(sealed.subarray(1, NONCE_AT));
    if (key === null) return { ok: false, reason: 'lacksKey' };
    const nonce = sealed.subarray(NONCE_AT, BODY_AT);
    const decipher = createDecipheriv(ALGORITHM, cipherKey(key), nonce, options).setAAD(associated(name));
    decipher.setAuthTag(sealed.subarray(tagAt));
    try {
      const value = Buffer.concat([decipher.update(sealed.subarray(BODY_AT, tagAt)), decipher.final()]);
      return { ok: true, value: value.toString('utf8') };
    } catch {
      return { ok: false, reason: 'damaged' };
    }
  }
}

/**
 * Decrypts a secret that is stored in the cluster's state. Returns an error message for the user if that isn't
 * possible.
 */
export function openStoredSecret(
  keys: SecretKeys,
  name: string,
  secret: { readonly sealed: Uint8Array } | undefined,
  nodeName: string,
): { readonly ok: true; readonly value: string } | { readonly ok: false; readonly problem: string } {
  if (secret === undefined)
    return { ok: false, problem: `the secret ${name} does not exist. To create it: carillon secrets set ${name}` };
  const opened = keys.open(name, secret.sealed);
  if (opened.ok) return opened;
  const problem =
    opened.reason === 'lacksKey'
      ? `the server ${nodeName} does not have the key ${readSealingKeyId(secret.sealed)} of the secret ${name}: start it with the same --secrets-key-file as the other servers`
      : `the secret ${name} can't be decrypted: set it again with carillon secrets set ${name}`;
  return { ok: false, problem };
}

/** Reads the generated keys. Returns an empty list if there are none yet. */
function readOwnKeys(path: string): readonly ClusterKey[] | string {
  try {
    return readSecretKeys(readFileSync(path, 'utf8'));
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return [];
    throw error;
  }
}
