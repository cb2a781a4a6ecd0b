import type { TimeSliced } from '../../../src/common/time-slices.ts';
import {
  InvalidValue,
  readJson,
  readQueryValue,
  type Schema,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { jsonText } from '../../../src/encoding/json-writer.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import type { AccessRule, Caller } from '../access/authentication.ts';
import type { Call } from './call.ts';
import type { Clock } from './clock.ts';
import {
  type ApiResponse,
  answered,
  type Content,
  failures,
  jsonOf,
  type Operation,
  type QueryParameter,
  type Responses,
  total,
} from './documentation.ts';
import type { ApiError } from './errors.ts';
import type { Header, HttpRequest } from './http.ts';
import { describeInvalidBody } from './invalid-json.ts';
import { requestLimits } from './limits.ts';
import { answerList, mapLazily } from './long-answers.ts';
import type { Done, Failure } from './outcomes.ts';
import { type Priority, priorityOf } from './priorities.ts';
import { type Query, withPlus } from './query.ts';
import { Refusal } from './refusals.ts';
import type { Services } from './services.ts';
import { checkQuery, checkUnreadBody, unknownInputOf } from './unknown-input.ts';
import type { Writes } from './writes.ts';

/** How the server treats requests for a route. */
interface RouteOptions {
  /** Maximum size of the body in bytes. 0: the body is discarded. */
  readonly bodyBytes: number;
  /** True if a longer body isn't refused. The handler gets its last `bodyBytes` bytes. */
  readonly isBodyCut: boolean;
  /** Whether responses have the header `X-Whom`. It is missing in responses to health checks, as in Dkron. */
  readonly hasNodeHeader: boolean;
  /** True if the route is served even under overload, because it is cheap and operators need it most then. */
  readonly isVital: boolean;
  /** True if a server that has just started must catch up with the leader before it serves the route. */
  readonly needsCurrentState: boolean;
  /**
   * Whether the request must see all changes that any server has acknowledged so far. In that case, it waits until this
   * server has applied them (see `request/consistency.ts`). Every GET request with `consistent` in its query waits in
   * the same way. By default, this applies to each change, for example to check whether the job exists and who may
   * change it.
   */
  readonly needsLatestState: (request: HttpRequest, query: Query, local: LocalView) => boolean;
  /**
   * True if the request is served immediately while there is no leader, with the state of this server. This always
   * applies to GET requests without `consistent`.
   */
  readonly worksWithoutLeader: boolean;
  /** True if the route only exists while the web interface is enabled. */
  readonly isInterface: boolean;
  /** True if a request can be part of a batch. The route must send its whole response at once. */
  readonly isBatchable: boolean;
  /** Set if the first parameter of the path is the secret in the URL of a job. */
  readonly jobUrl: JobUrlRules | null;
}

interface JobUrlRules {
  /** Returns the secret in its stored form, or null if no job has it. Called before the body is read. */
  readonly find: (secret: string, services: Services) => string | null;
  /** Called if a request is refused before it reaches the handler. */
  readonly refused: (secret: string, reason: string, services: Services) => void;
}

/** The parameters in the path of a request, and the state that this server has applied so far. */
type LocalView = Pick<Services, 'state'> & { readonly parameters: readonly string[] };

export interface Route extends RouteOptions {
  readonly method: string;
  /** `:name` stands for one segment, and `*` at the end for the rest of the path. */
  readonly pattern: string;
  /** Which clients may use the route. */
  readonly access: AccessRule;
  readonly priority: Priority;
  readonly operation: Operation;
  readonly serve: (call: Call, parameters: readonly string[], services: Services) => void;
}

type PathNames<Path extends string> = Path extends `${string}:${infer Name}/${infer Rest}`
  ? Name | PathNames<`/${Rest}`>
  : Path extends `${string}:${infer Name}`
    ? Name
    : Path extends `${string}*`
      ? 'path'
      : never;

type QuerySchemas = Readonly<Record<string, Schema>>;
/** The values of the parameters that these schemas describe. */
export type QueryValues<Query> = {
  readonly [Key in keyof Query]: Query[Key] extends { readonly default: unknown }
    ? ValueOf<Query[Key]>
    : ValueOf<Query[Key]> | undefined;
};

/** A request as its handler receives it: checked, and converted to the declared types. */
export interface Input<Name extends string = never, Query = unknown, Body = unknown> {
  /** The path parameters. */
  readonly path: Readonly<Record<Name, string>>;
  readonly query: Query;
  readonly body: Body;
  /** The client that sent the request. Null if the route is open to everyone and the client sent no token. */
  readonly caller: Caller | null;
  readonly call: Call;
}

interface ReplyOptions {
  /** By default, the first status in `answers`. */
  readonly status?: number;
  readonly headers?: readonly Header[];
  /** The length of the whole list, if the response is one page of it. */
  readonly total?: number;
}

type ItemOf<List> = List extends readonly (infer Item)[] ? Item : never;

/** Sends the response of a request. */
export interface Responder<Body> {
  readonly answer: (body: Body, options?: ReplyOptions) => void;
  /** Sends one page of a list that may be long. Its items are only produced as fast as the client reads them. */
  readonly answerEach: (items: Iterable<ItemOf<Body>>, total: number) => void;
  readonly refuse: (failure: Failure) => void;
  /** Sends what `make` returns. If it throws `Refusal` or `InvalidValue`, sends this error. */
  readonly reply: (make: () => Reply<Body>) => void;
  /**
   * Returns a function that receives the result of a request to another part of Carillon. If the request has succeeded,
   * `make` returns the reply.
   */
  readonly whenDone: <Value>(make: (value: Value) => Reply<Body>) => Done<Value>;
}

/** What a handler returns: the body of the response, or a function that sends the response now or later. */
export type Reply<Body> = Body | ((respond: Responder<Body>) => void);

type Answer = readonly [description: string, schema: Schema, headers?: ApiResponse['headers']];
type Answers = Readonly<Record<number, Answer>>;
type BodyOf<Sent> = {
  readonly [Status in keyof Sent]: Sent[Status] extends readonly [string, infer Given, ...unknown[]]
    ? ValueOf<Given>
    : never;
}[keyof Sent];

/** The declaration of a route, from which its documentation and the types for its clients are derived. */
interface Declaration<Name extends string, Given extends QuerySchemas, Body, Sent extends Answers, Needed>
  extends Partial<RouteOptions>,
    Pick<Operation, 'id' | 'tag' | 'summary' | 'headers' | 'isBodyOptional'> {
  readonly access: AccessRule;
  /** All parameters of the query are optional. Their values are undefined if they are missing or empty. */
  readonly query?: Given;
  readonly body?: Schema<Body>;
  /** The error for an invalid body. */
  readonly invalid?: ApiError;
  /** A body that no schema can read. The handler reads it from `call.request`. */
  readonly rawBody?: Content;
  /** The successful responses by status. */
  readonly answers?: Sent;
  readonly errors?: readonly ApiError[];
  /** Errors without a body, as in Dkron. Only the header `Carillon-Error` contains the reason. */
  readonly emptyErrors?: readonly ApiError[];
  /** Errors whose body is a sentence in plain text, as in Dkron. */
  readonly sentenceErrors?: readonly ApiError[];
  /** Responses that are not JSON. The handler sends them with `call`. */
  readonly responses?: Responses;
  /** Returns the response. Throws `Refusal` or `InvalidValue` for an error. The second argument has the services. */
  readonly handle: (input: Input<Name, QueryValues<Given>, Body>, services: Needed) => Reply<BodyOf<Sent>>;
}

/** Makes a change. Then `make` returns the reply, when the change is visible in the state of this server. */
export const propose =
  <Body>(writes: Pick<Writes, 'propose'>, command: Command, make: () => Reply<Body>) =>
  ({ whenDone }: Responder<Body>): void =>
    writes.propose(command, whenDone(make));

/** Replies with the result of long work. Like a handler, each of its slices may throw `Refusal` or `InvalidValue`. */
export function replyInSlices<Body>(clock: Pick<Clock, 'after'>, work: TimeSliced<Reply<Body>>): Reply<Body> {
  const step = work.next();
  if (step.done === true) return step.value;
  return ({ reply }) => clock.after(0, () => reply(() => replyInSlices(clock, work)));
}

const parameterOf = ([name, { description = '', ...schema }]: readonly [string, Schema]): QueryParameter => ({
  name,
  description,
  schema,
  ...(schema.type === 'object' ? { style: 'deepObject', explode: true } : {}),
});

function readQuery(schemas: readonly (readonly [string, Schema])[], query: Query): Readonly<Record<string, unknown>> {
  const read = (name: string, schema: Schema): unknown => {
    if (schema.isUnchecked === true) return query.get(name);
    if (schema.type === 'object') return Object.fromEntries(query.map(name));
    const text = query.get(name) ?? '';
    const given = schema.format === 'date-time' ? withPlus(text) : text;
    const isMissing = schema.type === 'boolean' ? !query.has(name) : given === '';
    return isMissing ? schema.default : readQueryValue(schema, given, name);
  };
  const values: Record<string, unknown> = {};
  for (const [name, schema] of schemas) values[name] = read(name, schema);
  return values;
}

/** Throws if the body is not valid JSON. Undefined if it is missing, so that the schema says what is expected. */
function parseJson(body: Uint8Array, isOptional = false): unknown {
  if (body.length === 0) return isOptional ? {} : undefined;
  const text = new TextDecoder().decode(body);
  try {
    return JSON.parse(text) ?? (isOptional ? {} : null);
  } catch {
    throw new InvalidValue('', describeInvalidBody(text));
  }
}

/** Declares a route, such as `route('GET /v1/pools', {…})`. See "A route" in `docs/internals/hacking.md`. */
export function route<
  const Target extends `${string} /${string}`,
  const Sent extends Answers,
  Needed extends Partial<Services>,
  const Given extends QuerySchemas = Record<never, never>,
  Body = undefined,
>(target: Target, declaration: Declaration<PathNames<Target>, Given, Body, Sent, Needed>) {
  const { access, query, body, rawBody, invalid, handle, ...others } = declaration;
  const { id, tag, summary, headers, isBodyOptional, ...more } = others;
  const { answers = {}, errors = [], emptyErrors = [], sentenceErrors = [], responses = {}, ...options } = more;
  const [method = '', pattern = ''] = target.split(' ');
  const names = [...pattern.matchAll(/:([a-z]+)|[*]$/g)].map(([, name = 'path']) => name);
  const [[usualStatus = ''] = []] = Object.entries(answers);
  const content = body === undefined ? rawBody : jsonOf(body);
  const querySchemas = Object.entries(query ?? {});
  const unknownInput = unknownInputOf(target, access === 'inbound');
  const successes = Object.entries<Answer>(answers).map(([status, [description, schema, headers]]) => {
    const all = { ...(schema.type === 'array' ? total : {}), ...headers };
    return answered(Number(status), description, jsonOf(schema), Object.keys(all).length === 0 ? undefined : all);
  });
  const operation: Operation = {
    id,
    ...(tag === undefined ? {} : { tag }),
    ...(headers === undefined ? {} : { headers }),
    ...(isBodyOptional === undefined ? {} : { isBodyOptional }),
    summary,
    query: querySchemas.map(parameterOf),
    ...(content === undefined ? {} : { body: content }),
    responses: {
      ...responses,
      ...Object.assign({}, ...successes),
      ...failures('empty', emptyErrors),
      ...failures('sentence', sentenceErrors),
      ...failures('own', [...new Set([...(invalid === undefined ? [] : [invalid]), ...errors])]),
    },
  };
  const serve: Route['serve'] = (call, parameters, services) => {
    // The error for invalid values. Handlers only check the query in routes without a body.
    let code: ApiError = 'query_invalid';
    const responder: Responder<unknown> = {
      answer: (value, { status = Number(usualStatus), headers = [], total } = {}) =>
        call.json(status, jsonText(value), [
          ...(Array.isArray(value) ? [['X-Total-Count', String(total ?? value.length)] as const] : []),
          ...headers,
        ]),
      answerEach: (items, total) => answerList(call, services, total, mapLazily(items, jsonText)),
      refuse(failure) {
        if (emptyErrors.includes(failure.code)) call.fail(failure);
        else if (sentenceErrors.includes(failure.code)) call.explain(failure);
        else call.refuse(failure);
      },
      reply: (make) => {
        try {
          const reply = make();
          if (typeof reply === 'function') reply(responder);
          else responder.answer(reply);
        } catch (error) {
          if (error instanceof InvalidValue) responder.refuse({ code, message: error.message, field: error.field });
          else if (error instanceof Refusal) responder.refuse(error.failure);
          else throw error;
        }
      },
      whenDone: (make) => (outcome) =>
        outcome.ok ? responder.reply(() => make(outcome.value)) : responder.refuse(outcome.failure),
    };
    responder.reply(() => {
      const path = Object.fromEntries(names.map((name, at) => [name, parameters[at] ?? '']));
      checkQuery(unknownInput, call.query, query ?? {});
      if (content === undefined) checkUnreadBody(unknownInput, call.request.body);
      const values = readQuery(querySchemas, call.query);
      code = invalid ?? code;
      const given = body === undefined ? undefined : readJson(body, parseJson(call.request.body, isBodyOptional));
      const input = { path, query: values, body: given, caller: call.caller, call };
      // Both have the declared types, because they were read with the schemas, and `Services` contains all services.
      return handle(input as Parameters<typeof handle>[0], services as Needed);
    });
  };
  return {
    method,
    pattern,
    access,
    priority: priorityOf(target, access === 'inbound'),
    operation,
    serve,
    target,
    answers,
    handle,
    bodyBytes: ['GET', 'HEAD'].includes(method) ? 0 : requestLimits.requestBodyBytes,
    isBodyCut: false,
    hasNodeHeader: true,
    isVital: false,
    needsCurrentState: true,
    needsLatestState: () => method !== 'GET' && options.needsCurrentState !== false,
    worksWithoutLeader: false,
    isInterface: false,
    isBatchable: false,
    jobUrl: null,
    ...options,
  };
}
