import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gunzipSync } from 'node:zlib';
import {
  type Instant,
  instantOfNs,
  type JobName,
  type WallMs,
  wallMs,
  wallMsOfInstant,
} from '../../src/common/units.ts';
import type { HttpServerChoice } from '../../src/config/agent-config.ts';
import { CalendarReader } from '../../src/importers/calendars/calendar-reader.ts';
import { callS3 } from '../../src/notifications/senders.ts';
import type { S3Account } from '../../src/notifications/settings.ts';
import { LocalSockets } from '../../src/platform/local-sockets.ts';
import { connectionLimit, openFileLimit } from '../../src/platform/open-files.ts';
import { watchProcessorWaits } from '../../src/runtime/threads/hang-watch.ts';
import type { PortsContext } from '../../src/runtime/threads/module.ts';
import { pinnedPairMaker } from '../../src/security/pinned-pairs.ts';
import { type SecretKeySource, SecretKeys } from '../../src/security/secret-keys.ts';
import { KeyPairFiles, keepServedCertificate } from '../../src/security/tls-files.ts';
import { OWN_TOKEN_FILE } from '../../src/state/access/access.ts';
import type { ListedJob } from '../../src/state/jobs/listed-job.ts';
import type { JobRecord } from '../../src/state/jobs/records.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { runLimits } from '../../src/state/runs/limits.ts';
import type { AttemptRecord } from '../../src/state/runs/records.ts';
import { scheduleLimits } from '../../src/state/schedules/limits.ts';
import { type DeclaredSecrets, JobSecrets } from '../../src/state/secrets/job-secrets.ts';
import { lmdbStores } from '../../src/store/lmdb-store.ts';
import type { ReadOnlyStore } from '../../src/store/port.ts';
import { watchedStore } from '../../src/store/watched-store.ts';
import { localRules } from '../local-rules.ts';
import type { ApiConfig, ApiPorts } from './actor.ts';
import { createOutputFinder } from './outputs/output-finder.ts';
import type { HttpHandler, HttpServer, HttpServerFactory, HttpServerOptions } from './server/http.ts';
import { NodeServer } from './server/node-server.ts';
import type { WebFile } from './server/services.ts';
import { loadUws } from './server/uws-package.ts';
import { UwsServer } from './server/uws-server.ts';

const limits = {
  /**
   * How long a connection to the inbound address may be idle. A load balancer must be the first to close it, or its next
   * request may fail. Most do so after a minute, and Google's after ten.
   */
  inboundIdleMs: 620_000,
} as const;

type Warn = (message: string, reason: string) => void;

/**
 * The HTTP servers that were opened on this thread, by address. If the API actor crashes, its server stays open until
 * the next API actor closes it.
 */
const listening = new Map<string, HttpServer>();

/**
 * Creates HTTP servers. With `auto`, they are based on uWebSockets.js. If that can't be loaded, Node's own server is
 * used, and `warn` is called unless the failure is expected on this system.
 */
export function httpServerFactory(
  choice: HttpServerChoice,
  warn: Warn,
  options: HttpServerOptions = {},
  openFiles = openFileLimit(),
): HttpServerFactory {
  return (handler, address = 'api') => {
    const mostConnections = connectionLimit(openFiles);
    // uWebSockets.js refuses HTTP/1.0, and closes idle connections before load balancers do.
    const { server, packageName } =
      address === 'inbound'
        ? makeServer('node', handler, warn, { ...options, idleMs: limits.inboundIdleMs }, mostConnections)
        : makeServer(choice, handler, warn, options, mostConnections);
    let key = '';
    return {
      engine: server.engine,
      packageName,
      listen: (host, port, done) => {
        key = `${host}:${port}`;
        if (port !== 0) {
          listening.get(key)?.close();
          listening.set(key, server);
        }
        server.listen(host, port, done);
      },
      drain: (done) => server.drain(done),
      renewCertificate: () => server.renewCertificate(),
      close: () => {
        if (listening.get(key) === server) listening.delete(key);
        server.close();
      },
    };
  };
}

function makeServer(
  choice: HttpServerChoice,
  handler: HttpHandler,
  warn: Warn,
  options: HttpServerOptions,
  mostConnections: number,
): { readonly server: HttpServer; readonly packageName: string } {
  if (choice === 'auto') {
    const loaded = loadUws();
    if (loaded.ok)
      return { server: new UwsServer(loaded.uws, handler, mostConnections, options), packageName: loaded.packageName };
    if (!loaded.isExpected)
      warn('uWebSockets.js could not be loaded: using node:http instead, which needs twice the CPU', loaded.error);
  }
  return { server: new NodeServer(handler, mostConnections, options), packageName: 'node:http' };
}

/** The paths of these threads relative to this module are the same in the compiled sources and in the bundle. */
const readerThread = new URL('../../src/importers/calendars/reader-thread.js', import.meta.url);
const pairThread = new URL('../../src/security/pinned-pair-thread.js', import.meta.url);
const makeIdentity = pinnedPairMaker(pairThread, 'Carillon cluster');

/** Secret scanners can recognise a leaked token by this prefix. */
export const newSecret = (): string => `carillon_${randomBytes(20).toString('hex')}`;

/**
 * Stores the token that command line tools on this machine use. Only the operating system user of the server can read
 * the file.
 */
class OwnTokenFile {
  readonly #path: string;

  constructor(dataDirectory: string) {
    this.#path = join(dataDirectory, OWN_TOKEN_FILE);
  }

  /** Reads the token. Returns null if there is none. */
  read(): string | null {
    try {
      return readFileSync(this.#path, 'utf8').trim();
    } catch {
      return null;
    }
  }

  /** Writes the token to its file. Throws if that fails. */
  write(secret: string): void {
    const unfinished = `${this.#path}.part`;
    rmSync(unfinished, { force: true });
    writeFileSync(unfinished, `${secret}\n`, { mode: 0o600, flag: 'wx', flush: true });
    renameSync(unfinished, this.#path);
  }
}

/**
 * Possible folders of the web interface, relative to one of the parent folders of this module. They depend on whether
 * the module runs from source, compiled, or as part of the bundle.
 */
const webFolders = ['web', 'dist/web'];

const encodings = [
  ['br', '.br'],
  ['gzip', '.gz'],
] as const;

/**
 * Reads all files of the web interface into memory. There are few of them, and they don't change while the node runs.
 */
function readWebFiles(moduleUrl: string): ReadonlyMap<string, WebFile> {
  const folder = findFolder(moduleUrl);
  if (folder === null) return new Map();
  const paths = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.startsWith('.') && !/\.(?:br|gz)$/.test(entry.name))
    .map((entry) => join(entry.parentPath ?? entry.path, entry.name));
  return new Map(paths.map((path) => [path.slice(folder.length + 1).replaceAll('\\', '/'), readWebFile(path)]));
}

/** Browsers accept compression, so the uncompressed files, which take 3 MB, are only made when a client needs them. */
function readWebFile(path: string): WebFile {
  const encoded = readEncoded(path);
  const zipped = encoded.get('gzip');
  if (zipped === undefined) return { plain: readFileSync(path), encoded };
  let plain: Uint8Array | undefined;
  return {
    get plain() {
      plain ??= gunzipSync(zipped);
      return plain;
    },
    encoded,
  };
}

function readEncoded(path: string): WebFile['encoded'] {
  const found = encodings.filter(([, ending]) => existsSync(path + ending));
  return new Map(found.map(([encoding, ending]) => [encoding, readFileSync(path + ending)]));
}

function findFolder(moduleUrl: string): string | null {
  for (let up = new URL('..', moduleUrl); ; up = new URL('..', up)) {
    const found = webFolders
      .map((folder) => join(fileURLToPath(up), folder))
      .find((path) => existsSync(join(path, 'index.html')));
    if (found !== undefined) return found;
    if (up.pathname === new URL('..', up).pathname) return null;
  }
}

export { definition } from './actor.ts';

export interface ApiPortsConfig extends ApiConfig {
  readonly dataDirectory: string;
  readonly httpServer: HttpServerChoice;
  /** The time zone of this server. */
  readonly localZone: string;
  readonly declaredSecrets: DeclaredSecrets;
  /** The accounts of the processor `s3`. */
  readonly outputStores: Readonly<Record<string, S3Account>>;
  readonly secretKeys: SecretKeySource | null;
}

export async function openPorts(config: ApiPortsConfig, world: PortsContext): Promise<ApiPorts> {
  const { oidc } = config.login;
  // The library for OpenID Connect is only loaded if it is needed.
  const warn = (message: string): void => process.emitWarning(message);
  const loginProvider = oidc === null ? null : new (await import('./access/sso/oidc.ts')).OidcProvider(oidc, warn);
  return { ...portsOf(config, world), loginProvider };
}

/** uWebSockets.js cuts non-ASCII characters off the ends of headers, so a proxy's user `José` would become `Jos`. */
const serverChoice = ({ httpServer, login }: ApiPortsConfig): HttpServerChoice =>
  login.trustedProxies.length > 0 ? 'node' : httpServer;

/** Two addresses share the file descriptors, so that connections from the internet can't use up those of the API. */
function openFilesPerAddress({ inboundAddress = null }: ApiPortsConfig): number | null {
  const openFiles = openFileLimit();
  return openFiles === null || inboundAddress === null ? openFiles : Math.floor(openFiles / 2);
}

const portsOf = (config: ApiPortsConfig, world: PortsContext): Omit<ApiPorts, 'loginProvider'> => ({
  certificate: certificateLook(config),
  state(onRecord) {
    const store = lmdbStores(config.dataDirectory).open('state', 'read');
    return new ApiStateReader(watchedStore(store, onRecord), () => wallMs(Date.now()));
  },
  server: httpServerFactory(
    serverChoice(config),
    (message, reason) => process.emitWarning(message, { detail: reason }),
    {
      tls: config.tls,
      proxyHeaders: config.login.proxyHeaders,
    },
    openFilesPerAddress(config),
  ),
  rules: localRules(config.localZone),
  secrets: new JobSecrets(config.declaredSecrets),
  secretKeys: new SecretKeys(config.secretKeys),
  metrics: world.metrics,
  waitedMs: watchProcessorWaits(),
  newSecret,
  openLocalSockets: LocalSockets.open,
  ownToken: new OwnTokenFile(config.dataDirectory),
  webFiles: config.ui ? readWebFiles(import.meta.url) : new Map(),
  createIdentity: (done) => void makeIdentity().then(done, done),
  calendarReader: new CalendarReader(readerThread),
  findStoredOutput: createOutputFinder(config.outputStores, callS3),
});

/**
 * Returns a function that loads the certificate if it has changed. The function also stores a copy of the certificate,
 * so that command line tools on this machine trust the node.
 */
function certificateLook({ tls, dataDirectory }: ApiPortsConfig): ApiPorts['certificate'] {
  if (tls === null) {
    keepServedCertificate(dataDirectory, null);
    return null;
  }
  const files = new KeyPairFiles(tls);
  return () => {
    const found = files.look();
    if (found?.ok === true) keepServedCertificate(dataDirectory, found.certificates);
    return found;
  };
}

type Ends = Pick<JobRecord, 'name' | 'lastSuccess' | 'lastError'>;

/**
 * Reads the state for the API. If a server's clock was ahead, the last success or failure of a job may be stored with a
 * time in the future. It would then seem to be later than all successes and failures that follow. This reader replaces
 * such a time with the end of a stored attempt.
 */
export class ApiStateReader extends StateReader {
  readonly #nowMs: () => WallMs;

  constructor(store: ReadOnlyStore, nowMs: () => WallMs) {
    super(store);
    this.#nowMs = nowMs;
  }

  override job(name: JobName): JobRecord | undefined {
    return this.#withPastEnds(super.job(name));
  }

  override listedJob(name: JobName): ListedJob | undefined {
    return this.#withPastEnds(super.listedJob(name));
  }

  #withPastEnds<Job extends Ends>(job: Job | undefined): Job | undefined {
    const aheadMs = this.#nowMs() + scheduleLimits.clockAheadMs;
    const isAhead = (end: Instant | null | undefined): boolean => end != null && wallMsOfInstant(end) > aheadMs;
    if (job === undefined || (!isAhead(job.lastSuccess) && !isAhead(job.lastError))) return job;
    const latest = this.lastAttemptsOfJob(job.name, runLimits.attemptsPerJob);
    /**
     * Returns the end of the latest matching attempt. If that time is in the future, returns the end of a later
     * attempt instead, because the matching one must have ended before that.
     */
    const endOf = (isWanted: (record: AttemptRecord) => boolean): Instant | null => {
      let followed: Instant | null = null;
      for (const record of latest) {
        if (record.state.result === 'running') continue;
        const end = instantOfNs(record.finishedAtNs);
        if (isWanted(record)) return isAhead(end) ? (followed ?? end) : end;
        if (!isAhead(end)) followed = end;
      }
      return null;
    };
    const { lastSuccess, lastError } = job;
    return {
      ...job,
      lastSuccess: isAhead(lastSuccess) ? endOf(({ state }) => state.result === 'success') : lastSuccess,
      lastError: isAhead(lastError) ? endOf(({ state }) => state.result !== 'success') : lastError,
    };
  }
}
