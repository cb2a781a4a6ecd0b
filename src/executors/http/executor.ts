import { RE2JS, RE2JSSyntaxException } from 're2js';
import { joinTail, type TailBuffer } from '../../common/tail-buffer.ts';
import { withFields } from '../../common/with-fields.ts';
import { sortedKeys } from '../../encoding/bytes.ts';
import { quoteAsGo } from '../../encoding/go-text.ts';
import { HttpClients, type PemFiles } from '../../http/client.ts';
import {
  BodyBroken,
  describeNetworkError,
  ExchangeError,
  exchange,
  failure,
  Interruption,
  isRedirect,
  isUnreadable,
  keepsRequest,
  type ResponseHead,
} from '../../http/exchange.ts';
import { formatGoUrl, parseGoUrl } from '../../http/go-url.ts';
import { httpLimits } from '../../http/limits.ts';
import { type HttpRequest, httpRequest, isToken, parseHeaders } from '../../http/request.ts';
import { requestedRetryDelayMs } from '../../http/retry-after.ts';
import { FileWork } from '../../platform/file-work.ts';
import { systemTimers } from '../../platform/timers.ts';
import { durationMsOf } from '../../schedule/spelled-durations.ts';
import { defaultExpectCode, redirectModeError, redirectModeOf } from '../../state/jobs/definition/http-config.ts';
import type {
  AttemptEvents,
  AttemptHandle,
  AttemptRequest,
  Executor,
  ExecutorResult,
} from '../../state/jobs/executors.ts';
import { encodeText } from '../../state/outputs/outputs.ts';
import type { Measurements } from '../../state/runs/attempts/attempt-result.ts';
import type { WayOfEnding } from '../../state/runs/attempts/endings.ts';
import { noProgress } from '../../state/runs/attempts/outside-progress.ts';
import type { Caller } from '../../state/runs/calls/refusing-hosts.ts';
import { STATUS_VALUE } from '../../state/runs/chains/after.ts';
import { advantageMsOf } from '../../state/runs/launch/launch-rules.ts';
import { hidden, JobSecrets } from '../../state/secrets/job-secrets.ts';
import { HostConnections } from './host-connections.ts';
import { redirectText, requestText, responseText } from './http-text.ts';
import { LongBody } from './long-body.ts';
import { RefusingHosts } from './refusing-hosts.ts';
import { SignedCall } from './signed-call.ts';

export const limits = {
  /**
   * Maximum number of cached HTTP requests, and the longest job config that is cached. Each request takes 2 to 6 KB.
   */
  httpRequests: 4_096,
  httpRequestChars: 2_048,
  /**
   * A full cache replaces an entry after this many misses. If it did so after each miss, the daily jobs at midnight would
   * push out the requests of all frequent jobs.
   */
  missesPerReplacement: 16,
  /**
   * `expectBody` is only matched against this many bytes at the end of a response body, since they have to be in
   * memory.
   */
  httpMatchedBytes: 1 << 20,
  /** If a call waits for a connection for longer than this, the leader learns of it, which costs two entries in the log. */
  unreportedReserveMs: 1_000,
} as const;

/** Thrown if the job has failed. Its message becomes the first line of the output, and is the same as in Dkron. */
class RunFailed extends Error {
  override readonly name = 'RunFailed';
}

interface PreparedRequest {
  readonly request: HttpRequest;
  /** A line for the output that warns about invalid headers. Empty if all are valid. */
  readonly warning: string;
  /** Start line and headers of the request, without secrets. */
  readonly text: string;
}

type Config = Readonly<Record<string, string>>;

/**
 * A cache of prepared requests. Jobs run repeatedly, and preparing a request takes as long as sending it. If there are
 * more than `limits.httpRequests`, the oldest one is removed.
 */
export class PreparedRequestCache {
  readonly userAgent: string;
  readonly #known = new Map<string, PreparedRequest>();
  #misses = 0;

  constructor(userAgent: string) {
    this.userAgent = userAgent;
  }

  get size(): number {
    return this.#known.size;
  }

  /** Returns the request for a job's settings. Throws `RunFailed` if they are invalid. */
  of(config: Config, isPlanned = false): PreparedRequest {
    const { url = '', method = '', headers = '', body = '' } = config;
    const length = url.length + method.length + headers.length + body.length;
    // The body of a signed call differs in each run. Planned runs differ too, and would displace all other requests.
    if (length > limits.httpRequestChars || config.sign || isPlanned) return this.#prepare(config);
    // The key contains the lengths of the settings, so that different settings never get the same key.
    const key = `${method.length},${url.length},${headers.length} ${method}${url}${headers}${body}`;
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    const prepared = this.#prepare(config);
    if (this.#known.size >= limits.httpRequests) {
      this.#misses += 1;
      if (this.#misses % limits.missesPerReplacement !== 0) return prepared;
      const [oldest = ''] = this.#known.keys();
      this.#known.delete(oldest);
    }
    this.#known.set(key, prepared);
    return prepared;
  }

  /** Validates the settings like Dkron and Go's http.NewRequest, in the same order. */
  #prepare(config: Config): PreparedRequest {
    const { url = '', method = '', headers = '', body = '' } = config;
    if (url === '') throw new RunFailed('url is empty');
    if (method === '') throw new RunFailed('method is empty');
    if (!isToken(method)) throw new RunFailed(`net/http: invalid method ${quoteAsGo(method)}`);
    const parsedUrl = parseGoUrl(url);
    if (!parsedUrl.ok) throw new RunFailed(parsedUrl.message);
    const parsedHeaders = parseHeaders(headers);
    if (!parsedHeaders.ok) throw new RunFailed(parsedHeaders.message);
    // The method is converted to upper case, because many servers accept `POST`, but not `post`.
    const parts = {
      method: method.toUpperCase(),
      url: parsedUrl.url,
      headers: parsedHeaders.headers,
      body: Buffer.from(body),
    };
    const request = httpRequest(parts, this.userAgent);
    const text = request.wire.unsendableReason === null ? this.#textOf(request, config) : '';
    return { request, warning: parsedHeaders.warning, text };
  }

  /** Describes the request without the secrets in its settings. */
  #textOf(request: HttpRequest, config: Config): string {
    const shown = secrets.hideConfig('executors', 'http', config) ?? config;
    if (shown === config) return requestText(request);
    const url = parseGoUrl(shown.url ?? '');
    const headers = parseHeaders(shown.headers ?? '');
    const { method, body } = request;
    const parts = {
      method,
      body,
      url: url.ok ? url.url : request.url,
      headers: headers.ok ? headers.headers : new Map<string, string>(),
    };
    const hidden = httpRequest(parts, this.userAgent);
    return requestText(url.ok ? hidden : { ...hidden, wire: { ...hidden.wire, path: '' } });
  }
}

type RunConfig = Readonly<Record<string, string>>;

const noFiles: PemFiles = new Map();
/** Hides secrets in the output of a job, because every user may read it. */
const secrets = new JobSecrets();

/** What all attempts of a node share. */
interface Shared {
  readonly clients: HttpClients;
  readonly requests: PreparedRequestCache;
  readonly connections: HostConnections;
  readonly refusing: RefusingHosts;
}

/** One attempt of an HTTP job. */
class HttpRun {
  readonly #config: RunConfig;
  readonly #clients: HttpClients;
  readonly #requests: PreparedRequestCache;
  readonly #connections: HostConnections;
  readonly #refusing: RefusingHosts;
  readonly #caller: Caller;
  readonly #turn: Pick<AttemptRequest, 'priority' | 'scheduledAtMs' | 'mayReturn' | 'run' | 'hasFormerDefaults'>;
  #connectionWaitMs = 0;
  #retryDelayMs: number | null = null;
  readonly #interruption = new Interruption();
  /** Lines in the output before the response body: the job's settings (if `debug` is set) and warnings. */
  #preamble = '';
  #timeoutMs: number | null = null;
  /** The response body. Null if there is none. Incomplete bodies are dropped, as in Dkron. */
  #body: TailBuffer | null = null;
  #endedBy: 'timeout' | 'stop' | null = null;
  /** The response, or null if there was none. */
  #response: ResponseHead | null = null;
  /** Start line and headers of the request. Empty if it could not be sent. */
  #requestText = '';
  /** The target of the last redirect that was followed. Empty if there was none. */
  #finalUrl = '';
  readonly #signed: SignedCall | null;
  /** The host that may have received a signed call. */
  #sentTo: string | null = null;

  constructor(request: AttemptRequest, { clients, requests, connections, refusing }: Shared) {
    this.#refusing = refusing;
    this.#signed = request.signing === undefined ? null : new SignedCall(request, request.signing);
    this.#config = this.#signed?.config ?? request.config;
    this.#clients = clients;
    this.#requests = requests;
    this.#connections = connections;
    this.#turn = request;
    this.#caller = { job: request.jobName, key: request.run?.key };
  }

  /** Aborts the request. The result says that it was stopped. */
  stop(): void {
    this.#end('stop');
  }

  /** Runs the request. May only be called once. Never rejects, because every failure becomes a failed result. */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  async result(outputLimitBytes: number, events: AttemptEvents): Promise<ExecutorResult> {
    let takenOrigin: string | null = null;
    try {
      const request = this.#prepare();
      const { origin } = request.wire;
      if (!this.#connections.tryTake(origin)) await this.#awaitConnection(request, events);
      takenOrigin = origin;
      const returned = this.#turn.mayReturn ? this.#refusing.returnOf(origin, this.#caller, performance.now()) : null;
      if (returned !== null) return returned;
      const files = this.#clients.has(this.#config) ? noFiles : await this.#readFiles(request);
      const { client, release } = this.#leaseClient(files);
      this.#timeoutMs = client.timeoutMs;
      const timer = client.timeoutMs === null ? null : setTimeout(() => this.#end('timeout'), client.timeoutMs);
      const body = new LongBody(this.#bodyLimitBytes(outputLimitBytes), outputLimitBytes, {
        preamble: () => this.#preamble,
        output: (chunk) => events.output(chunk),
      });
      try {
        this.#response = await exchange(request, {
          dispatcher: client.agent,
          userAgent: this.#requests.userAgent,
          interruption: this.#interruption,
          body,
          methodChanged: ({ status: of, from, to, url }) => {
            this.#preamble += `Redirected with status ${of}: ${from} became ${to} ${url}, without the body\n`;
          },
          follows: (head, redirected) => this.#follows(head, redirected),
          redirected: (url) => {
            this.#finalUrl = url;
          },
          ...this.#signingOptions(request),
        });
      } finally {
        if (timer !== null) clearTimeout(timer);
        release();
      }
      this.#body = body;
      const resultWithinMs = this.#resultWithinMs(this.#response);
      if (resultWithinMs !== null) return { ...this.#resultOf('', false, outputLimitBytes), resultWithinMs };
      const objection = this.#findObjection(this.#response);
      const result = this.#resultOf(objection ?? '', false, outputLimitBytes);
      return objection === null ? result : withFields(result, { way: this.#wayOf(null) });
    } catch (thrown) {
      const error = thrown instanceof BodyBroken ? this.#describeBroken(thrown) : thrown;
      const text = error instanceof Error ? error.message : String(error);
      const isUnknown = this.#sentTo !== null && (thrown instanceof ExchangeError || thrown instanceof BodyBroken);
      const remark = isUnknown
        ? `Outcome unknown: ${this.#sentTo} may still be working on the call`
        : explainClosing(text, takenOrigin);
      if (remark !== undefined) this.#preamble += `${remark}\n`;
      const result = this.#resultOf(text, error instanceof ExchangeError && error.isAnswered, outputLimitBytes);
      return { ...result, way: this.#wayOf(error), ...(remark === undefined ? {} : { remark }) };
    } finally {
      if (takenOrigin !== null && this.#response !== null)
        this.#refusing.answered(takenOrigin, this.#caller, this.#retryDelayMs ?? undefined, performance.now());
      if (takenOrigin !== null) this.#connections.release(takenOrigin);
    }
  }

  /** Throws if a certificate file is unusable, because the server may treat a request without it as that of a guest. */
  #leaseClient(files: PemFiles): ReturnType<HttpClients['lease']> {
    const leased = this.#clients.lease(this.#config, files);
    const [fileError] = leased.client.fileErrors;
    if (fileError !== undefined && !this.#turn.hasFormerDefaults) {
      leased.release();
      throw new RunFailed(fileError);
    }
    this.#preamble += leased.warnings.join('');
    return leased;
  }

  /** Rejects if the attempt is stopped first. */
  #awaitConnection({ method, url, wire: { origin } }: HttpRequest, events: AttemptEvents): Promise<void> {
    const sinceMs = performance.now();
    const { priority, scheduledAtMs } = this.#turn;
    const ticket = { sinceMs, advantageMs: advantageMsOf(priority), freshAtMs: scheduledAtMs, tieBreaker: 0 };
    let isReported = false;
    const timer = setTimeout(() => {
      isReported = true;
      events.progress?.({ ...noProgress, isInReserve: true });
    }, limits.unreportedReserveMs);
    return new Promise((resolve, reject) => {
      const granted = (): void => {
        this.#connectionWaitMs = Math.floor(performance.now() - sinceMs);
        clearTimeout(timer);
        if (isReported) events.progress?.({ ...noProgress, reserveMs: this.#connectionWaitMs });
        this.#interruption.watch(null);
        resolve();
      };
      const fail = (): void => {
        clearTimeout(timer);
        this.#connections.stopWaiting(origin, granted);
        reject(failure(method, formatGoUrl(url, true), this.#describeEnd('')));
      };
      this.#connections.wait(origin, ticket, granted);
      this.#interruption.watch({ fail });
    });
  }

  #signingOptions({ body, wire }: HttpRequest) {
    const signed = this.#signed;
    if (signed === null) return {};
    const sent = (): void => {
      this.#sentTo = new URL(wire.origin).host;
    };
    return { lateHeaders: () => signed.headers(body), sent };
  }

  #follows(head: ResponseHead, request: HttpRequest): boolean {
    const mode = redirectModeOf(this.#config);
    // Whoever receives a redirected signed call could pass it on to the application.
    if (this.#signed !== null || mode === 'off') return false;
    // Upgrading from 0.13: only `keep_body` stopped at a redirect, and only at a 301 that dropped the body.
    if (this.#turn.hasFormerDefaults)
      return this.#config.redirects !== 'keep_body' || head.status !== 301 || request.body.length === 0;
    return mode === 'follow' || keepsRequest(head, request);
  }

  /** Returns how long the result may take if the application reports it later. Otherwise null. */
  #resultWithinMs({ status }: ResponseHead): number | null {
    return status === 202 && this.#signed !== null ? durationMsOf(this.#config.result_within ?? '') : null;
  }

  #wayOf(error: unknown): WayOfEnding {
    const status = this.#response?.status ?? 0;
    if (status >= 400) return { code: 'http_status', value: String(status) };
    if (this.#endedBy === 'timeout') return { code: 'no_response', value: String(this.#timeoutMs) };
    return { code: error instanceof ExchangeError && !error.isAnswered ? 'connection' : 'error', value: '' };
  }

  #resultOf(error: string, isFinal: boolean, outputLimitBytes: number): ExecutorResult {
    const preamble = encodeText(this.#preamble);
    const { totalBytes = 0 } = this.#body ?? {};
    const output = joinTail(this.#body === null ? [preamble] : [preamble, this.#body.bytes()], outputLimitBytes);
    const response = this.#response;
    const retryDelayMs = response === null || error === '' ? null : requestedRetryDelayMs(response, Date.now());
    this.#retryDelayMs = retryDelayMs;
    const waited = this.#connectionWaitMs > 0 && { connectionWaitMs: this.#connectionWaitMs };
    return {
      success: error === '',
      error,
      output,
      droppedBytes: preamble.length + totalBytes - output.length,
      ...(response === null ? {} : { values: { [STATUS_VALUE]: String(response.status) } }),
      ...(isFinal ? { isFinal } : {}),
      ...(retryDelayMs === null ? {} : { retryDelayMs }),
      ...(this.#requestText === '' ? {} : { measured: Object.assign(this.#measured(totalBytes), waited) }),
    };
  }

  #measured(responseBytes: number): Measurements {
    const sent = this.#requestText + redirectText(this.#finalUrl);
    if (this.#response === null) return { exchange: sent };
    return { exchange: sent + responseText(this.#response), responseBytes };
  }

  #prepare(): HttpRequest {
    const config = this.#config;
    if ((config.debug ?? '') !== '')
      this.#preamble += `Config: ${formatConfig(secrets.hideConfig('executors', 'http', config) ?? {})}\n`;
    if (config.sign && this.#signed === null)
      throw new RunFailed('the leader has sent no key for executor_config.sign: upgrade all servers');
    if (redirectModeOf(config) === null) throw new RunFailed(redirectModeError(config));
    const { request, warning, text } = this.#requests.of(config, this.#turn.run?.key !== undefined);
    this.#requestText = text;
    this.#preamble += warning;
    return request;
  }

  #bodyLimitBytes(outputLimitBytes: number): number {
    const isMatched = (this.#config.expectBody ?? '') !== '';
    return isMatched ? Math.max(outputLimitBytes, limits.httpMatchedBytes) : outputLimitBytes;
  }

  #describeBroken({ cause }: BodyBroken): Error {
    if (this.#endedBy !== null) return new RunFailed(this.#describeEnd(bodyTimeout));
    return new ExchangeError(describeBodyError(cause), isUnreadable(cause));
  }

  /**
   * Reads the certificate files. If they are on a network drive that is down, this can take very long. So a stop
   * request or timeout doesn't wait for it.
   */
  #readFiles({ method, url }: HttpRequest): Promise<PemFiles> {
    return new Promise((resolve, reject) => {
      const stop = (): void => reject(failure(method, formatGoUrl(url, true), this.#describeEnd('')));
      if (this.#endedBy === null) this.#interruption.watch({ fail: stop });
      else stop();
      this.#clients.readFiles(this.#config).then(resolve, reject);
    });
  }

  /** Returns why the response counts as a failure, or null. Throwing would be slow if thousands of calls fail. */
  #findObjection({ status, location }: ResponseHead): string | null {
    if (this.#signed !== null && status >= 300) {
      const target = hidden(location, 'addresses');
      return status < 400 && target !== ''
        ? `the server redirected the call to ${target}, but signed calls follow no redirects`
        : `the server responded with ${status}, but signed calls need 2xx`;
    }
    const { expectBody = '' } = this.#config;
    const expectCode = this.#config.expectCode || (this.#turn.hasFormerDefaults ? String(status) : defaultExpectCode);
    if (isRedirect({ status, location })) {
      const found = `the server redirected the request to ${hidden(location, 'addresses')} with status ${status}`;
      // A retry would get the same redirect, and the server may have done the work before it.
      if (redirectModeOf(this.#config) !== 'off')
        throw new ExchangeError(
          `${found}, which changes the request. If that is a login page, check the credentials. Otherwise use the new URL, or set redirects: follow`,
          true,
        );
      if (!isExpected(this.#config.expectCode ?? '', status)) return `${found}, but redirects are off`;
    }
    if (!isExpected(expectCode, status)) return 'received response code does not match the expected code';
    if (expectBody !== '' && !matchesAnywhere(expectBody, this.#body?.bytes() ?? new Uint8Array(0)))
      return 'received response body did not match the expected body';
    return null;
  }

  #end(by: 'timeout' | 'stop'): void {
    if (this.#endedBy !== null) return;
    this.#endedBy = by;
    this.#interruption.interrupt(this.#describeEnd(' (Client.Timeout exceeded while awaiting headers)'));
  }

  #describeEnd(ofTimeout: string): string {
    return this.#endedBy === 'timeout' ? `context deadline exceeded${ofTimeout}` : 'context canceled';
  }
}

/** Accepts lists such as `200,204`, and classes such as `2xx`. Spaces are ignored, as in Dkron. */
const isExpected = (expectCode: string, status: number): boolean =>
  `${expectCode},`.includes(`${status},`) ||
  expectCode.split(',').some((item) => item.trim().toLowerCase() === `${String(status).slice(0, 1)}xx`);

/** The error stays Go's `EOF`, which programs may look for, but which tells people nothing. */
const explainClosing = (error: string, origin: string | null): string | undefined =>
  origin !== null && /(?:: |^unexpected )EOF$/.test(error)
    ? `${origin} closed the connection before it had responded completely, for example because it was reloaded`
    : undefined;

const bodyTimeout = ' (Client.Timeout or context cancellation while reading body)';

/**
 * If the connection was closed in the middle of the body, returns the special error message that Go has for this case.
 */
function describeBodyError(error: unknown): string {
  const text = describeNetworkError(error);
  return text === 'EOF' || text === 'terminated' ? 'unexpected EOF' : text;
}

/** Searches with a regular expression in Go's syntax (RE2). As in Dkron, an invalid expression never matches. */
function matchesAnywhere(pattern: string, body: Uint8Array): boolean {
  try {
    return RE2JS.compile(pattern).test(new TextDecoder('utf-8', { ignoreBOM: true }).decode(body));
  } catch (error) {
    if (error instanceof RE2JSSyntaxException) return false;
    throw error;
  }
}

/** Formats a map like `%#v` in Go. */
function formatConfig(config: RunConfig): string {
  const keys = sortedKeys(config);
  return `map[string]string{${keys.map((key) => `${quoteAsGo(key)}:${quoteAsGo(config[key] ?? '')}`).join(', ')}}`;
}

interface HttpExecutorOptions {
  /** Sent as `User-Agent: Carillon/<version>` unless the job sets this header. */
  readonly version: string;
  /** Reads the certificate files. Can be shared with other executors on the same thread. */
  readonly files?: FileWork;
  readonly connectionsPerHost?: number;
}

/**
 * Runs jobs that send an HTTP request, with the same settings, results and messages as Dkron's `http` executor (see
 * docs/reference/executors.md). As in Dkron, there is no output until the request has ended.
 */
export function createHttpExecutor(options: HttpExecutorOptions): Executor {
  const {
    version,
    files = new FileWork(systemTimers),
    connectionsPerHost = httpLimits.httpConnectionsPerHost,
  } = options;
  return new HttpExecutor({
    clients: new HttpClients(files, connectionsPerHost),
    requests: new PreparedRequestCache(`Carillon/${version}`),
    connections: new HostConnections(connectionsPerHost),
    refusing: new RefusingHosts(),
  });
}

class HttpExecutor implements Executor {
  readonly #shared: Shared;
  readonly #running = new Map<HttpRun, Promise<void>>();

  constructor(shared: Shared) {
    this.#shared = shared;
  }

  start(request: AttemptRequest, events: AttemptEvents): AttemptHandle {
    const run = new HttpRun(request, this.#shared);
    const ended = run.result(request.outputLimitBytes, events).then((result) => {
      this.#running.delete(run);
      events.ended(result);
    });
    this.#running.set(run, ended);
    return run;
  }

  close(done: () => void): void {
    for (const run of this.#running.keys()) run.stop();
    void Promise.all(this.#running.values())
      .then(() => this.#shared.clients.close())
      .then(done);
  }
}
