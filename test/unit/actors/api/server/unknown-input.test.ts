import { beforeEach, describe, expect, it } from 'vitest';
import { routes } from '../../../../../actors/api/routes.ts';
import type { Route } from '../../../../../actors/api/server/route.ts';
import { unknownInputOf } from '../../../../../actors/api/server/unknown-input.ts';
import { ApiHarness, header } from '../../../../support/api/api-harness.ts';

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
  api.state.setJob('a');
});

const errorOf = (method: string, target: string, body = ''): string | null =>
  header(api.send(method, target, { body }), 'Carillon-Error');

const targetOf = ({ method, pattern }: Route): string => `${method} ${pattern}`;
const pathOf = ({ pattern }: Route): string => pattern.replace(/:[a-z]+|[*]/g, 'a');
const ruleOf = (route: Route) => unknownInputOf(targetOf(route), route.access === 'inbound');

const ownRoutes = routes.filter((route) => ruleOf(route) === 'refused');
const changingRoutes = routes.filter(({ method, access }) => method !== 'GET' && access !== 'inbound');
/** The bodies of these routes are a job, a file, a key or a token, which have their own readers. */
const withOwnReader = [
  'POST /v1/jobs',
  'PATCH /v1/jobs',
  'PUT /v1/jobs/:job',
  'POST /v1/rehearsals',
  'POST /v1/restore',
  'POST /v1/keys',
  'POST /v1/login',
  'POST /v1/calendar-files',
];

describe("Carillon's own routes", () => {
  it('refuse an unknown query parameter', () => {
    expect(ownRoutes.length).toBeGreaterThan(150);
    for (const route of ownRoutes)
      expect(errorOf(route.method, `${pathOf(route)}?colour=red`), targetOf(route)).toMatch(
        /^query_invalid; unknown parameter "colour": /,
      );
  });

  it('refuse an unknown key in the body', () => {
    for (const route of ownRoutes.filter((one) => one.method !== 'GET' && !withOwnReader.includes(targetOf(one)))) {
      const isList = route.operation.body?.['application/json']?.schema?.type === 'array';
      const body = isList ? '[{"colour":["red"]}]' : '{"colour":["red"]}';
      expect(errorOf(route.method, pathOf(route), body), targetOf(route)).toContain('colour');
    }
  });

  it('refuse a parameter that is repeated, and a flag that is neither true nor false', () => {
    expect(errorOf('DELETE', '/v1/jobs/a/planned-runs?prefix=a&prefix=ab')).toContain('can only be sent once');
    expect(errorOf('DELETE', '/v1/keys/a?force=no')).toBe('query_invalid; force must be true or false');
  });

  it('name the parameter that was probably meant', () => {
    expect(errorOf('GET', '/v1/executions?nodes=w')).toContain('did you mean node?');
  });

  it('accept `pretty`, `consistent`, and the bodies that clients send instead of none', () => {
    expect(errorOf('GET', '/v1/pools?pretty&consistent=True')).toBeNull();
    for (const body of ['null', '{ }', '[]']) expect(errorOf('POST', '/v1/jobs/a/resume', body), body).toBeNull();
  });
});

describe('a route that changes something', () => {
  it.each(['dry_run=true', 'nodes=w', 'tags[role]=db'])('refuses the parameter %s', (parameter) => {
    for (const route of changingRoutes)
      expect(errorOf(route.method, `${pathOf(route)}?${parameter}`), targetOf(route)).toContain('unknown parameter');
  });

  it('refuses nodes in the body if it would not limit its action to them', () => {
    for (const route of changingRoutes.filter(({ operation }) => operation.body === undefined))
      expect(errorOf(route.method, pathOf(route), '{"node":"w"}'), targetOf(route)).toContain('unknown key "node"');
  });
});

describe.each(['', '/run', '/runs', '/run-failed'])('POST /v1/jobs/JOB%s', (suffix) => {
  it.each([
    '{"nodes":["w"]}',
    '{"Node":"w"}',
    '{"hosts":["w"]}',
    '{"tags":{"role":"db"}}',
    '{"dry-run":true}',
    '{"queue":"true"}',
    '{node:w}',
    'node=w',
  ])('starts nothing with the body %s', (body) => {
    expect(errorOf('POST', `/v1/jobs/a${suffix}`, body)).toMatch(/^run_invalid; (?!job a is failing)/);
    expect(api.state.running('a')).toEqual([]);
  });
});

describe("Dkron's routes", () => {
  it.each([
    ['GET', '/v1/jobs/a/executions?_end=25&_order=DESC&_sort=id&_start=0&jobs=a&output_size_limit=200', ''],
    ['GET', '/v1/members?_end=10&_order=ASC&_sort=id&_start=0', ''],
    ['GET', '/v1/busy?_end=10&_order=ASC&_sort=id&_start=0', ''],
    ['GET', '/v1/jobs?id=a&id=b', 'null'],
    ['POST', '/v1/jobs?runoncreate=1', '{"name":"b","schedule":"@manually"}'],
    ['POST', '/v1/jobs/a?source=ci', '{"ref":"main","before":"1f","after":"2e"}'],
    ['POST', '/v1/jobs/a/run', 'anything'],
    ['POST', '/v1/jobs/a/toggle', '[]'],
    ['DELETE', '/v1/jobs/a?_=1700000000', 'null'],
  ])('accept %s %s', (method, target, body) => {
    expect(errorOf(method, target, body)).toBeNull();
  });
});
