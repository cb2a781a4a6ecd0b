import { expect, it } from 'vitest';
import { errorsOf, openApi } from '../../../../support/api/openapi.ts';
import { listFiles, readText } from '../../../../support/repository/source-tree.ts';

/** Examples whose route isn't the last one that their section has written out, by their beginning. */
const impliedRoutes: Readonly<Record<string, string | null>> = {
  '{"at":': 'PUT /v1/jobs/JOB/planned-runs/KEY',
  '{"runs": [{"key":': 'PUT /v1/jobs/JOB/planned-runs',
  '{"runs": [{"job":': 'POST /v1/reruns',
  '{"due_times":': 'POST /v1/jobs/JOB/backfill',
  '{"step":': 'POST /v1/reruns/plan',
  '{"name":': 'POST /v1/jobs',
  // This is only an entry of `due_times`.
  '{"time":': null,
};

/** Returns the JSON bodies in a section of a page, with their routes. */
function requestsIn(section: string) {
  const bodies = section.matchAll(/(?<=`|```json\n)\{"[^`…]*(?=`)|(?<=-d ')\{[^']*/g);
  return [...bodies].flatMap(({ 0: body, index }) => {
    const named = [...section.slice(0, index).matchAll(/(POST|PUT|PATCH) '?(?:localhost:8080)?(\/v1[\w/-]*)/g)].at(-1);
    const implied = Object.entries(impliedRoutes).find(([start]) => body.startsWith(start));
    const route = implied === undefined ? named?.slice(1).join(' ') : implied[1];
    return route ? { route, body } : [];
  });
}

function schemaOf(route: string) {
  const [method = '', path = ''] = route.split(' ');
  const matches = (template: string): boolean => new RegExp(`^${template.replace(/\{\w+\}/g, '[^/]+')}$`).test(path);
  const operations = openApi.paths[path] ?? openApi.paths[Object.keys(openApi.paths).find(matches) ?? ''];
  const content = operations?.[method.toLowerCase()]?.requestBody?.content;
  return content?.['application/json']?.schema ?? expect.fail(`${route} has no body`);
}

it('each request in the manual passes the OpenAPI document, because generated clients drop unknown keys', () => {
  const sections = listFiles('docs', '.md').flatMap((page) => readText(page).split(/^##+ /m));
  const requests = sections.flatMap(requestsIn);
  expect(requests.length).toBeGreaterThan(12);
  for (const { route, body } of requests)
    expect.soft(errorsOf(schemaOf(route), JSON.parse(body)), `${route} ${body}`).toEqual([]);
});
