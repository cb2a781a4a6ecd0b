import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { WallMs } from '../common/units.ts';
import type { Context } from '../runtime/types.ts';
import { endDateOf, isNearEnd, type Lifetime } from './lifetimes.ts';

/** Detects whether files were replaced. This also works for symbolic links. */
export class FileChangeDetector {
  readonly #paths: readonly string[];
  #seen = '';

  constructor(paths: readonly string[]) {
    this.#paths = paths;
  }

  /** Returns whether a file has changed since the last call. The first call returns true. */
  hasChanged(): boolean {
    const seen = this.#paths.map(stateOf).join();
    const hasChanged = seen !== this.#seen;
    this.#seen = seen;
    return hasChanged;
  }
}

function stateOf(path: string): string {
  const state = statSync(path, { throwIfNoEntry: false });
  return state === undefined ? 'none' : `${state.dev}/${state.ino}/${state.size}/${state.mtimeMs}`;
}

/** Paths of a certificate and its key in PEM format. Both may be in the same file. */
export interface KeyPairPaths {
  readonly certFile: string;
  readonly keyFile: string;
}

export type LoadedKeyPair =
  | {
      readonly ok: true;
      /** The certificate, followed by any intermediate CA certificates. */
      readonly certificates: string;
      readonly key: string;
      readonly validFromMs: number;
      readonly expiresAtMs: number;
    }
  | { readonly ok: false; readonly problem: string };

/** `read` returns undefined if a file doesn't exist. */
export function loadKeyPair(
  { certFile, keyFile }: KeyPairPaths,
  read: (path: string) => string | undefined = (path) => readFileSync(path, 'utf8'),
): LoadedKeyPair {
  const refused = (file: string, why: string): LoadedKeyPair => ({ ok: false, problem: `${file}: ${why}` });
  const certificates = readText(certFile, read);
  if (certificates instanceof Error) return refused(certFile, certificates.message);
  const key = readText(keyFile, read);
  if (key instanceof Error) return refused(keyFile, key.message);
  const certificate = parsed(() => new X509Certificate(certificates));
  if (certificate === null) return refused(certFile, 'it contains no certificate in PEM format');
  const privateKey = parsed((): KeyObject => createPrivateKey(key));
  if (privateKey === null) return refused(keyFile, 'it contains no private key in PEM format without a password');
  if (!certificate.checkPrivateKey(privateKey))
    return refused(keyFile, `it does not belong to the certificate in ${certFile}`);
  const [validFromMs, expiresAtMs] = [Date.parse(certificate.validFrom), Date.parse(certificate.validTo)];
  return { ok: true, certificates, key, validFromMs, expiresAtMs };
}

/** Loads a certificate and its key, whose files may be replaced while the node is running. */
export class KeyPairFiles {
  readonly paths: KeyPairPaths;
  readonly #look: FileChangeDetector;

  constructor(paths: KeyPairPaths) {
    this.paths = paths;
    this.#look = new FileChangeDetector([paths.certFile, paths.keyFile]);
  }

  /**
   * Loads the certificate and key if their files have changed since this method was last called. Otherwise returns
   * null.
   */
  look(): LoadedKeyPair | null {
    return this.#look.hasChanged() ? loadKeyPair(this.paths) : null;
  }
}

function readText(path: string, read: (path: string) => string | undefined): string | Error {
  try {
    return read(path) ?? new Error('the file does not exist');
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    return new Error(code === 'ENOENT' ? 'the file does not exist' : message);
  }
}

function parsed<Value>(parse: () => Value): Value | null {
  try {
    return parse();
  } catch {
    return null;
  }
}

/**
 * File in the data directory with the certificate of the HTTPS server, so that commands on the same machine can trust
 * it.
 */
export const SERVED_CERTIFICATE_FILE = 'https.pem';

const certificate = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/** Returns the certificates in a PEM text, which may also contain keys. */
export const certificatesIn = (pem: string): readonly string[] => pem.match(certificate) ?? [];

/**
 * Stores the certificate in `SERVED_CERTIFICATE_FILE`. `pem` is null if the node serves plain HTTP. In that case, the
 * file is deleted.
 */
export function keepServedCertificate(directory: string, pem: string | null): void {
  const path = join(directory, SERVED_CERTIFICATE_FILE);
  try {
    if (pem === null) {
      rmSync(path, { force: true });
      return;
    }
    writeFileSync(`${path}.part`, `${certificatesIn(pem).join('\n')}\n`, { mode: 0o644 });
    renameSync(`${path}.part`, path);
  } catch {
    // This may fail if the disk is full, for example. The node can still serve requests.
  }
}

type World = Pick<Context<never>, 'log' | 'gauge' | 'count' | 'wallNow'>;

/** The purpose of a certificate, as named in metrics and in the log. */
type CertificateUse = 'http' | 'nodes';

const DAY_MS = 86_400_000;
/**
 * A warning is logged when a certificate is valid for less than 14 days. Most tools renew certificates earlier, usually
 * 30 days before they expire.
 */
const SOON_MS = 14 * DAY_MS;

/**
 * Returns how long before the expiry of a certificate a warning is logged, in ms. This is at most a sixth of the
 * certificate's lifetime, because some certificates are only valid for a short time.
 */
const warnsBeforeMs = (lastsMs: number): number => Math.min(SOON_MS, lastsMs / 6);

interface Lasting extends Lifetime {
  readonly authorityLife?: Lifetime | undefined;
}

/** The result of loading files that have changed. */
type Renewal = ({ readonly ok: true } & Lasting) | { readonly ok: false; readonly problem: string };

export interface CertificateWatchOptions {
  readonly use: CertificateUse;
  /** Loads the certificate if its files have changed since this function was last called. Otherwise returns null. */
  readonly look: () => Renewal | null;
  /**
   * Called when the certificate has been renewed. Starts to use the new one. If this throws, the previous certificate
   * remains in use.
   */
  readonly renewed: () => void;
  /** Called repeatedly with the last day of a certificate while that is near, and with an empty text after its renewal. */
  readonly announceEnd?: (of: CertificateUse | 'authority', date: string) => void;
}

/** Applies certificates when their files are replaced, and warns before a certificate expires. */
export class CertificateWatch {
  readonly #context: World;
  readonly #options: CertificateWatchOptions;
  #used: Lasting | null = null;
  #toldAt: WallMs | null = null;
  readonly #announced = new Set<string>();

  /** Starts to monitor a certificate. Create this object before the certificate is first used. */
  constructor(context: World, options: CertificateWatchOptions) {
    this.#context = context;
    this.#options = options;
    const first = options.look();
    if (first?.ok === true) this.#use(first);
  }

  /** When the current certificate expires, as Unix time in ms. Null if no valid certificate has been loaded yet. */
  get expiresAtMs(): number | null {
    return this.#used?.expiresAtMs ?? null;
  }

  look(): void {
    const found = this.#options.look();
    if (found !== null) this.#take(found);
    this.#tellOfEnd();
    this.#announceEnd(this.#options.use, this.#used ?? undefined);
    this.#announceEnd('authority', this.#used?.authorityLife);
  }

  #announceEnd(of: CertificateUse | 'authority', life: Lifetime | undefined): void {
    if (life !== undefined && isNearEnd(life, this.#context.wallNow())) {
      this.#announced.add(of);
      this.#options.announceEnd?.(of, endDateOf(life));
    } else if (this.#announced.delete(of)) this.#options.announceEnd?.(of, '');
  }

  #take(found: Renewal): void {
    const { use, renewed } = this.#options;
    const problem = found.ok ? this.#objection(found) : found.problem;
    try {
      if (problem !== null || !found.ok) throw new Error(problem ?? '');
      renewed();
      this.#use(found);
      const expires = new Date(found.expiresAtMs).toISOString();
      this.#context.log.info('now using the renewed certificate', { use, expires });
    } catch (error) {
      this.#context.count(`certificate_renewals_failed_total{use="${use}"}`);
      const reason = error instanceof Error ? error.message : String(error);
      this.#context.log.error("THE NEW CERTIFICATE CAN'T BE USED: continuing with the previous one", { use, reason });
    }
  }

  /**
   * Returns the reason why a new certificate isn't used, or null if it can be used. An expired certificate doesn't
   * replace one that is still valid.
   */
  #objection({ expiresAtMs }: Lasting): string | null {
    const now = this.#context.wallNow();
    const isWorse = expiresAtMs <= now && (this.#used?.expiresAtMs ?? 0) > now;
    return isWorse ? `it expired at ${new Date(expiresAtMs).toISOString()}` : null;
  }

  #use({ validFromMs, expiresAtMs, authorityLife }: Lasting): void {
    this.#used = { validFromMs, expiresAtMs, authorityLife };
    this.#toldAt = null;
    this.#context.gauge(`certificate_expires_timestamp_seconds{use="${this.#options.use}"}`, expiresAtMs / 1_000);
  }

  /** Logs a warning once a day. */
  #tellOfEnd(): void {
    if (this.#used === null) return;
    const { validFromMs, expiresAtMs } = this.#used;
    const now = this.#context.wallNow();
    if (now < expiresAtMs - warnsBeforeMs(expiresAtMs - validFromMs)) return;
    if (this.#toldAt !== null && now - this.#toldAt < DAY_MS) return;
    this.#toldAt = now;
    const { use } = this.#options;
    const expires = new Date(expiresAtMs).toISOString();
    if (now >= expiresAtMs) this.#context.log.error('THE CERTIFICATE HAS EXPIRED: renew its files', { use, expires });
    else this.#context.log.warn('the certificate expires soon: renew its files', { use, expires });
  }
}
