import { type LookupAddress, lookup } from 'node:dns';
import { readFile, stat } from 'node:fs/promises';
import type { LookupFunction, Socket } from 'node:net';
import { dirname, resolve } from 'node:path';
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls';
import type { Dispatcher } from 'undici';
import buildConnector from 'undici/lib/core/connect.js';
import Agent from 'undici/lib/dispatcher/agent.js';
import { parseGoBool, parseGoInteger } from '../encoding/go-text.ts';
import { type FileWork, UnresponsivePathError } from '../platform/file-work.ts';
import { openFileLimits } from '../platform/limits.ts';
import { LookupHelper, limitedLookup } from '../platform/name-lookup.ts';
import { FileReserve } from '../platform/open-files.ts';
import { systemRoots } from '../platform/system-roots.ts';
import { poolShares } from '../platform/thread-pool.ts';
import { systemTimers } from '../platform/timers.ts';
import { readProxyUrl } from './find-proxy.ts';
import { httpLimits } from './limits.ts';
import { poolOptions } from './pool-options.ts';
import { createProxyAgent } from './proxy.ts';
import { ResponseCorrector } from './response-corrector.ts';

export const limits = {
  /**
   * Maximum number of cached HTTP clients, as in Dkron. There is one for each combination of timeout and TLS settings.
   */
  httpClients: 100,
  /** Time limit for the TLS handshake. */
  httpTlsHandshakeMs: 10_000,
  /**
   * If a host has several addresses, the next one is tried after this time. It is long enough for TCP to retransmit
   * lost packets.
   */
  httpAddressMs: 4_000,
} as const;

/** Applies `ResponseCorrector` to everything that is received on this connection. */
function correctResponses(socket: Socket): void {
  const corrector = new ResponseCorrector();
  const read = socket.read.bind(socket);
  const { write } = socket;
  Object.assign(socket, {
    read: (size?: number): Buffer | null => {
      for (;;) {
        const chunk: Buffer | null = read(size);
        if (chunk === null) return null;
        const seen = corrector.push(chunk);
        if (seen.length > 0) return seen;
      }
    },
    write: (...args: readonly unknown[]): boolean => {
      // undici writes the headers of a request as a string and its body as bytes, so a string means that a new request
      // begins.
      if (typeof args[0] === 'string') corrector.requested();
      return Reflect.apply(write, socket, args);
    },
  });
}

/**
 * Contents of the files to which a client's TLS settings refer, by file name. If a file can't be read, the value is an
 * error with the reason.
 */
export type PemFiles = ReadonlyMap<string, Buffer | Error>;

/**
 * Reads the files to which the TLS settings refer. Throws `UnresponsivePathError` if this takes too long, for example
 * because a network mount is unavailable.
 */
async function readPemFiles(config: Readonly<Record<string, string>>, work: FileWork): Promise<PemFiles> {
  const { tlsRootCAsFile = '', tlsCertificateFile = '', tlsCertificateKeyFile = '' } = config;
  const names = new Set(tlsCertificateFile === '' ? [] : [tlsCertificateFile, tlsCertificateKeyFile]);
  if (tlsRootCAsFile !== '') names.add(tlsRootCAsFile);
  return new Map(await Promise.all([...names].map(async (name) => [name, await readPem(name, work)] as const)));
}

async function readPem(name: string, work: FileWork): Promise<Buffer | Error> {
  try {
    return await work.run(dirname(resolve(name)), async () => {
      const found = await stat(name);
      // Reading a pipe without a writer would block a thread forever, and reading some devices would never end.
      if (!found.isFile() && !found.isDirectory()) throw new Error('not a regular file');
      return await readFile(name);
    });
  } catch (error) {
    if (error instanceof UnresponsivePathError) throw error;
    return withGoText(name, error);
  }
}

const fileErrors: Readonly<Record<string, string>> = {
  ENOENT: 'no such file or directory',
  EACCES: 'permission denied',
  ENOTDIR: 'not a directory',
};

/** Formats an error like Go: `open /x: no such file or directory`. */
function withGoText(name: string, error: unknown): Error {
  const code = error instanceof Error && 'code' in error ? String(error.code) : '';
  if (code === 'EISDIR') return new Error(`read ${name}: is a directory`);
  return new Error(`open ${name}: ${fileErrors[code] ?? (error instanceof Error ? error.message : String(error))}`);
}

type Config = Readonly<Record<string, string>>;

/** The settings of an `http` job that determine which client it uses. */
const clientKeys = [
  'timeout',
  'tlsNoVerifyPeer',
  'tlsRootCAsFile',
  'tlsCertificateFile',
  'tlsCertificateKeyFile',
  'proxy',
] as const;

const defaultTimeoutSeconds = 30n;
/** Longest delay of a timer in Node.js (24 days). */
const longestTimeoutMs = 2 ** 31 - 1;

interface ClientSettings {
  /** Time limit for the whole request, including redirects and the response body. Null if there is no limit. */
  readonly timeoutMs: number | null;
  readonly verifyPeer: boolean;
  /** CA certificates in PEM format. Null to use those of the system. */
  readonly rootCertificates: Buffer | null;
  readonly clientCertificate: { readonly certificate: Buffer; readonly key: Buffer } | null;
  /** Empty for direct connections. */
  readonly proxy: string;
  /** Warnings about invalid settings, which are added to the job's output. */
  readonly warnings: readonly string[];
  /** Why certificate files can't be used. */
  readonly fileErrors: readonly string[];
}

/** Returns a key for these settings. Jobs with the same key share a client and its connections. */
const clientKey = (config: Config): string => JSON.stringify(clientKeys.map((name) => config[name] ?? ''));

/** Reads the settings for a client. As in Dkron, invalid values are replaced by the default, with a warning. */
function readClientSettings(config: Config, files: PemFiles): ClientSettings {
  const warnings: string[] = [];
  const warn = (text: string): void => {
    warnings.push(`Warning: ${text}.\n`);
  };
  const fileErrors: string[] = [];
  const failed =
    (key: string, effect: string): Warn =>
    (error) => {
      fileErrors.push(`${key} can't be used: ${error}`);
      // Upgrading from 0.13: with its defaults, the request is sent without the file.
      warn(`${effect}: ${error}`);
    };
  return {
    timeoutMs: readTimeout(config.timeout ?? '', warn),
    verifyPeer: !readNoVerify(config.tlsNoVerifyPeer ?? '', warn),
    clientCertificate: readCertificate(config, files, failed('tlsCertificateFile', 'not using client certificate')),
    rootCertificates: readRoots(
      config.tlsRootCAsFile ?? '',
      files,
      failed('tlsRootCAsFile', 'using system root CAs instead of configured CAs'),
    ),
    proxy: config.proxy ?? '',
    warnings,
    fileErrors,
  };
}

type Warn = (text: string) => void;

/** Parses a number of seconds. As in Go's client, 0 and negative values mean no limit. */
function readTimeout(text: string, warn: Warn): number | null {
  const parsed = parseGoInteger(text);
  if (text !== '' && !parsed.ok) warn(`invalid timeout value: ${parsed.message}`);
  const seconds = parsed.ok ? parsed.value : defaultTimeoutSeconds;
  if (seconds <= 0n) return null;
  return Math.min(Number(seconds) * 1000, longestTimeoutMs);
}

function readNoVerify(text: string, warn: Warn): boolean {
  const parsed = parseGoBool(text);
  if (text !== '' && !parsed.ok) warn(`not disabling certificate validation: ${parsed.message}`);
  return parsed.ok && parsed.value;
}

function readCertificate(config: Config, files: PemFiles, warn: Warn): ClientSettings['clientCertificate'] {
  const { tlsCertificateFile: file = '', tlsCertificateKeyFile: keyFile = '' } = config;
  if (file === '') return null;
  try {
    const pair = { certificate: contentOf(file, files), key: contentOf(keyFile, files) };
    createSecureContext({ cert: pair.certificate, key: pair.key });
    return pair;
  } catch (error) {
    warn(messageOf(error));
    return null;
  }
}

function readRoots(file: string, files: PemFiles, warn: Warn): Buffer | null {
  if (file === '') return null;
  try {
    const roots = contentOf(file, files);
    if (!roots.includes('-----BEGIN CERTIFICATE-----')) throw new Error(`no certificate found in ${file}`);
    createSecureContext({ ca: roots });
    return roots;
  } catch (error) {
    warn(messageOf(error));
    return null;
  }
}

function contentOf(file: string, files: PemFiles): Buffer {
  const content = files.get(file);
  if (content instanceof Buffer) return content;
  throw content ?? new Error(`open ${file}: not read`);
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

type Callback = Parameters<LookupFunction>[2];

/** All clients of a thread share this function, and with it their part of the thread pool. */
const systemLookup = limitedLookup(
  lookup,
  new LookupHelper(lookup, systemTimers).lookup,
  () => poolShares().lookups,
  systemTimers,
);

/**
 * Resolves host names with the system's resolver. If a name is already being resolved, all requests for it wait for the
 * same result. This is necessary because each lookup blocks one of a few threads (`poolThreads`), for 10 s or
 * more if no DNS server responds.
 */
export function sharedLookup(ask: LookupFunction = systemLookup): LookupFunction {
  const waiting = new Map<string, Callback[]>();
  return (hostname, options, callback) => {
    const key = JSON.stringify([hostname, options.family, options.hints, options.all]);
    const others = waiting.get(key);
    if (others !== undefined) {
      others.push(callback);
      return;
    }
    const callbacks = [callback];
    waiting.set(key, callbacks);
    ask(hostname, options, (error, address: string | LookupAddress[], family) => {
      waiting.delete(key);
      for (const one of callbacks) one(error, address, family);
    });
  };
}

/** A connection pool for one combination of timeout and TLS settings. */
interface HttpClient {
  readonly agent: Dispatcher & { readonly closed?: boolean };
  readonly timeoutMs: number | null;
  readonly fileErrors: readonly string[];
}

/**
 * A client and the number of requests that currently use it. The client may be removed from the cache while it is still
 * in use, for example by a request with redirects. It is then closed after the last request.
 */
interface HeldClient extends HttpClient {
  users: number;
  isEvicted: boolean;
  /** The certificate files with which the client was created, and when they were last read. */
  readonly files: PemFiles;
  readAtMs: number;
}

/** How long a client is used before its certificate files are read again. */
const MAX_FILE_AGE_MS = 60_000;

const hasSameContent = (files: PemFiles, others: PemFiles): boolean =>
  [...files].every(([name, content]) => {
    const other = others.get(name);
    if (content instanceof Buffer && other instanceof Buffer) return content.equals(other);
    return content instanceof Error && other instanceof Error;
  });

interface LeasedClient {
  readonly client: HttpClient;
  /**
   * Tells the cache that a request no longer uses the client. Must be called exactly once per `lease`, after all
   * redirects.
   */
  readonly release: () => void;
  /**
   * Warnings about invalid settings. As in Dkron, they are only returned to the job for which the client is created.
   */
  readonly warnings: readonly string[];
}

/**
 * Caches clients by their settings. If there are more than `limits.httpClients`, the least recently used one is
 * removed.
 */
export class HttpClients {
  readonly #clients = new Map<string, HeldClient>();
  readonly #closing = new Set<Promise<void>>();
  readonly #lookup = sharedLookup();
  readonly #files: FileWork;
  readonly #nowMs: () => number;

  readonly #connectionsPerHost: number;

  constructor(
    files: FileWork,
    connectionsPerHost: number = httpLimits.httpConnectionsPerHost,
    nowMs = () => performance.now(),
  ) {
    this.#connectionsPerHost = connectionsPerHost;
    this.#files = files;
    this.#nowMs = nowMs;
  }

  get size(): number {
    return this.#clients.size;
  }

  /**
   * Whether there is a client for these settings whose certificate files were read recently. If not, call `readFiles`
   * before `lease`, which then creates a client or replaces an outdated one.
   */
  has(config: Readonly<Record<string, string>>): boolean {
    const known = this.#clients.get(clientKey(config));
    if (known === undefined || known.fileErrors.length > 0) return false;
    return known.files.size === 0 || this.#nowMs() - known.readAtMs < MAX_FILE_AGE_MS;
  }

  /**
   * Reads the certificate files of a client. If this takes too long, returns the files with which the existing client
   * was created. If there is no client yet, throws `UnresponsivePathError`.
   */
  async readFiles(config: Readonly<Record<string, string>>): Promise<PemFiles> {
    try {
      return await readPemFiles(config, this.#files);
    } catch (error) {
      const known = this.#clients.get(clientKey(config));
      if (known === undefined) throw error;
      return known.files;
    }
  }

  lease(config: Readonly<Record<string, string>>, files: PemFiles): LeasedClient {
    const key = clientKey(config);
    const known = this.#clients.get(key);
    if (known !== undefined && !this.#isOutdated(known, config, files)) {
      // The client becomes the last one in the map, because the first one is always the least recently used.
      this.#clients.delete(key);
      this.#clients.set(key, known);
      return this.#held(known, []);
    }
    const settings = readClientSettings(config, files);
    const agent = createAgent(settings, this.#lookup, this.#connectionsPerHost);
    const created = { files, readAtMs: this.#nowMs(), fileErrors: settings.fileErrors };
    const client = { agent, timeoutMs: settings.timeoutMs, users: 0, isEvicted: false, ...created };
    if (known !== undefined) this.#remove(key, known);
    this.#clients.set(key, client);
    const held = this.#held(client, settings.warnings);
    this.#evict();
    return held;
  }

  /**
   * Whether the certificate files have changed since the client was created. `files` is empty if they were not read
   * again. If the new files cause additional errors, the client remains in use, because a new certificate may have
   * been written before its key.
   */
  #isOutdated(client: HeldClient, config: Config, files: PemFiles): boolean {
    if (files.size === 0) return false;
    client.readAtMs = this.#nowMs();
    return (
      !hasSameContent(files, client.files) &&
      readClientSettings(config, files).fileErrors.length <= client.fileErrors.length
    );
  }

  #held(client: HeldClient, warnings: readonly string[]): LeasedClient {
    client.users += 1;
    const release = (): void => {
      client.users -= 1;
      if (client.isEvicted && client.users === 0) this.#close(client);
    };
    return { client, release, warnings };
  }

  async close(): Promise<void> {
    const agents = [...this.#clients.values()].map(({ agent }) => agent.destroy());
    this.#clients.clear();
    await Promise.all([...agents, ...this.#closing]);
  }

  #evict(): void {
    for (const [key, client] of this.#clients) {
      if (this.#clients.size <= limits.httpClients) return;
      this.#remove(key, client);
    }
  }

  #remove(key: string, client: HeldClient): void {
    this.#clients.delete(key);
    client.isEvicted = true;
    if (client.users === 0) this.#close(client);
  }

  #close({ agent }: HeldClient): void {
    const closing = agent.close().finally(() => this.#closing.delete(closing));
    this.#closing.add(closing);
  }
}

/** Creates a connection pool. Throws an error if the URL of the proxy is invalid. */
function createAgent(settings: ClientSettings, lookup: LookupFunction, connections: number): Dispatcher {
  if (settings.proxy !== '') {
    const tls = { secureContext: secureContextOf(settings), rejectUnauthorized: settings.verifyPeer };
    return createProxyAgent(readProxyUrl('proxy', settings.proxy), tls);
  }
  return new Agent({
    ...poolOptions,
    connections,
    pipelining: 1,
    connect: createConnector(settings, lookup),
  });
}

const secureContextOf = ({ rootCertificates, clientCertificate }: ClientSettings): SecureContext =>
  createSecureContext({
    ca: rootCertificates ?? systemRoots(),
    cert: clientCertificate?.certificate,
    key: clientCertificate?.key,
    // As in Go, each certificate in the file is trusted, even if it isn't a root certificate.
    allowPartialTrustChain: true,
  });

function createConnector(settings: ClientSettings, lookup: LookupFunction): buildConnector.connector {
  let secureContext: SecureContext | null = null;
  // If a host has several addresses, Node.js would by default try the next one after only 250 ms, before TCP can
  // retransmit a lost packet.
  const patience = { timeout: httpLimits.httpConnectMs, autoSelectFamilyAttemptTimeout: limits.httpAddressMs };
  const plain = buildConnector({ ...patience, lookup });
  const secured = (): buildConnector.connector => {
    // The TLS context is created for the first TLS connection, because parsing the system's certificates takes several
    // milliseconds.
    secureContext ??= secureContextOf(settings);
    return buildConnector({ ...patience, lookup, secureContext, rejectUnauthorized: settings.verifyPeer });
  };
  let tls: buildConnector.connector | null = null;
  const reserve = new FileReserve(openFileLimits.filesReservedFromJobs);
  return (options, connected) => {
    const callback: buildConnector.Callback = (...outcome) => {
      if (outcome[0] === null) correctResponses(outcome[1]);
      connected(...outcome);
    };
    if (reserve.isTouched()) {
      callback(tooManyFiles(options), null);
      return;
    }
    if (options.protocol !== 'https:') return plain(options, callback);
    tls ??= secured();
    const socket: unknown = tls(options, callback);
    if (socket instanceof TLSSocket) limitHandshake(socket);
  };
}

/** Creates the same error that the system returns if there are too many open files. */
const tooManyFiles = ({ hostname, port }: buildConnector.Options): Error =>
  Object.assign(new Error('too many open files'), { code: 'EMFILE', syscall: 'connect', address: hostname, port });

function limitHandshake(socket: TLSSocket): void {
  socket.once('connect', function (this: Socket) {
    const timer = setTimeout(() => {
      this.destroy(new Error('net/http: TLS handshake timeout'));
    }, limits.httpTlsHandshakeMs);
    const stop = (): void => clearTimeout(timer);
    this.once('secureConnect', stop).once('close', stop);
  });
}
