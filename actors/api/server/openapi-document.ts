import { version } from '../../../src/common/version.ts';
import type { Schema } from '../../../src/encoding/json-schema.ts';
import { SESSION_COOKIE } from '../../../src/state/access/access.ts';
import { type AccessRule, accessRules } from '../access/authentication.ts';
import { failures, type Operation, type Responses } from './documentation.ts';
import type { ApiErrorCode } from './errors.ts';

interface DocumentedRoute {
  readonly method: string;
  readonly pattern: string;
  readonly access: AccessRule;
  readonly operation: Operation;
}

const description = [
  "The API of Dkron v4, and Carillon's own routes. Every error has the header `Carillon-Error: <code>; <sentence>`; docs/api/errors.md",
  'lists the codes. Any route can return 400 `bad_target`, `bad_framing` or `query_invalid`, 413 `body_too_large`, 503 `overloaded`',
  'if there are too many requests, and 500 `internal_error`. Routes that change something return 403 `foreign_page` to pages of other sites. A server that has just started can return 503 `not_ready` until it knows whether tokens are required. `Retry-After` is the number of seconds after which to try again. `?pretty` indents JSON. `X-Whom` is the name of the node that responded.',
  'In names, `launch` means a run, and `execution` an attempt.',
].join(' ');

const securitySchemes = {
  token: { type: 'http', scheme: 'bearer' },
  dkron: { type: 'apiKey', in: 'header', name: 'X-Dkron-Token' },
  session: { type: 'apiKey', in: 'cookie', name: SESSION_COOKIE },
};

/** The OpenAPI document as JSON. */
export function openApiText(routes: readonly DocumentedRoute[]): string {
  const components = new Map<string, unknown>();
  const paths = portable(pathsOf(routes), components);
  return JSON.stringify({
    openapi: '3.1.0',
    info: { title: 'Carillon', version, description },
    servers: [{ url: 'http://localhost:8080' }],
    paths,
    components: { schemas: Object.fromEntries([...components].sort()), securitySchemes },
  });
}

/**
 * Replaces named schemas by references to `components`, and adapts schemas to openapi-generator 7. Its clients reject
 * null for an object unless null is a separate type in `oneOf`, and they use 32 bits for integers without a format.
 */
function portable(value: unknown, components: Map<string, unknown>): unknown {
  if (Array.isArray(value)) return value.map((one) => portable(one, components));
  if (typeof value !== 'object' || value === null) return value;
  if (isComponent(value)) {
    const { component, description } = value;
    const { name, schema } = component;
    if (!components.has(name)) components.set(name, portable(schema, components));
    const $ref = `#/components/schemas/${name}`;
    return description === schema.description ? { $ref } : { $ref, description };
  }
  const copy: Record<string, unknown> = {};
  // An object with one of these keys is the schema of a property with this name.
  for (const [key, one] of Object.entries(value))
    if (!internalKeys.includes(key) || typeof one === 'object') copy[key] = portable(one, components);
  const types = Array.isArray(copy.type) ? copy.type : [copy.type];
  if (types.includes('integer') && copy.format === undefined) return { ...copy, format: 'int64' };
  if (types.length === 1 || !types.includes('object')) return copy;
  const { description, ...rest } = copy;
  const nullable = { oneOf: [{ ...rest, type: 'object' }, { type: 'null' }] };
  return description === undefined ? nullable : { ...nullable, description };
}

/** Members of schemas that only Carillon uses, and that are not part of JSON Schema. */
const internalKeys: readonly string[] = ['isOptional', 'isUnchecked', 'example'];

const isComponent = (value: object): value is Schema & Required<Pick<Schema, 'component'>> =>
  'component' in value &&
  typeof value.component === 'object' &&
  value.component !== null &&
  'schema' in value.component;

function pathsOf(routes: readonly DocumentedRoute[]): Record<string, Record<string, unknown>> {
  const paths: Record<string, Record<string, unknown>> = {};
  for (const { method, pattern, access, operation } of routes) {
    const path = templateOf(pattern);
    const described = {
      operationId: operation.id,
      tags: [operation.tag ?? 'jobs'],
      ...operationObject(operation, path, refusalsOf(access)),
      ...securityOf(access),
    };
    paths[path] = { ...paths[path], [method.toLowerCase()]: described };
  }
  return paths;
}

const securityOf = (access: AccessRule) => ({
  security: accessRules[access].role === null ? [] : Object.keys(securitySchemes).map((scheme) => ({ [scheme]: [] })),
  'x-access': access,
});

/**
 * The errors that a route can return because of a missing or invalid token. If viewers may use the route for any job,
 * every valid token is sufficient, so `not_allowed` is impossible.
 */
function refusalsOf(access: AccessRule): Responses {
  const { role, jobs } = accessRules[access];
  if (role === null) return {};
  const codes: readonly ApiErrorCode[] = ['token_needed', 'token_unknown', 'too_many_tries'];
  return failures(
    'own',
    role === 'viewer' && (jobs === 'none' || jobs === 'theirs') ? codes : [...codes, 'not_allowed'],
  );
}

/**
 * Converts a route's pattern such as `/a/:b` to `/a/{b}`. A `*` at the end, which stands for the rest of the path,
 * becomes `{path}`.
 */
function templateOf(pattern: string): string {
  return pattern.replace(/:([a-z]+)/g, '{$1}').replace(/\*$/, '{path}');
}

function operationObject(
  { summary, query = [], headers = [], body, isBodyOptional, responses }: Operation,
  path: string,
  refusals: Responses,
): object {
  const parameters = [
    ...[...path.matchAll(/\{([a-z]+)\}/g)].map(([, name]) => ({
      name,
      in: 'path',
      required: true,
      schema: { type: 'string' },
    })),
    ...query.map((parameter) => ({ in: 'query', ...parameter })),
    ...headers.map((parameter) => ({ in: 'header', ...parameter })),
  ];
  return {
    summary,
    ...(parameters.length === 0 ? {} : { parameters }),
    ...(body === undefined ? {} : { requestBody: { required: isBodyOptional !== true, content: body } }),
    responses: { ...responses, ...refusals },
  };
}
