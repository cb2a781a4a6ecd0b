import { X509Certificate } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { type ConnectionOptions, checkServerIdentity } from 'node:tls';
import { parse } from 'yaml';
import { hasOldRelease } from '../../common/old-releases.ts';
import { NODE_NAME_FILE } from '../../common/servers.ts';
import { oldestClusterRelease } from '../../common/version.ts';
import { localUrl, resolveAddress } from '../../config/addresses.ts';
import { readConfigFile, resolvePath } from '../../config/file.ts';
import type { ConfigHost } from '../../config/host.ts';
import { configPath, mergeSettings, type Settings } from '../../config/settings.ts';
import { isJsonObject, type JsonObject, type KeyOf, memberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { isLoopback } from '../../platform/loopback.ts';
import { inEtc, system } from '../../platform/system.ts';
import { certificatesIn, SERVED_CERTIFICATE_FILE } from '../../security/tls-files.ts';
import { OWN_TOKEN_FILE, SESSION_COOKIE } from '../../state/access/access.ts';
import { CliError, type CliHost, exitCodes, messageOf } from '../program/types.ts';
import type { AnswerTo, ItemIn, ObjectIn } from './answer-types.ts';
import { Connections, type HttpResponse } from './connections.ts';
import { findMeantJob } from './meant-job.ts';
import { withCommands } from './route-commands.ts';

/**
 * Error codes which mean that the requested job, execution or other object doesn't exist. Status 404 alone isn't
 * sufficient, because Dkron's routes also return it for other errors.
 */
const notFoundCodes: ReadonlySet<string> = new Set([
  'job_not_found',
  'execution_not_found',
  'run_not_found',
  'pause_not_found',
  'bulk_change_not_found',
  'route_not_found',
]);

/** Advice that is added to some of the server's error messages, by error code. */
const hints: ReadonlyMap<string, string> = new Map([
  ['job_not_found', "'carillon jobs list' lists all jobs"],
  ['execution_not_found', "'carillon status JOB' lists the latest attempts"],
  ['run_not_found', "'carillon runs JOB' lists the runs"],
  ['route_not_found', 'check the name and --api'],
  ['job_disabled', "use 'carillon jobs enable JOB'"],
  ['has_dependents', "'carillon jobs get JOB' names the dependent jobs"],
]);

/** Converts a response with an error to the error that is shown to the user. */
export function refusalOf(answer: ApiAnswer, about: string, meantJob?: string): CliError {
  const code = codeOf(answer);
  const hint = meantJob === undefined ? hints.get(code) : `did you mean ${meantJob}?`;
  const isMissing = code === '' ? answer.status === 404 : notFoundCodes.has(code);
  const said = withCommands(sentenceOf(answer)).replace(/\.$/, '');
  return new CliError(
    `${repeatsSubject(said, about) ? '' : `${about}: `}${said}${hint === undefined ? '' : `; ${hint}`}`,
    isMissing ? exitCodes.notFound : exitCodes.refused,
  );
}

/** Whether the server's message begins with the last thing that `about` names, such as `job x` in `run 7 of job x`. */
function repeatsSubject(said: string, about: string): boolean {
  const subject = about.split(' ').slice(-2).join(' ');
  return [subject, `the ${subject}`].some(
    (words) => `${said} `.startsWith(`${words} `) || said.startsWith(`${words}: `),
  );
}

/** Returns the error code of the response, such as `job_not_found`. Empty if the server is not Carillon. */
export const codeOf = ({ error }: Pick<ApiAnswer, 'error'>): string => /^[a-z_]+(?=;)/.exec(error)?.[0] ?? '';

/**
 * Decodes non-ASCII characters. In headers, they are escaped in the same way as in JSON. Control characters stay escaped,
 * because the terminal would interpret them.
 */
const textOfHeader = (value: string): string =>
  value.replace(/\\u([\da-f]{4})/g, (escaped, code: string) => {
    const character = String.fromCharCode(Number.parseInt(code, 16));
    return /\p{Cc}/u.test(character) ? escaped : character;
  });

/** Returns the message of a JSON body with `code` and `message`. Empty if the body has a different format. */
function messageIn(text: string): string {
  try {
    const body: unknown = JSON.parse(text);
    return isJsonObject(body) && textOf(body, 'code') !== '' ? textOf(body, 'message') : '';
  } catch {
    return '';
  }
}

/**
 * Returns the server's error message. It is read from the body if possible, because the copy in the header may be
 * truncated. But if the body has Dkron's message, the header explains it in plain words.
 */
export function sentenceOf({ status, text, error }: Pick<ApiAnswer, 'status' | 'text' | 'error'>): string {
  const fromBody = text.startsWith('{') ? messageIn(text) : '';
  if (fromBody !== '') return fromBody;
  const fromHeader = textOfHeader(error.replace(/^[a-z_]+; */, ''));
  const isExplained =
    /^(?:Job validation failed|Unable to parse payload): /.test(fromHeader) &&
    !text.startsWith(fromHeader.replace(/\\u?[\da-f]*$/, ''));
  if (error !== '' && text !== '' && !text.startsWith('{') && !isExplained) return text.trim();
  if (fromHeader !== '') return fromHeader;
  const isSentence = text.length > 0 && text.length < 400 && !/^\s*[<{]/.test(text);
  return isSentence ? text.trim() : `the server responded with status ${status}`;
}

/**
 * Parses the response as an object. If this fails, the URL probably belongs to a different kind of server, so a
 * `CliError` with this hint is thrown.
 */
export function objectIn<Body>(answer: ApiAnswer<Body>): ObjectIn<Body> {
  const value = valueIn(answer);
  return isJsonObject(value) ? (value as ObjectIn<Body>) : misunderstood(answer);
}

/** Parses the response as a list of objects. Go encodes an empty list as null. */
export function objectsIn<Body>(answer: ApiAnswer<Body>): readonly ItemIn<Body>[] {
  const value = valueIn(answer) ?? [];
  return Array.isArray(value) && value.every(isJsonObject)
    ? (value as readonly unknown[] as readonly ItemIn<Body>[])
    : misunderstood(answer);
}

/**
 * Matches the `group` of an attempt in JSON. It is a number with 19 digits, which is too large for a JavaScript
 * number, so it is converted to a string. The expression can't match text within a JSON string, because quotes are
 * escaped there.
 */
const stampNumber = /"group":\s*(\d{16,})/g;

function valueIn(answer: ApiAnswer): unknown {
  try {
    return JSON.parse(answer.text.replace(stampNumber, '"group":"$1"'));
  } catch {
    return misunderstood(answer);
  }
}

function misunderstood(answer: ApiAnswer): never {
  const start = JSON.stringify(answer.text.slice(0, 60));
  throw new CliError(
    `the response is not from a Carillon or Dkron server (${start}): check --api`,
    exitCodes.unreachable,
  );
}

export const listOf = <Given extends object>(object: Given, key: KeyOf<Given>): readonly string[] => {
  const value = memberOf(object, key);
  return Array.isArray(value) ? value.filter((item) => typeof item === 'string') : [];
};

type MemberOf<Given, Key> = Given extends unknown ? (Key extends keyof Given ? NonNullable<Given[Key]> : never) : never;

/** Returns a member of an object that is a list of objects. Empty if it isn't one. */
export function objectsOf<Given extends object, Key extends KeyOf<Given>>(
  object: Given,
  key: Key,
): readonly ItemIn<MemberOf<Given, Key>>[] {
  const value = memberOf(object, key);
  return Array.isArray(value) ? value.filter(isJsonObject).map((item) => item as ItemIn<MemberOf<Given, Key>>) : [];
}

/** Returns the jobs after which this job runs. */
export function parentsIn(job: JsonObject): readonly string[] {
  const parent = textOf(job, 'parent_job');
  if (isJsonObject(job.after)) return listOf(job.after, 'jobs');
  return parent === '' ? [] : [parent];
}

/** Whether the URL refers to this machine. */
function isHere({ hostname }: URL, host: ConfigHost): boolean {
  const name = hostname.replace(/^\[|\]$/g, '');
  return isLoopback(name) || (isIP(name) > 0 && host.addresses().some(({ address }) => address === name));
}

/**
 * Reads a file from the data directories of this machine's nodes, and returns the first result of `read` that isn't
 * null. Null if there is none.
 */
function fromOwnNode<Found>(host: ConfigHost, file: string, read: (text: string) => Found | null): Found | null {
  for (const directory of [dataDirectory(host), system.serviceData]) {
    try {
      const found = read(host.readFile(join(directory, file)) ?? '');
      if (found !== null) return found;
    } catch {
      // Only the user that runs the node can read the file. For other users, the file counts as missing.
    }
  }
  return null;
}

/** Returns the name of this machine's node. A node keeps its name if the host name changes. */
export const ownNodeName = (host: ConfigHost): string =>
  fromOwnNode(host, NODE_NAME_FILE, (text) => text.trim() || null) ?? host.hostName;

/**
 * Like `ownNodeName`, but also finds a node with an unusual data directory if the user has named its API. Commands that
 * use this also work without a server.
 */
export async function findOwnNodeName(api: string | undefined, host: CliHost): Promise<string> {
  const given = api ?? host.config.environment[apiVariable] ?? '';
  const ask = async (client: ApiClient): Promise<string> => {
    if (!isHere(client.url, host.config)) return '';
    const { agent } = objectIn(await client.ask({ method: 'GET', path: 'v1/', about: 'the node' }));
    return isJsonObject(agent) ? textOf(agent, 'name') : '';
  };
  const name = given === '' ? '' : await withApi(api, host, ask).catch(() => '');
  return name || ownNodeName(host.config);
}

/** The settings with which an agent on this machine would start now. Null if they can't be read. */
function agentSettings(host: ConfigHost): Settings | null {
  try {
    const none = new Map<string, readonly string[]>();
    return mergeSettings(none, host, readConfigFile(host, configPath(none, host)));
  } catch {
    return null;
  }
}

function dataDirectory(host: ConfigHost): string {
  const settings = agentSettings(host);
  return settings === null ? system.serviceData : resolvePath(host, settings.text('data-dir'));
}

/** Environment variable with the token for all commands. */
export const tokenVariable = 'CARILLON_TOKEN';

const isToken = (text: string): boolean => /^[\x21-\x7e]+$/.test(text);

interface Credential {
  readonly token: string;
  readonly source: 'variable' | 'login' | 'data directory';
}

/** Returns the token for a server. Null if there is none. */
function credentialFor(api: URL, host: ConfigHost): Credential | null {
  const given = host.environment[tokenVariable] ?? '';
  if (given !== '') return { token: given, source: 'variable' };
  const kept = logins(host)[api.href];
  if (typeof kept === 'string') return { token: kept, source: 'login' };
  // The data directory contains the token of this machine's server. It must not be sent to other machines.
  if (!isHere(api, host)) return null;
  const token = fromOwnNode(host, OWN_TOKEN_FILE, (text) => (isToken(text.trim()) ? text.trim() : null));
  return token === null ? null : { token, source: 'data directory' };
}

/** Stores the token for the client's servers in a file that only this user can read. */
export const storeLogin = ({ servers }: ApiClient, token: string, host: ConfigHost): string =>
  writeLogins({ ...logins(host), ...Object.fromEntries(servers.map(({ href }) => [href, token])) }, host);

/** Deletes the stored token for the client's servers. Returns false if there is none. */
export function forgetLogin({ servers }: ApiClient, host: ConfigHost): boolean {
  const saved = Object.entries(logins(host));
  const others = saved.filter(([url]) => !servers.some(({ href }) => href === url));
  if (others.length < saved.length) writeLogins(Object.fromEntries(others), host);
  return others.length < saved.length;
}

function writeLogins(tokens: JsonObject, host: ConfigHost): string {
  const path = loginPath(host);
  if (path === null) throw new CliError(`this user has no home directory: set ${tokenVariable} instead`);
  const unfinished = `${path}.part`;
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  rmSync(unfinished, { force: true });
  writeFileSync(unfinished, `${JSON.stringify(tokens, null, 2)}\n`, { mode: 0o600, flag: 'wx' });
  renameSync(unfinished, path);
  return path;
}

const loginPath = ({ homeDirectory }: ConfigHost): string | null =>
  homeDirectory === null ? null : join(homeDirectory, '.carillon', 'logins');

/** Returns the stored tokens by the URL of their API. */
function logins(host: ConfigHost): JsonObject {
  const path = loginPath(host);
  try {
    const value: unknown = JSON.parse((path === null ? undefined : host.readFile(path)) ?? '{}');
    return isJsonObject(value) ? value : {};
  } catch {
    return {};
  }
}

/** Environment variable for `--ca-file`. */
export const caVariable = 'CARILLON_CA_FILE';

/** The certificates that are trusted in addition to the system's CA certificates. */
type Trust = Pick<ConnectionOptions, 'ca' | 'checkServerIdentity'> & {
  /** Allows a certificate to be trusted even if the CA that issued it isn't. Requires Node.js 20.18. */
  readonly allowPartialTrustChain?: boolean;
};

function trustOf(url: URL, host: Pick<CliHost, 'config' | 'caFile'>): Trust {
  if (url.protocol !== 'https:') return {};
  const flag = host.caFile();
  const file = flag ?? host.config.environment[caVariable] ?? '';
  if (file !== '') return { ca: [readAuthorities(host.config, flag === null ? caVariable : '--ca-file', file)] };
  const own = isHere(url, host.config) ? ownCertificates(host.config) : [];
  const [first] = own;
  if (first === undefined) return {};
  const { fingerprint256 } = new X509Certificate(first);
  return {
    ca: [...own],
    allowPartialTrustChain: true,
    // The node's own certificate is accepted for any host name, because it often isn't valid for `localhost`.
    checkServerIdentity: (name, shown) =>
      shown.fingerprint256 === fingerprint256 ? undefined : checkServerIdentity(name, shown),
  };
}

function readAuthorities(host: ConfigHost, name: string, file: string): string {
  const path = resolvePath(host, file);
  let text: string | undefined;
  try {
    text = host.readFile(path);
  } catch (error) {
    throw new CliError(`${name}: ${path} can't be read: ${messageOf(error)}`);
  }
  if (text === undefined) throw new CliError(`${name}: ${path} does not exist`);
  if (certificatesIn(text).length === 0) throw new CliError(`${name}: ${path} contains no certificate in PEM format`);
  return text;
}

/** Returns the HTTPS certificates of this machine's nodes, if this user can read their data directory. */
const ownCertificates = (host: ConfigHost): readonly string[] =>
  fromOwnNode(host, SERVED_CERTIFICATE_FILE, (text) => {
    const certificates = certificatesIn(text);
    return certificates.length === 0 ? null : certificates;
  }) ?? [];

export const defaultApi = 'http://127.0.0.1:8080';
/** Environment variable for `--api`. */
export const apiVariable = 'CARILLON_API';
/**
 * Maximum number of connections to the server, which commits concurrent writes together. With 128 connections instead
 * of 16, a write takes half the time (0.4 instead of 0.8 ms). 64 connections are nearly as fast as 128, and don't
 * overload a small server.
 */
export const connections = 64;
/** Maximum time for a normal response, in ms. After that, the server is considered stuck. */
export const answerTimeoutMs = 60_000;
/** How long a request is repeated after 503 with `Retry-After`. That is enough for an election or a short overload. */
const retryingMs = 30_000;
const minRetryPauseMs = 1_000;

/**
 * Servers close connections after some seconds without a request. During a long computation, for example about thousands
 * of jobs, the client doesn't notice this. So if the latest response is older than `idleMs`, the client first waits for
 * `noticeMs`, in which Node.js processes the closed connections.
 */
const idleMs = 1_000;
const noticeMs = 10;
/** The first use of `performance` would load ten modules of Node.js. */
const uptimeMs = (): number => process.uptime() * 1_000;

type Method = 'GET' | 'POST' | 'PUT' | 'DELETE';

export interface ApiRequest<Used extends Method = Method, Path extends string = string> {
  readonly method: Used;
  /** Path without a leading slash, such as `v1/jobs`. The compiler derives the type of the response from it. */
  readonly path: Path;
  readonly body?: string | Uint8Array;
  /** Content type of the body. Default: JSON. */
  readonly contentType?: string;
  /** Maximum duration of the request, in ms. 0 for no limit. */
  readonly timeoutMs?: number;
  /** What the request is about, such as `job job1`. Error messages start with it. */
  readonly about: string;
}

export interface ApiAnswer<Body = unknown> {
  readonly status: number;
  readonly text: string;
  /** Never set. Its type is that of the JSON in `text`. */
  readonly body?: Body;
  /** Value of the header `Carillon-Error`. Empty if it is missing. */
  readonly error: string;
  /** Value of `Carillon-Launch`, which identifies the launch that the request has started. Empty if there is none. */
  readonly launch: string;
  /** Value of `Carillon-Rerun`, which is set if the nodes have separate runs. */
  readonly rerun: string;
  /** The values of `Carillon-Warning`. */
  readonly warnings: readonly string[];
  /** Value of the header `Carillon-No-Leader-Since`. Empty if there is a leader. */
  readonly leaderlessSince: string;
  /** Value of the header `Carillon-Disk-Full`. Empty if the leader has disk space. */
  readonly fullDisk: string;
  /** Whether the response may come from a server of an earlier release, because it doesn't name one. */
  readonly lacksVersion: boolean;
  /**
   * Value of `X-Total-Count`. If the response is one page of a list, this is the length of the whole list. 0 if it is
   * missing.
   */
  readonly total: number;
  /** Value of `Retry-After`, which means that the request has changed nothing. Null if it is missing. */
  readonly retryAfterMs: number | null;
}

/** Error codes of OpenSSL for a certificate that wasn't signed by a trusted CA. */
const untrustedCodes: ReadonlySet<unknown> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);

const isUntrusted = (cause: unknown): boolean =>
  cause instanceof Error && 'code' in cause && untrustedCodes.has(cause.code);

/** The connection was lost, or couldn't be established. */
export class ConnectionFailedError extends CliError {
  constructor(url: URL, cause: unknown) {
    const advice = isUntrusted(cause)
      ? `if you trust this server, pass its certificate or CA certificate with --ca-file or ${caVariable}`
      : `start an agent there, or pass the URL of another server with --api or ${apiVariable}`;
    super(`can't connect to ${url.href} (${causeOf(cause)}): ${advice}`, exitCodes.unreachable);
  }
}

function withoutPassword(api: URL): URL {
  const url = new URL(api);
  url.username = '';
  url.password = '';
  return url;
}

/** Throws if a name in the path could lead to another object, because proxies resolve `..` and decode slashes. */
function refuseChangedPath({ path, about }: ApiRequest): void {
  const [segments = ''] = path.split('?');
  if (segments !== 'v1/' && /\/\.{0,2}(?:\/|$)|%2f/i.test(segments))
    throw new CliError(`${visible(about)}: a name can't be empty, "." or "..", or contain a slash`, exitCodes.notFound);
}

type ClientHost = Pick<CliHost, 'config' | 'caFile' | 'clock'> & { readonly output: Pick<CliHost['output'], 'error'> };

/**
 * Whether the same request may succeed in a moment. Reads don't wait for a leader or for a healthy server, because people
 * use them to look at an outage.
 */
function isTemporaryRefusal({ method, path }: ApiRequest, answer: ApiAnswer): boolean {
  if (answer.status !== 503 || answer.retryAfterMs === null) return false;
  return method !== 'GET' || (path.startsWith('v1/') && codeOf(answer) !== 'no_leader');
}

/** A client for the REST API of a server. Errors are `CliError`s that tell the user what to do. */
export class ApiClient {
  /** The API's URL without user and password, so that it can be displayed. */
  readonly url: URL;
  /**
   * The URLs for which `carillon login` saves the token: those of all servers with `--cluster`, and otherwise only
   * `url`.
   */
  readonly servers: readonly URL[];
  /** The URL's user and password, for a proxy that requires them. Null if it has none. */
  readonly #forProxy: string | null;
  #credential: Credential | null;
  readonly #host: ClientHost;
  readonly #connections: Connections;
  readonly #closing = new AbortController();
  #hasAnnouncedRetries = false;
  #answeredAtMs = Number.POSITIVE_INFINITY;
  readonly trust: Trust;
  /** When the cluster lost its leader, according to the latest response. Empty if there is a leader. */
  leaderlessSince = '';
  fullDisk = '';
  #status: Promise<ApiAnswer<AnswerTo<'GET', 'v1'>>> | null = null;

  constructor(api: URL, host: ClientHost, servers: readonly URL[] = [api]) {
    this.#host = host;
    // Each concurrent request may wait for its retry.
    setMaxListeners(0, this.#closing.signal);
    this.url = withoutPassword(api);
    this.servers = servers.map(withoutPassword);
    this.#credential = credentialFor(this.url, host.config);
    this.#forProxy = api.username + api.password === '' ? null : basicAuthorization(api);
    this.trust = trustOf(this.url, host);
    this.#connections = new Connections(this.url, connections, this.trust);
  }

  /** The headers of each request. */
  get headers(): Readonly<Record<string, string>> {
    const token = this.#credential?.token;
    if (this.#forProxy === null) return token === undefined ? {} : { authorization: `Bearer ${token}` };
    return { authorization: this.#forProxy, ...(token === undefined ? {} : { 'x-dkron-token': token }) };
  }

  /** Returns the response if the request was successful. Throws if the server has rejected it or can't be reached. */
  async ask<Used extends Method, Path extends string>(
    request: ApiRequest<Used, Path>,
  ): Promise<ApiAnswer<AnswerTo<Used, Path>>> {
    const answer = await this.send(request);
    if (answer.status < 300) return answer;
    const isUnknownJob = codeOf(answer) === 'job_not_found';
    const meantJob = isUnknownJob ? await findMeantJob(request.path, (part) => this.#jobNamesWith(part)) : undefined;
    throw refusalOf(answer, request.about, meantJob);
  }

  /** The names only improve another error, so a failure of this request must not replace that error. */
  async #jobNamesWith(part: string): Promise<readonly string[]> {
    try {
      const answer = await this.send({ method: 'GET', path: `v1/jobs?q=${part}&_end=100`, about: 'list of jobs' });
      return objectsIn(answer).map((job) => textOf(job, 'name'));
    } catch {
      return [];
    }
  }

  /**
   * Returns the server's response, even if it is an error. Throws a `ConnectionFailedError` if the server can't be
   * reached. While the server asks for it, the request is repeated for a limited time.
   */
  async send<Used extends Method, Path extends string>(
    request: ApiRequest<Used, Path>,
  ): Promise<ApiAnswer<AnswerTo<Used, Path>>> {
    refuseChangedPath(request);
    const { clock } = this.#host;
    const begunMs = clock.nowMs();
    let pausedMs = 0;
    for (;;) {
      const answer = await this.#sendOnce(request);
      if (answer.lacksVersion) await this.#refuseOldServer();
      const pauseMs = Math.max(answer.retryAfterMs ?? 0, minRetryPauseMs);
      // The pauses are added up, because the clock may be set back.
      const spentMs = Math.max(pausedMs, clock.nowMs() - begunMs);
      if (!isTemporaryRefusal(request, answer) || spentMs + pauseMs > retryingMs) return answer;
      this.#announceRetries(answer);
      await clock.pause(pauseMs, this.#closing.signal);
      pausedMs += pauseMs;
    }
  }

  /** Commands rely on the API of the previous release. An older server would ignore a part of what they ask for. */
  async #refuseOldServer(): Promise<void> {
    this.#status ??= this.#sendOnce({ method: 'GET', path: 'v1', about: 'the server' });
    const answer = await this.#status;
    const release = answer.status === 200 ? objectIn(answer).agent.version : undefined;
    if (release === undefined || !hasOldRelease({ version: release })) return;
    throw new CliError(
      `the server has release ${visible(release)}, but this command line requires ${oldestClusterRelease} or later: upgrade the server, or use its own command line`,
      exitCodes.refused,
    );
  }

  #announceRetries(refusal: ApiAnswer): void {
    if (this.#hasAnnouncedRetries) return;
    this.#hasAnnouncedRetries = true;
    const reason = visible(sentenceOf(refusal)).replace(/\.$/, '');
    this.#host.output.error(`Trying again for up to ${retryingMs / 1_000} s. ${reason}\n`);
  }

  async #sendOnce<Used extends Method, Path extends string>(
    request: ApiRequest<Used, Path>,
  ): Promise<ApiAnswer<AnswerTo<Used, Path>>> {
    try {
      const answer = await readWhole<AnswerTo<Used, Path>>(await this.#request(request));
      this.leaderlessSince = answer.leaderlessSince;
      this.fullDisk = answer.fullDisk;
      return answer;
    } catch (error) {
      throw new ConnectionFailedError(this.url, error);
    }
  }

  /**
   * Yields the pieces of a response as they arrive, by default without a time limit. Throws the same errors as `ask`. When the
   * signal is aborted, ends without an error.
   */
  async *follow(request: ApiRequest, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    refuseChangedPath(request);
    try {
      const answer = await this.#request({ timeoutMs: 0, ...request }, signal);
      if (answer.status >= 300) throw refusalOf(await readWhole(answer), request.about);
      for await (const piece of answer.body) yield piece;
    } catch (error) {
      if (signal.aborted) return;
      throw error instanceof CliError ? error : new ConnectionFailedError(this.url, error);
    }
  }

  async #request(request: ApiRequest, signal?: AbortSignal): Promise<HttpResponse> {
    const source = this.#credential?.source;
    const answer = await this.#dispatch(request, signal);
    const { 'carillon-error': error = '', 'set-cookie': cookie = '' } = answer.headers;
    const given = new RegExp(`^${SESSION_COOKIE}=(\\w+)`).exec(String(cookie))?.[1];
    if (given !== undefined && request.path !== 'v1/login') this.#keepAccess(given);
    const isFound = source === 'data directory' || source === 'login';
    if (!isFound || !/^(?:token_unknown|too_many_tries);/.test(String(error))) return answer;
    // The token belongs to another node on this machine, or to a cluster that has had this address before. The server
    // that was asked may need no token yet.
    const refusal = { ...answer, body: Readable.from([await buffer(answer.body)]) };
    const refused = this.#credential;
    this.#credential = null;
    const withoutToken = await this.#request(request, signal);
    if (source !== 'login' || withoutToken.status !== 401) return withoutToken;
    // The user must learn that the saved token is no longer valid.
    await readWhole(withoutToken);
    this.#credential = refused;
    return refusal;
  }

  /** The server has sent its own token, because the request has ended the time in which this user needed none. */
  #keepAccess(token: string): void {
    const { config, output } = this.#host;
    this.#credential = { token, source: 'login' };
    if (credentialFor(this.url, config)?.token === token) return;
    try {
      output.error(`From now on, you need a token. Yours is saved in ${storeLogin(this, token, config)}\n`);
    } catch {
      output.error(`From now on, you need a token, such as the one in the server's file ${OWN_TOKEN_FILE}\n`);
    }
  }

  async #dispatch(
    { method, path, body, contentType = 'application/json', timeoutMs = answerTimeoutMs }: ApiRequest,
    signal?: AbortSignal,
  ): Promise<HttpResponse> {
    if (uptimeMs() - this.#answeredAtMs > idleMs) await setTimeout(noticeMs);
    const answer = await this.#connections.send({
      method,
      path: `${this.url.pathname}${path}`,
      headers: body === undefined ? this.headers : { ...this.headers, 'content-type': contentType },
      body,
      timeoutMs,
      signal,
    });
    this.#answeredAtMs = uptimeMs();
    return answer;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#connections.close();
  }
}

/** The server writes characters that a header can't contain as in JSON. */
const unescapeHeader = (text: string): string =>
  text.replace(/\\u([0-9a-f]{4})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)));

async function readWhole<Body>({ status, headers, body }: HttpResponse): Promise<ApiAnswer<Body>> {
  const header = (name: string): string => headers[name]?.[0] ?? '';
  const pieces: Uint8Array[] = [];
  for await (const piece of body) pieces.push(piece);
  return {
    status,
    text: Buffer.concat(pieces).toString(),
    error: header('carillon-error'),
    launch: header('carillon-launch'),
    rerun: header('carillon-rerun'),
    warnings: (headers['carillon-warning'] ?? []).map(unescapeHeader),
    leaderlessSince: header('carillon-no-leader-since'),
    fullDisk: header('carillon-disk-full'),
    lacksVersion: header('carillon-version') === '' && (header('x-whom') !== '' || status === 404),
    total: Number(header('x-total-count')) || 0,
    retryAfterMs: /^\d+$/.test(header('retry-after')) ? Number(header('retry-after')) * 1_000 : null,
  };
}

/**
 * Returns the message of an error, or its code if the message is empty. Some errors of Node.js have no message, for
 * example if both addresses of `localhost` refuse the connection.
 */
function causeOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { code, message }: NodeJS.ErrnoException = error;
  return message === '' ? (code ?? error.name) : message;
}

/**
 * Returns a client for the API that is set by `--api`, `--cluster` or an environment variable, or for the default one.
 */
async function clientFor(api: string | undefined, host: CliHost): Promise<ApiClient> {
  const cluster = host.cluster();
  if (cluster === null) {
    const fromEnvironment = host.config.environment[apiVariable] ?? '';
    const name = api === undefined && fromEnvironment !== '' ? apiVariable : '--api';
    return new ApiClient(parseUrl(name, api ?? (fromEnvironment === '' ? defaultOf(host) : fromEnvironment)), host);
  }
  if (api !== undefined) throw new CliError('--api and --cluster cannot be used together');
  const urls = serversOf(cluster, host.config).map((address) => parseUrl('--cluster', address));
  const clients = urls.map((url) => new ApiClient(url, host, urls));
  const [only] = clients;
  if (only !== undefined && clients.length === 1) return only;
  const answering = await Promise.any(
    clients.map(async (client) => {
      await client.ask({ method: 'GET', path: 'health', about: `the cluster ${cluster}` });
      return client;
    }),
  ).catch(() => null);
  await Promise.all(clients.filter((client) => client !== answering).map((client) => client.close()));
  if (answering !== null) return answering;
  const shown = clients.map(({ url }) => url.href).join(', ');
  throw new CliError(`no server of the cluster ${cluster} responds (${shown})`, exitCodes.unreachable);
}

/** Runs `work` with the API that is set by `--api`, `--cluster` or an environment variable, or with the default one. */
export async function withApi<Result>(
  api: string | undefined,
  host: CliHost,
  work: (client: ApiClient) => Promise<Result>,
): Promise<Result> {
  const client = await clientFor(api, host);
  try {
    const result = await work(client);
    const { leaderlessSince, fullDisk } = client;
    if (leaderlessSince !== '')
      host.output.error(
        `Warning: the cluster has had no leader since ${visible(leaderlessSince)}. This data may be outdated, and no jobs are started\n`,
      );
    if (fullDisk !== '') host.output.error(`Warning: ${visible(fullDisk)}. No jobs start until it has free space\n`);
    return result;
  } finally {
    await client.close();
  }
}

/** Returns the API address of this machine's node, according to its configuration. */
function defaultOf({ config }: CliHost): string {
  const settings = agentSettings(config);
  const found = settings === null ? null : resolveAddress(config, settings.text('http-addr'), null);
  const isTls = ownCertificates(config).length > 0 || (settings?.text('cert-file') ?? '') !== '';
  const { host, port } = found?.ok && found.address.port > 0 ? found.address : { host: '', port: 8080 };
  // Tokens are stored by the server's address. A wildcard address such as 0.0.0.0 doesn't identify a server, so it is
  // replaced with a specific address.
  const isEvery = host === '' || host === '0.0.0.0' || host === '::';
  return localUrl({ host: isEvery ? '127.0.0.1' : host, port }, isTls);
}

function parseUrl(name: string, given: string): URL {
  // An address without a scheme, such as `server1:8080`.
  const text = /^(?:[\w.-]+|\[[\da-f:.]+\]):\d+$/i.test(given) ? `http://${given}` : given;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:') {
    // The text before the last @ may contain a password.
    const shown = text.replace(/^.*@/s, '…@');
    throw new CliError(`${name}: ${shown} is not the URL of an HTTP API; expected a URL such as ${defaultApi}`);
  }
  if (!url.pathname.endsWith('/')) url.pathname += '/';
  url.search = '';
  url.hash = '';
  return url;
}

/**
 * Returns a header for the user and password in a URL, where non-ASCII characters are percent-encoded UTF-8. A % that
 * isn't followed by two hexadecimal digits is preserved.
 */
function basicAuthorization({ username, password }: URL): string {
  const bytes = `${username}:${password}`.replace(/%([\da-f]{2})/gi, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return `Basic ${Buffer.from(bytes, 'latin1').toString('base64')}`;
}

const FILE = 'clusters.yaml';
const example = 'eu: [https://s1.example:8080, https://s2.example:8080]';

/** Returns the addresses of a cluster's servers. The user's own file takes precedence over /etc/carillon. */
function serversOf(cluster: string, host: ConfigHost): readonly string[] {
  const folders = host.homeDirectory === null ? [] : [join(host.homeDirectory, '.carillon')];
  const paths = [...folders, ...inEtc('carillon')].map((folder) => join(folder, FILE));
  for (const path of paths) {
    const clusters = readClusters(path, host);
    if (clusters === null) continue;
    const servers = clusters.get(cluster);
    if (servers !== undefined) return servers;
    throw new CliError(
      `--cluster: ${path} has no cluster ${cluster}. Clusters in this file: ${[...clusters.keys()].join(', ') || 'none'}`,
    );
  }
  throw new CliError(
    `--cluster: no file with clusters was found. Add the addresses of the servers to ${paths[0]}, for example ${example}`,
  );
}

/** Reads a file with the addresses of clusters. Returns null if it doesn't exist. */
function readClusters(path: string, host: ConfigHost): ReadonlyMap<string, readonly string[]> | null {
  let value: unknown;
  try {
    const text = host.readFile(path);
    if (text === undefined) return null;
    value = parse(text) ?? {};
  } catch (error) {
    const [reason] = messageOf(error).split('\n');
    throw new CliError(`--cluster: ${path} can't be read: ${reason}`);
  }
  const isMap = typeof value === 'object' && value !== null && !Array.isArray(value);
  const entries = Object.entries(isMap ? (value as object) : { '': null }).map(
    ([name, given]: [string, unknown]) => [name, [given].flat()] as const,
  );
  const isAddresses = (list: readonly unknown[]): list is readonly string[] =>
    list.length > 0 && list.every((address) => typeof address === 'string');
  return new Map(
    entries.map(([name, addresses]) => {
      if (isAddresses(addresses)) return [name, addresses];
      throw new CliError(
        `--cluster: ${path} must map names of clusters to addresses of servers, for example ${example}`,
      );
    }),
  );
}
