import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import type { Dispatcher } from 'undici';
import buildConnector from 'undici/lib/core/connect.js';
import Agent from 'undici/lib/dispatcher/agent.js';
import type { EtcdConfig } from '../../../src/config/agent-config.ts';
import { describeNetworkError } from '../../../src/http/exchange.ts';
import { systemRoots } from '../../../src/platform/system-roots.ts';
import type {
  Etcd,
  EtcdChange,
  EtcdComparison,
  EtcdOutcome,
  EtcdRecord,
  EtcdSpace,
  EtcdWatchEvent,
  EtcdWatchRange,
} from './port.ts';

export const limits = {
  /**
   * Time limit for a request to etcd. It is short enough to try another etcd member before the leader's lease expires.
   */
  etcdRequestMs: 2_000,
  /** If nothing was received from a watch for this long, a new watch is opened, because the etcd member may hang. */
  etcdSilenceMs: 5_000,
  /** Shortest and longest pause between attempts to connect to etcd. */
  minEtcdReconnectDelayMs: 20,
  maxEtcdReconnectDelayMs: 1_000,
} as const;

/**
 * A response of etcd's JSON gateway. 64-bit numbers are strings, and values that are zero, false or empty are omitted.
 */
interface Answer {
  readonly header?: { readonly revision?: string };
}

interface KeyValue {
  readonly key: string;
  readonly value?: string;
  readonly create_revision?: string;
  readonly mod_revision?: string;
}

interface WatchAnswer extends Answer {
  readonly created?: boolean;
  readonly canceled?: boolean;
  readonly compact_revision?: string;
  readonly events?: readonly { readonly type?: string; readonly kv: KeyValue }[];
}

/** Connects to etcd 3.4 or later through its JSON gateway. */
export function openEtcd(config: EtcdConfig): Etcd {
  const gateway = new Gateway(config);
  const { prefix } = config;
  const keyOf = (name: string): string => Buffer.from(prefix + name).toString('base64');
  const rangeOf = ({ from, to }: Range) => ({ key: keyOf(from), range_end: keyOf(to) });
  const recordOf = ({ key, value = '', create_revision = '0', mod_revision = '0' }: KeyValue): EtcdRecord => ({
    key: Buffer.from(key, 'base64').toString().slice(prefix.length),
    value: new Uint8Array(Buffer.from(value, 'base64')),
    createRevision: Number(create_revision),
    modRevision: Number(mod_revision),
  });
  const comparisonOf = (comparison: EtcdComparison) => ({
    key: keyOf(comparison.key),
    result: 'EQUAL',
    ...('createRevision' in comparison
      ? { target: 'CREATE', create_revision: String(comparison.createRevision) }
      : { target: 'MOD', mod_revision: String(comparison.modRevision) }),
  });
  const changeOf = (change: EtcdChange) => {
    if (change.type === 'delete') return { request_delete_range: rangeOf(change) };
    const { key, value, lease = '0' } = change;
    const text = Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64');
    return { request_put: { key: keyOf(key), value: text, lease } };
  };
  const read: Etcd['read'] = ({ limit = 0, ...range }, answer) =>
    gateway.ask('/v3/kv/range', { ...rangeOf(range), limit: String(limit) }, answer, (reply: RangeAnswer) => ({
      revision: revisionOf(reply),
      records: (reply.kvs ?? []).map(recordOf),
      hasMore: reply.more ?? false,
    }));
  return {
    transact: ({ compare, changes }, answer) => {
      const body = { compare: compare.map(comparisonOf), success: changes.map(changeOf) };
      gateway.ask('/v3/kv/txn', body, answer, (reply: Answer & { readonly succeeded?: boolean }) => ({
        succeeded: reply.succeeded ?? false,
        revision: revisionOf(reply),
      }));
    },
    read,
    watch: (range, news) => new Watch({ gateway, range, news, rangeOf, recordOf, read }),
    grantLease: (ttlSeconds, answer) =>
      gateway.ask('/v3/lease/grant', { TTL: String(ttlSeconds) }, answer, ({ ID }: { readonly ID: string }) => ({
        lease: ID,
      })),
    renewLease: (lease, answer) =>
      gateway.ask(
        '/v3/lease/keepalive',
        { ID: lease },
        answer,
        ({ result }: { result: { readonly TTL?: string } }) => ({
          ttlSeconds: Number(result.TTL ?? 0),
        }),
      ),
    revokeLease: (lease, answer) => gateway.ask('/v3/lease/revoke', { ID: lease }, answer, () => null),
    measureSpace: (answer) => gateway.readMetrics((text) => answer(text === null ? null : spaceOf(text))),
    close: () => gateway.close(),
  };
}

/** Reads the size and the quota of the database from etcd's Prometheus metrics. */
function spaceOf(metrics: string): EtcdSpace | null {
  const gauge = (name: string): number => Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(metrics)?.[1]);
  const space = {
    usedBytes: gauge('etcd_mvcc_db_total_size_in_bytes'),
    inUseBytes: gauge('etcd_mvcc_db_total_size_in_use_in_bytes'),
    quotaBytes: gauge('etcd_server_quota_backend_bytes'),
  };
  return Object.values(space).every(Number.isFinite) ? space : null;
}

type Range = Pick<EtcdWatchRange, 'from' | 'to'>;
type RangeAnswer = Answer & { readonly kvs?: readonly KeyValue[]; readonly more?: boolean };

const revisionOf = ({ header }: Answer): number => Number(header?.revision ?? 0);

interface WatchParts {
  readonly gateway: Gateway;
  readonly range: EtcdWatchRange;
  readonly news: (event: EtcdWatchEvent) => void;
  readonly rangeOf: (range: Range) => object;
  readonly recordOf: (kv: KeyValue) => EtcdRecord;
  readonly read: Etcd['read'];
}

/** Watches a range of keys. If the connection breaks, the next one continues after the last received revision. */
class Watch {
  readonly #parts: WatchParts;
  readonly #closing = new AbortController();
  /** The first revision that has not been received. */
  #revision: number;

  constructor(parts: WatchParts) {
    this.#parts = parts;
    const { gateway, range, rangeOf } = parts;
    this.#revision = range.revision;
    const body = () => ({ create_request: { ...rangeOf(range), start_revision: String(this.#revision) } });
    void gateway.follow('/v3/watch', body, (answer) => this.#take(answer), this.#closing.signal);
  }

  close(): void {
    this.#closing.abort();
  }

  #take(answer: WatchAnswer): void {
    const { created = false, compact_revision: compacted = '0', events = [] } = answer;
    if (compacted !== '0') this.#lose(Number(compacted));
    if (created && revisionOf(answer) < this.#revision - 1) this.#checkRevision();
    const last = events.at(-1);
    if (last === undefined) return;
    const { news, recordOf } = this.#parts;
    const revision = Number(last.kv.mod_revision);
    this.#revision = revision + 1;
    const changes = events.map(({ type, kv }) => {
      const record = recordOf(kv);
      return type === 'DELETE' ? ({ type: 'delete', key: record.key } as const) : ({ type: 'put', record } as const);
    });
    news({ type: 'changes', revision, changes });
  }

  /**
   * Called when the watch has connected to a member of etcd that lacks revisions that were already received. If a
   * quorum lacks them too, etcd was restored from an old copy, and the watch would miss new changes.
   */
  #checkRevision(): void {
    const { range, read } = this.#parts;
    read({ ...range, limit: 1 }, (outcome) => {
      const isOpen = !this.#closing.signal.aborted;
      if (isOpen && outcome.type === 'done' && outcome.reply.revision < this.#revision - 1) {
        this.#lose(outcome.reply.revision);
      }
    });
  }

  #lose(oldestRevision: number): void {
    this.close();
    this.#parts.news({ type: 'compacted', oldestRevision });
  }
}

type Failure = Exclude<EtcdOutcome<never>, { readonly type: 'done' }>;

/**
 * `mayRetry` means that the request was not executed, and that it may succeed with another member of etcd or with a new
 * token.
 */
interface Refused {
  readonly failure: Failure;
  readonly mayRetry: boolean;
  readonly isTokenOld: boolean;
}

type Tried = { readonly reply: unknown } | Refused;

/** Sends requests to one member of etcd, and switches to the next one after a failure. */
class Gateway {
  readonly #config: EtcdConfig;
  readonly #agent: Agent;
  readonly #streams = new Set<Exchange>();
  #at = 0;
  /** The token for requests to etcd. Null if one has to be requested. Empty if etcd needs none. */
  #token: string | null;
  #tokenComes: Promise<Refused | null> | null = null;
  #isOpen = true;

  constructor(config: EtcdConfig) {
    this.#config = config;
    this.#token = config.user === '' ? '' : null;
    const connect = connectorOf(config);
    // undici's own time-outs are disabled, because `Exchange` limits the time.
    this.#agent = new Agent({ connect, headersTimeout: 0, bodyTimeout: 0 });
  }

  ask<Raw, Reply>(
    path: string,
    body: object,
    answer: (outcome: EtcdOutcome<Reply>) => void,
    read: (reply: Raw) => Reply,
  ): void {
    void this.#ask(path, JSON.stringify(body)).then((tried) => {
      if (!this.#isOpen) return;
      answer('reply' in tried ? { type: 'done', reply: read(tried.reply as Raw) } : tried.failure);
    });
  }

  /** Calls `answer` with null if etcd doesn't serve its metrics at this address. */
  readMetrics(answer: (text: string | null) => void): void {
    const exchange = new Exchange(null);
    this.#agent.dispatch({ origin: this.#config.endpoints[this.#at] ?? '', path: '/metrics', method: 'GET' }, exchange);
    void exchange.ended.then((ending) => {
      if (this.#isOpen) answer(ending.type === 'answered' && ending.status === 200 ? ending.text : null);
    });
  }

  /**
   * Sends a request whose response is a stream, and repeats it whenever the stream ends. `bodyOf` returns a request
   * that continues where the last stream ended.
   */
  async follow(
    path: string,
    bodyOf: () => object,
    news: (answer: WatchAnswer) => void,
    closing: AbortSignal,
  ): Promise<void> {
    for (let waitMs: number = limits.minEtcdReconnectDelayMs; this.#isOpen && !closing.aborted; ) {
      const hasBegun = await this.#followOnce(path, JSON.stringify(bodyOf()), news, closing);
      waitMs = hasBegun ? limits.minEtcdReconnectDelayMs : Math.min(2 * waitMs, limits.maxEtcdReconnectDelayMs);
      await pause(waitMs, undefined, { ref: false });
    }
  }

  close(): void {
    this.#isOpen = false;
    void this.#agent.destroy();
  }

  async #followOnce(
    path: string,
    body: string,
    news: (answer: WatchAnswer) => void,
    closing: AbortSignal,
  ): Promise<boolean> {
    if (this.#token === null && (await this.#authenticate()) !== null) return false;
    const at = this.#at;
    let hasBegun = false;
    const exchange = this.#send(path, body, (line) => {
      const { result }: { readonly result?: WatchAnswer } = JSON.parse(line);
      if (result === undefined || (result.canceled === true && result.compact_revision === undefined)) return;
      hasBegun = true;
      // Called in a microtask, because undici would treat an error thrown by `news` as a broken connection.
      queueMicrotask(() => {
        if (this.#isOpen && !closing.aborted) news(result);
      });
    });
    const stop = (): void => exchange.stop('no more is wanted');
    closing.addEventListener('abort', stop);
    this.#streams.add(exchange);
    if (closing.aborted) stop();
    await exchange.ended;
    this.#streams.delete(exchange);
    closing.removeEventListener('abort', stop);
    if (!hasBegun && !closing.aborted) {
      this.#renewToken(this.#token);
      this.#leave(at);
    }
    return hasBegun;
  }

  async #ask(path: string, body: string): Promise<Tried> {
    const lateMs = performance.now() + limits.etcdRequestMs;
    for (let tries = 1; ; tries += 1) {
      const missing = this.#token === null ? await this.#authenticate() : null;
      const tried = missing ?? (await this.#try(path, body));
      const isOver = tries > this.#config.endpoints.length || performance.now() > lateMs;
      if ('reply' in tried || !tried.mayRetry || isOver) return tried;
    }
  }

  async #try(path: string, body: string): Promise<Tried> {
    const [at, token] = [this.#at, this.#token];
    const ending = await this.#send(path, body).ended;
    if (ending.type === 'broken') {
      this.#leave(at);
      return brokenBy(ending);
    }
    const tried = readAnswer(ending);
    if ('reply' in tried) return tried;
    if (tried.isTokenOld) this.#renewToken(token);
    else if (tried.mayRetry || tried.failure.type === 'unknown') this.#leave(at);
    return tried;
  }

  /** Requests a token. Concurrent callers share one request. */
  #authenticate(): Promise<Refused | null> {
    this.#tokenComes ??= this.#askForToken().finally(() => {
      this.#tokenComes = null;
    });
    return this.#tokenComes;
  }

  async #askForToken(): Promise<Refused | null> {
    const { user: name, passwordFile } = this.#config;
    const refused = (message: string): Failure => ({ type: 'refused', reason: 'denied', message });
    let password: string;
    try {
      password = passwordFile === '' ? '' : readFileSync(passwordFile, 'utf8').trimEnd();
    } catch (error) {
      return {
        failure: refused(`can't read the password for etcd: ${String(error)}`),
        mayRetry: false,
        isTokenOld: false,
      };
    }
    const tried = await this.#try('/v3/auth/authenticate', JSON.stringify({ name, password }));
    if ('reply' in tried) {
      const { token }: { token?: string } = tried.reply as { token?: string };
      this.#token = token ?? '';
      return null;
    }
    const { failure } = tried;
    if (failure.message.includes('authentication is not enabled')) {
      this.#token = '';
      return null;
    }
    // It is unknown whether the authentication succeeded. But the request that needs the token was certainly not sent.
    return failure.type === 'unknown' ? { ...tried, failure: { ...failure, type: 'refused', reason: 'other' } } : tried;
  }

  #renewToken(old: string | null): void {
    if (this.#config.user !== '' && this.#token === old) this.#token = null;
  }

  /** Switches to the next member, for new requests and for the watches. */
  #leave(at: number): void {
    if (this.#at !== at) return;
    this.#at = (at + 1) % this.#config.endpoints.length;
    for (const stream of this.#streams) stream.stop('switching to another member of etcd');
  }

  #send(path: string, body: string, line: ((text: string) => void) | null = null): Exchange {
    const exchange = new Exchange(line);
    const headers: Record<string, string> = {
      'content-type': 'application/json',
      // Makes a member of etcd that has no leader return an error immediately, instead of waiting for a leader.
      'grpc-metadata-hasleader': 'true',
    };
    if (this.#token !== null && this.#token !== '') headers.authorization = this.#token;
    const origin = this.#config.endpoints[this.#at] ?? '';
    this.#agent.dispatch({ origin, path, method: 'POST', headers, body }, exchange);
    return exchange;
  }
}

/** How an exchange ended. If `isSent` is false, etcd can't have received the request. */
type Ending =
  | { readonly type: 'answered'; readonly status: number; readonly text: string }
  | { readonly type: 'broken'; readonly isSent: boolean; readonly error: Error };

/**
 * One request and its response, which is read as a whole or line by line. It is aborted if no data arrives for too
 * long.
 */
class Exchange implements Dispatcher.DispatchHandler {
  readonly ended: Promise<Ending>;
  readonly #line: ((text: string) => void) | null;
  #end: (ending: Ending) => void = () => undefined;
  #controller: Dispatcher.DispatchController | null = null;
  #stopped: Error | null = null;
  #status = 0;
  #text: Buffer[] = [];
  #timer: NodeJS.Timeout;

  constructor(line: ((text: string) => void) | null) {
    this.#line = line;
    this.ended = new Promise((resolve) => {
      this.#end = resolve;
    });
    this.#timer = this.#giveUpAfter(limits.etcdRequestMs);
  }

  stop(message: string): void {
    if (this.#stopped !== null) return;
    this.#stopped = new Error(message);
    this.#break(this.#stopped);
    this.#controller?.abort(this.#stopped);
  }

  /** Called when undici starts sending the request. */
  onRequestStart(controller: Dispatcher.DispatchController): void {
    this.#controller = controller;
    if (this.#stopped !== null) controller.abort(this.#stopped);
  }

  onResponseStart(_controller: Dispatcher.DispatchController, status: number): void {
    this.#status = status;
  }

  onResponseData(_controller: Dispatcher.DispatchController, chunk: Buffer): void {
    clearTimeout(this.#timer);
    this.#timer = this.#giveUpAfter(this.#line === null ? limits.etcdRequestMs : limits.etcdSilenceMs);
    this.#text.push(chunk);
    if (this.#line === null || !chunk.includes('\n')) return;
    const lines = Buffer.concat(this.#text).toString().split('\n');
    this.#text = [Buffer.from(lines.pop() ?? '')];
    for (const line of lines) if (line !== '') this.#line(line);
  }

  onResponseEnd(): void {
    clearTimeout(this.#timer);
    this.#end({ type: 'answered', status: this.#status, text: Buffer.concat(this.#text).toString() });
  }

  onResponseError(_controller: Dispatcher.DispatchController, error: Error): void {
    this.#break(error);
  }

  #break(error: Error): void {
    clearTimeout(this.#timer);
    this.#end({ type: 'broken', isSent: this.#controller !== null, error });
  }

  #giveUpAfter(delayMs: number): NodeJS.Timeout {
    return setTimeout(() => this.stop(`no response within ${delayMs} ms`), delayMs);
  }
}

/** gRPC status codes with which etcd reports that it has not executed the request. */
const refusals: ReadonlySet<number> = new Set([3, 5, 7, 8, 9, 11, 12, 16]);

function readAnswer({ status, text }: Ending & { readonly type: 'answered' }): Tried {
  let answer: { readonly code?: number; readonly message?: string; readonly error?: unknown } & Answer = {};
  try {
    answer = JSON.parse(text);
  } catch {
    // The response is not from etcd. It may come from a proxy, for example.
  }
  if (status === 200 && ('header' in answer || 'result' in answer)) return { reply: answer };
  const {
    code = 0,
    message = `unexpected response, not from etcd's JSON gateway: ${status} ${text.slice(0, 200).trim()}`,
  } = answer;
  const isTokenOld = /invalid auth token|auth store is old|user name is empty/.test(message);
  const hasNoLeader = message === 'etcdserver: no leader';
  // A response in plain text means that the path or the certificate was rejected.
  const isRejected = code === 0 && status >= 400 && status < 500;
  const isRefused = refusals.has(code) || hasNoLeader || isRejected;
  return {
    failure: isRefused ? { type: 'refused', reason: reasonOf(code, message), message } : { type: 'unknown', message },
    mayRetry: isTokenOld || hasNoLeader,
    isTokenOld,
  };
}

function reasonOf(code: number, message: string): (Failure & { readonly type: 'refused' })['reason'] {
  if (message.includes('space exceeded')) return 'no_space';
  if (/too large|larger than max|too many operations/.test(message)) return 'too_large';
  return code === 7 || code === 16 || /authentication failed|auth store|user name/.test(message) ? 'denied' : 'other';
}

function brokenBy({ isSent, error }: Ending & { readonly type: 'broken' }): Refused {
  const message = describeNetworkError(error);
  // etcd may reject the certificate after the request was sent. Then it never reads the request, so the request was
  // certainly not executed.
  if (/tls: /.test(message))
    return { failure: { type: 'refused', reason: 'denied', message }, mayRetry: false, isTokenOld: false };
  const failure: Failure = isSent ? { type: 'unknown', message } : { type: 'refused', reason: 'other', message };
  return { failure, mayRetry: !isSent, isTokenOld: false };
}

/** The files are read for each connection, because certificates may be renewed while a node runs. */
function connectorOf({ caFile, certFile, keyFile }: EtcdConfig): buildConnector.connector {
  const read = (file: string): Buffer | undefined => (file === '' ? undefined : readFileSync(file));
  return (options, connected) => {
    try {
      const files =
        options.protocol === 'https:'
          ? { ca: read(caFile) ?? systemRoots(), cert: read(certFile), key: read(keyFile) }
          : {};
      const connect = buildConnector({ timeout: limits.etcdRequestMs, ...files });
      connect(options, (...outcome) => {
        const [, socket] = outcome;
        // Without this, undici reports a closed connection, but not that the server rejected the certificate.
        socket?.once('error', () => socket.removeAllListeners('end'));
        connected(...outcome);
      });
    } catch (error) {
      connected(error instanceof Error ? error : new Error(String(error)), null);
    }
  };
}
