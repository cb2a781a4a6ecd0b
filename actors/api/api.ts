import { AssertionFailed, assertNever } from '../../src/common/assert.ts';
import { jobName } from '../../src/common/units.ts';
import { secondOf } from '../../src/encoding/json-time.ts';
import { isJobName } from '../../src/state/jobs/definition/job-rules.ts';
import { currentName } from '../../src/state/jobs/former-names.ts';
import { describeFullDisk, findFullDisk } from '../../src/state/nodes/full-disks.ts';
import { keepLoggedIn } from './access/access.ts';
import {
  accessRules,
  admit,
  type Caller,
  isCrossSite,
  local,
  mayAccessJob,
  secretIn,
} from './access/authentication.ts';
import { rankOf } from './nodes/lost-nodes.ts';
import { limitOfRequester } from './reruns/passed-pauses.ts';
import { routes } from './routes.ts';
import {
  badTarget,
  emptyError,
  jsonError,
  pageNotFound,
  redirect,
  redirectTarget,
  textError,
} from './server/answers.ts';
import { Call, messageOf, type PartHandler } from './server/call.ts';
import { headerText, sentenceOf } from './server/errors.ts';
import type {
  BodyRefusal,
  Exchange,
  Header,
  HttpAnswer,
  HttpHandler,
  HttpRequest,
  RequestLine,
  ServedAddress,
} from './server/http.ts';
import type { Failure } from './server/outcomes.ts';
import { inboundReadiness } from './server/pages.ts';
import { decodePercent, Query } from './server/query.ts';
import type { Route } from './server/route.ts';
import type { Services } from './server/services.ts';

type Match =
  | { readonly type: 'route'; readonly route: Route; readonly parameters: readonly string[] }
  /** No route matches the path, but one would match if a slash at the end was added or removed. */
  | { readonly type: 'redirect'; readonly path: string }
  | { readonly type: 'none' };

/** A request together with the route that serves it. */
interface RoutedRequest {
  readonly exchange: Exchange;
  readonly route: Route;
  readonly parameters: readonly string[];
  readonly query: Query;
}

interface Pattern {
  readonly route: Route;
  readonly segments: readonly string[];
}

/**
 * Finds the route of a request in the same way as gin, which Dkron uses. Fixed segments take precedence over
 * parameters, and if only a slash at the end is wrong, the client is redirected.
 */
export class Router {
  /**
   * Routes by method, number of path segments, and the first segment after `/v1` or `/`, which is never a parameter.
   * Routes with the fewest parameters come first, because fixed segments take precedence.
   */
  readonly #byShape = new Map<string, Pattern[]>();
  readonly #wildcards: readonly { readonly route: Route; readonly prefix: string }[];
  /**
   * The latest match, because the route of a request with a body is needed twice: first to find the maximum size of the
   * body, and then to serve the request.
   */
  #latest: { readonly method: string; readonly path: string; readonly match: Match } | null = null;

  constructor(hasInterface: boolean, served: readonly Route[] = routes) {
    const known = served.filter((route) => hasInterface || !route.isInterface);
    this.#wildcards = known
      .filter(({ pattern }) => pattern.endsWith('*'))
      .map((route) => ({ route, prefix: route.pattern.slice(0, -1) }));
    for (const route of known) {
      const segments = route.pattern.split('/');
      const key = shapeOf(route.method, segments);
      this.#byShape.set(key, [...(this.#byShape.get(key) ?? []), { route, segments }]);
    }
    for (const group of this.#byShape.values()) group.sort((a, b) => countParameters(a) - countParameters(b));
  }

  /** `path` must already be decoded. */
  match(method: string, path: string): Match {
    if (this.#latest?.path !== path || this.#latest.method !== method) {
      this.#latest = { method, path, match: this.#look(method, path) };
    }
    return this.#latest.match;
  }

  #look(method: string, path: string): Match {
    const found = this.#find(method, path);
    if (found !== null) return found;
    if (path === '/') return { type: 'none' };
    const other = path.endsWith('/') ? path.slice(0, -1) : `${path}/`;
    const near = this.#find(method, other);
    if (near === null) return { type: 'none' };
    // Most senders of pings and webhooks don't follow redirects.
    return isInbound(near.route) ? near : { type: 'redirect', path: other };
  }

  #find(method: string, path: string): Extract<Match, { type: 'route' }> | null {
    for (const { route, prefix } of this.#wildcards) {
      if (route.method === method && path.startsWith(prefix)) {
        return { type: 'route', route, parameters: [path.slice(prefix.length)] };
      }
    }
    const segments = path.split('/');
    for (const pattern of this.#byShape.get(shapeOf(method, segments)) ?? []) {
      const parameters = matchSegments(pattern.segments, segments);
      if (parameters !== null) return { type: 'route', route: pattern.route, parameters };
    }
    return null;
  }
}

/** The first one of `segments` is empty, because a path begins with a slash. */
const shapeOf = (method: string, segments: readonly string[]): string =>
  `${method} ${segments.length} ${segments[segments[1] === 'v1' ? 2 : 1] ?? ''}`;

const countParameters = ({ segments }: Pattern): number => segments.filter((segment) => segment.startsWith(':')).length;

/**
 * Returns the values of the parameters, or null if the path doesn't match. `pattern` and `segments` must have the same
 * length. A parameter may be empty unless it is the last segment.
 */
function matchSegments(pattern: readonly string[], segments: readonly string[]): string[] | null {
  const parameters: string[] = [];
  for (let index = 0; index < pattern.length; index += 1) {
    const wanted = pattern[index] ?? '';
    const segment = segments[index] ?? '';
    if (!wanted.startsWith(':')) {
      if (segment !== wanted) return null;
    } else {
      if (segment === '' && index === segments.length - 1) return null;
      parameters.push(segment);
    }
  }
  return parameters;
}

const converting =
  'This server is converting the data of an earlier release: use another server, or wait. Its log shows the progress.';

const isInbound = ({ access }: Route): boolean => access === 'inbound';

/** Handles the requests to one address of a node. It does no I/O itself: everything it needs comes from `services`. */
export class Api implements HttpHandler, PartHandler {
  readonly #services: Services;
  readonly #address: ServedAddress;
  readonly #router: Router;

  /** The `inbound` address only serves the inbound routes, and says whether the server is ready. */
  constructor(services: Services, address: ServedAddress = 'api', all: readonly Route[] = routes) {
    this.#services = services;
    this.#address = address;
    this.#router = new Router(services.node.ui, address === 'api' ? all : [...all.filter(isInbound), inboundReadiness]);
  }

  bodyLimit(method: string, target: string): number {
    return this.#routeOf(method, target)?.bodyBytes ?? 0;
  }

  isInbound(method: string, target: string): boolean {
    return this.#address === 'inbound' || this.#routeOf(method, target)?.access === 'inbound';
  }

  isBodyCut(method: string, target: string): boolean {
    return this.#routeOf(method, target)?.isBodyCut === true;
  }

  isBatchable(method: string, target: string): boolean {
    return this.#routeOf(method, target)?.isBatchable === true;
  }

  findJobUrl(method: string, target: string): string | null {
    const { route, parameters: [secret = ''] = [] } = this.#matchOf(method, target) ?? {};
    if (route?.jobUrl == null || this.#services.state.isConverting()) return null;
    return route.jobUrl.find(secret, this.#services);
  }

  #routeOf(method: string, target: string): Route | undefined {
    return this.#matchOf(method, target)?.route;
  }

  #matchOf(method: string, target: string): Extract<Match, { type: 'route' }> | undefined {
    const path = decodePercent(splitTarget(target).path, false);
    const match = path === null ? null : this.#router.match(method, path);
    return match?.type === 'route' ? match : undefined;
  }

  refuseBody(reason: BodyRefusal, limitBytes: number, line: RequestLine): HttpAnswer {
    const { code, message } = bodyFailure(reason, limitBytes);
    this.#reportRefusal(line, message);
    return textError(code, message);
  }

  #reportRefusal({ method, target }: RequestLine, reason: string): void {
    const secret = this.findJobUrl(method, target);
    if (secret !== null) this.#routeOf(method, target)?.jobUrl?.refused(secret, reason, this.#services);
  }

  failed(error: unknown): HttpAnswer {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#services.warn('internal error while handling a request', { error: text });
    return jsonError('internal_error');
  }

  handle(exchange: Exchange): void {
    this.#guard(exchange, () => this.#route(exchange));
  }

  /**
   * Calls `turn`, which handles a request. If it throws an error, the client gets status 500. After a failed assertion,
   * the actor also stops.
   */
  #guard(exchange: Exchange, turn: () => void): void {
    try {
      turn();
    } catch (error) {
      exchange.answer(this.failed(error));
      if (error instanceof AssertionFailed) throw error;
    }
  }

  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  #route(exchange: Exchange): void {
    const { request } = exchange;
    const { path: rawPath, query } = splitTarget(request.target);
    const path = isClean(request.target) ? decodePercent(rawPath, false) : null;
    if (path === null || !path.startsWith('/')) {
      exchange.answer(badTarget());
      return;
    }
    const match = this.#router.match(request.method, path);
    if (match.type === 'none' && this.#routeOf('POST', request.target)?.access === 'inbound') {
      exchange.answer(this.#wrongMethod(request));
      return;
    }
    // No name contains a slash. Otherwise, a request to delete the job `a/executions` would delete those of `a`.
    if (match.type === 'none' || (path.startsWith('/v1/') && /%2f/i.test(rawPath))) {
      exchange.answer(pageNotFound());
    } else if (match.type === 'redirect') {
      exchange.answer(
        redirect(
          request.method === 'GET' ? 301 : 307,
          request.method,
          redirectTarget(this.#services.access.publicUrl, rawPath, otherSlash(rawPath)) +
            request.target.slice(rawPath.length),
        ),
      );
    } else if (!isInbound(match.route) && isCrossSite(request)) {
      exchange.answer(emptyError('foreign_page', sentenceOf('foreign_page')));
    } else if (!isInbound(match.route) && !this.#isKnownHost(request)) {
      exchange.answer(jsonError('foreign_name'));
    } else if (match.route.pattern !== '/health' && this.#services.state.isConverting()) {
      exchange.answer(jsonError('not_ready', converting));
    } else if (!match.route.isVital && !isInbound(match.route) && !this.#services.hasCapacity(match.route.priority)) {
      exchange.answer(emptyError('overloaded', 'Too many concurrent requests: try again in a moment.'));
    } else {
      const routed = { exchange, route: match.route, parameters: match.parameters, query: new Query(query) };
      const secret = this.#services.sessions === null ? '' : secretIn(request.headers);
      if (isInbound(match.route)) this.#serveInbound(routed);
      else if (this.#services.sessions?.isDue(secret) === true) this.#whenConfirmed(secret, routed);
      else this.#serve(routed);
    }
  }

  /** During the first steps, a forwarded request needs a token, so its client should learn that instead. */
  #isKnownHost({ headers }: HttpRequest): boolean {
    const { access } = this.#services;
    return access.isKnownHost(headers.host) || (headers.isForwarded && !access.isOpenToAll);
  }

  /** With the status 404, the user of a sender would look for an error in the URL. */
  #wrongMethod({ method, target }: HttpRequest): HttpAnswer {
    const allowed = ['GET', 'HEAD', 'POST'].filter((other) => this.#routeOf(other, target) !== undefined).join(', ');
    const answer = jsonError('post_only', `This URL accepts ${allowed}, but the request used ${method}.`);
    return { ...answer, headers: [...answer.headers, ['Allow', allowed]] };
  }

  /**
   * A token in the request is not checked, because it may be the secret of the route, and wrong ones must not slow down
   * other clients at the same address. The response doesn't name the server.
   */
  #serveInbound(request: RoutedRequest, isCurrent = false): void {
    const { exchange, route, parameters, query } = request;
    if (!isCurrent && this.#mustWait(request)) {
      this.#whenCurrent(request, () => this.#serveInbound(request, true));
      return;
    }
    const describe = (failure: Failure): string => messageOf(failure, this.#services.cluster);
    const call = new Call(exchange, query, [], null, describe, this);
    route.serve(call, parameters, this.#services);
  }

  /** Serves the request after the OpenID provider has confirmed the login of the client. */
  #whenConfirmed(secret: string, request: RoutedRequest): void {
    let hasClient = true;
    request.exchange.onAborted(() => {
      hasClient = false;
    });
    this.#services.sessions?.refresh(secret, () => {
      if (hasClient) this.#guard(request.exchange, () => this.#serve(request));
    });
  }

  /**
   * `isCurrent`: whether this server's state includes all changes that any server had acknowledged before the request,
   * such as new tokens.
   */
  #serve(request: RoutedRequest, isCurrent = false): void {
    const { exchange, route, query } = request;
    const parameters = this.#currentParameters(request);
    const isInQuery = ['asked', 'askedOrTheirs'].includes(accessRules[route.access].jobs);
    const job = isInQuery ? query.get('job') : parameters[0];
    const lacksTokens = !isCurrent && this.#mayLackTokens(route);
    const admission = admit(this.#services, exchange, route.access, { job: job ?? '', isCurrent: !lacksTokens });
    const isUnknown = lacksTokens && !admission.ok && admission.failure.code === 'token_unknown';
    if (isUnknown || (!isCurrent && admission.ok && this.#mustWait(request))) {
      this.#whenCurrent(request, () => this.#serve(request, true));
    } else if (!admission.ok) {
      exchange.answer(jsonError(admission.failure.code, messageOf(admission.failure, this.#services.cluster)));
    } else {
      const headers = route.hasNodeHeader ? this.#groupHeaders() : [];
      const caller = admission.value;
      const describe = (failure: Failure): string => this.#describe(failure, parameters[0] ?? '', caller);
      const call = new Call(this.#exchangeOf(exchange, route, caller), query, headers, caller, describe, this);
      const serve = (): void => route.serve(call, parameters, this.#servicesFor(exchange, route, caller));
      this.#withDeadline(route, call, serve);
    }
  }

  /** Returns the exchange of an admitted request, which follows changes of the caller's access. */
  #exchangeOf(exchange: Exchange, { method }: Route, caller: Caller | null): Exchange {
    if (caller === null || caller.isProxied === true) return exchange;
    if (caller === local) return method === 'GET' ? exchange : keepLoggedIn(this.#services, exchange);
    if (method !== 'GET') return exchange;
    return this.#services.openStreams.watch(this.#services, secretIn(exchange.request.headers), exchange);
  }

  /** A viewer's POST, such as the plan of a rerun, changes nothing either. Only such requests can be ended halfway. */
  #withDeadline({ method, pattern, access }: Route, call: Call, serve: () => void): void {
    const onlyReads = method === 'GET' || (method === 'POST' && accessRules[access].role === 'viewer');
    if (onlyReads && call.upgrade === null) this.#services.readDeadline.serve(call, `${method} ${pattern}`, serve);
    else serve();
  }

  /**
   * Returns the parameters in the path. If a request reads data of a job that was renamed, its former name is replaced
   * by the current one, so that links and running clients continue to work. Changes are refused instead, because their
   * author should know which job they affect.
   */
  #currentParameters({ route, parameters }: RoutedRequest): readonly string[] {
    const [name = '', ...others] = parameters;
    if (route.method !== 'GET' || !route.pattern.startsWith('/v1/jobs/:job') || !isJobName(name)) return parameters;
    const { state, jobJsonCache } = this.#services;
    // The name of an existing job is never a former name.
    if (jobJsonCache.get(jobName(name)) !== undefined) return parameters;
    return [currentName(state, jobName(name)), ...others];
  }

  /**
   * Whether the client's token may be missing in the state of this server, because the token was just created on
   * another server. Pages and health checks don't need a token.
   */
  #mayLackTokens({ access, needsCurrentState }: Route): boolean {
    return this.#services.cluster.leader() !== null && (access !== 'anybody' || needsCurrentState);
  }

  /** Whether the request must wait, because this server's state may lack acknowledged changes. */
  #mustWait({ exchange: { request }, route, query, parameters }: RoutedRequest): boolean {
    const { cluster, state } = this.#services;
    if (route.needsCurrentState && cluster.isBehind()) return true;
    if (route.worksWithoutLeader && cluster.leader() === null) return false;
    const needsLatest = route.needsLatestState(request, query, { state, parameters });
    if (request.method !== 'GET') return needsLatest || (route.needsCurrentState && this.#services.hasStoodStill());
    // Without a leader, a request for a backup doesn't wait, and the backup contains the state of this server. Backups
    // may be needed most in that situation.
    return query.isOn('consistent') || (cluster.leader() !== null && needsLatest);
  }

  #whenCurrent(request: RoutedRequest, serve: () => void): void {
    let hasClient = true;
    request.exchange.onAborted(() => {
      hasClient = false;
    });
    this.#services.whenConsistent((isReached) => {
      // If the client has disconnected, its request is dropped. The client may have made a different change on another
      // server since then.
      if (!hasClient) return;
      const code = this.#services.cluster.leader() === null ? 'no_leader' : 'not_ready';
      if (isReached) return this.#guard(request.exchange, serve);
      const message = messageOf({ code, message: '' }, this.#services.cluster);
      this.#reportRefusal(request.exchange.request, message);
      request.exchange.answer(emptyError(code, message));
    });
  }

  /**
   * Returns the services for this request. Changes that the request makes are recorded with the client's name and IP
   * address.
   */
  #servicesFor({ request, address, onAborted }: Exchange, { priority }: Route, caller: Caller | null): Services {
    if (request.method === 'GET' || caller === null) return this.#services;
    const runnable = limitOfRequester(caller);
    const limits = { ...(runnable && { runnable }), ...rankOf(this.#services, caller) };
    const by = { who: caller.name, from: address(), atMs: this.#services.nowMs(), ...limits };
    const load = { priority, bytes: request.body.length };
    // A plain copy is twenty times as fast as a spread with a further key.
    return Object.assign({ ...this.#services }, { writes: this.#services.writes.onBehalfOf(by, onAborted, load) });
  }

  /** Returns the error message. If the request names a job that was renamed, the message contains its new name. */
  #describe(failure: Failure, job: string, caller: Caller | null): string {
    const { state, cluster } = this.#services;
    const message = messageOf(failure, cluster);
    if (failure.code !== 'job_not_found' || !isJobName(job)) return message;
    const current = currentName(state, jobName(job));
    return current === job || !mayAccessJob(caller, current) ? message : `job ${job} was renamed to ${current}`;
  }

  #groupHeaders(): Header[] {
    const headers: Header[] = [
      ['X-Whom', this.#services.node.name],
      ['Carillon-Version', this.#services.node.version],
    ];
    // Without a leader, the response may be outdated, and changes are impossible.
    const sinceMs = this.#services.cluster.leaderlessSince();
    if (sinceMs !== null) headers.push(['Carillon-No-Leader', 'true'], ['Carillon-No-Leader-Since', secondOf(sinceMs)]);
    const disk = findFullDisk(this.#services.cluster);
    if (disk !== null) headers.push(['Carillon-Disk-Full', headerText(describeFullDisk(disk, secondOf))]);
    return headers;
  }
}

function bodyFailure(reason: BodyRefusal, limitBytes: number): Failure {
  switch (reason) {
    case 'overloaded':
      return { code: 'overloaded', message: 'Too many requests with a body are waiting: try again in a moment.' };
    case 'malformed':
      return { code: 'bad_framing', message: sentenceOf('bad_framing') };
    case 'too_slow':
      return { code: 'body_too_slow', message: sentenceOf('body_too_slow') };
    case 'too_large':
      return {
        code: 'body_too_large',
        message: `Unable to parse payload: the body is larger than ${limitBytes} bytes.`,
      };
    default:
      return assertNever(reason);
  }
}

function splitTarget(target: string): { readonly path: string; readonly query: string } {
  const at = target.indexOf('?');
  return at < 0 ? { path: target, query: '' } : { path: target.slice(0, at), query: target.slice(at + 1) };
}

/** Like Go, rejects control characters and spaces in the path and the query. */
const isClean = (target: string): boolean => !/[\p{Cc} ]/u.test(target);

const otherSlash = (rawPath: string): string => (rawPath.endsWith('/') ? rawPath.slice(0, -1) : `${rawPath}/`);
