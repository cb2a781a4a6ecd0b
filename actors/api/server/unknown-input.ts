import { findNearest } from '../../../src/common/nearest-word.ts';
import { isJsonObject } from '../../../src/encoding/json-object.ts';
import { InvalidValue, type Schema } from '../../../src/encoding/json-schema.ts';
import type { Query } from './query.ts';

/**
 * What a route does with a query parameter, or a key in the body, that it doesn't declare. Its sender may have meant to
 * limit the action with it, so by default the request is refused.
 */
export type UnknownInput = 'refused' | 'refused if it may limit' | 'ignored';

/** Dkron ignores what it doesn't know, so its clients may send anything. */
const changingRoutesOfDkron: ReadonlySet<string> = new Set([
  'POST /v1/jobs',
  'PATCH /v1/jobs',
  'PUT /v1/jobs/:job',
  'DELETE /v1/jobs/:job',
  'POST /v1/jobs/:job',
  'POST /v1/jobs/:job/run',
  'POST /v1/jobs/:job/toggle',
  'DELETE /v1/jobs/:job/executions',
  'POST /v1/leave',
  'POST /v1/pause',
  'POST /v1/unpause',
  'POST /v1/restore',
]);

/** These routes only read, and are called by Dkron's clients, browsers, probes or an OpenID provider. */
const routesForOtherPrograms: ReadonlySet<string> = new Set([
  'GET /',
  'GET /ui/*',
  'GET /health',
  'GET /health/ready',
  'GET /metrics',
  'GET /debug/vars',
  'GET /v1',
  'GET /v1/',
  'GET /v1/members',
  'GET /v1/leader',
  'GET /v1/isleader',
  'GET /v1/busy',
  'GET /v1/pause',
  'GET /v1/jobs',
  'GET /v1/jobs/:job',
  'GET /v1/jobs/:job/executions',
  'GET /v1/jobs/:job/executions/:execution',
  'GET /v1/login/callback',
]);

/** The sender of a ping or webhook decides what its request contains. */
export function unknownInputOf(target: string, isInbound: boolean): UnknownInput {
  if (isInbound || routesForOtherPrograms.has(target)) return 'ignored';
  return changingRoutesOfDkron.has(target) ? 'refused if it may limit' : 'refused';
}

/** Reduces `Nodes`, `dry-run` and `tags[role]` to `node`, `dryrun` and `tag`. */
function stemOf(name: string): string {
  const [outer = ''] = name.toLowerCase().split(/[.[]/, 1);
  return outer.replace(/[-_ ]/g, '').replace(/s$/, '');
}

/** Names with which people try to choose the nodes or the input of a run, or to prevent it. */
const runNames: ReadonlySet<string> = new Set(
  ['node', 'node_name', 'host', 'hostname', 'server', 'tags', 'region', 'params', 'command', 'env', 'dry_run'].map(
    stemOf,
  ),
);

/** Names with which they try to select what a request affects. The payloads of webhooks use them for other things. */
const selectingNames: ReadonlySet<string> = new Set(
  [
    ...['job', 'owner', 'prefix', 'only', 'except', 'id', 'run', 'execution', 'status', 'limit', 'keep'],
    ...['at', 'before', 'after', 'from', 'to', 'since', 'until', 'older_than'],
    ...['check', 'plan', 'preview', 'queue', 'disabled', 'enabled'],
  ].map(stemOf),
);

/** Whether a key in the body of a request for a run is probably meant for Carillon. */
export const mayLimitRun = (key: string): boolean => runNames.has(stemOf(key));

const mayLimit = (name: string): boolean => mayLimitRun(name) || selectingNames.has(stemOf(name));

/** Parameters that each route accepts. */
const commonParameters = ['pretty', 'consistent'];
const SHOWN_CHARACTERS = 60;

const quoted = (name: string): string => JSON.stringify(name.slice(0, SHOWN_CHARACTERS));

/** Throws `InvalidValue` if the route would ignore a part of the query, and mustn't. */
export function checkQuery(rule: UnknownInput, query: Query, schemas: Readonly<Record<string, Schema>>): void {
  if (rule === 'ignored') return;
  if (rule === 'refused' && query.dropped !== null)
    throw new InvalidValue('', `can't decode ${query.dropped.slice(0, SHOWN_CHARACTERS)}: write % as %25 and ; as %3B`);
  if (rule === 'refused' && query.repeated !== null)
    throw new InvalidValue('', `the parameter ${quoted(query.repeated)} can only be sent once`);
  if (query.isEmpty) return;
  const declared = Object.keys(schemas);
  const maps = declared.filter((name) => schemas[name]?.type === 'object');
  const unknown = query.names(maps).filter((name) => !declared.includes(name) && !commonParameters.includes(name));
  const refused = rule === 'refused' ? unknown[0] : unknown.find(mayLimit);
  if (refused === undefined) return;
  throw new InvalidValue('', `unknown parameter ${quoted(refused)}: ${adviceFor(refused, declared)}`);
}

export const LATER_RUN_ADVICE = 'to run a job later, send "at" to /v1/jobs/NAME/planned-runs';

function adviceFor(name: string, declared: readonly string[]): string {
  // People try this with the routes that run a job, which all have `wait`.
  if (name === 'at' && declared.includes('wait')) return LATER_RUN_ADVICE;
  if (declared.length === 0) return 'this route has no parameters';
  const nearest = findNearest(name, declared);
  return nearest === undefined ? `expected ${declared.join(', ')}` : `did you mean ${nearest}?`;
}

/** What clients send instead of no body. */
const emptyBodies = ['', 'null', '{}', '[]', '""'];

/** Throws `InvalidValue` if a route that reads no body has got one that it mustn't ignore. */
export function checkUnreadBody(rule: UnknownInput, body: Uint8Array): void {
  if (rule === 'ignored' || body.length === 0) return;
  if (emptyBodies.includes(new TextDecoder().decode(body).replace(/\s/g, ''))) return;
  const keys = keysIn(body);
  const refused = rule === 'refused' ? keys[0] : keys.find(mayLimit);
  if (refused !== undefined) throw new InvalidValue('', `unknown key ${quoted(refused)}: this route accepts no body`);
  if (rule === 'refused') throw new InvalidValue('', 'this route accepts no body');
}

/** Returns the keys of a JSON object. In a form, or in JSON whose quotes a shell has removed, they are searched. */
export function keysIn(body: Uint8Array): readonly string[] {
  const text = new TextDecoder().decode(body);
  try {
    const value: unknown = JSON.parse(text);
    return isJsonObject(value) ? Object.keys(value) : [];
  } catch {
    return [...text.matchAll(/(?<![\w-])([\w-]{1,30})["']? ?[:=]/g)].map(([, key = '']) => key);
  }
}
