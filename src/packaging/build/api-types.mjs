// Generates types for the API's requests and responses from the document of `GET /v1/openapi.json`. src/web is
// type-checked with them.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** `dist`: the compiled sources, which contain the document. The types are written there as `api-types.d.ts`. */
export async function writeApiTypes(dist) {
  const load = (...path) => import(pathToFileURL(join(dist, 'actors', 'api', ...path)).href);
  const [{ openApiText }, { routes }] = await Promise.all([load('server', 'openapi-document.js'), load('routes.js')]);
  writeFileSync(join(dist, 'api-types.d.ts'), apiTypes(JSON.parse(openApiText(routes))));
}

/** Returns the declarations: a type for each schema, and `Operations` by method and path. */
export function apiTypes({ paths, components }) {
  const types = Object.entries(components.schemas).map(
    ([name, schema]) => `export type ${name} = ${typeOf(schema)};\n`,
  );
  const operations = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(
      ([method, operation]) => `  ${JSON.stringify(`${method.toUpperCase()} ${path}`)}: ${operationType(operation)};\n`,
    ),
  );
  return `${types.join('')}export interface Operations {\n${operations.join('')}}\n`;
}

function operationType({ parameters = [], requestBody, responses }) {
  const given = (place) => parameters.filter((parameter) => parameter.in === place);
  const succeeded = Object.keys(responses).filter((status) => status.startsWith('2'));
  const answers = succeeded.map((status) => contentType(responses[status].content));
  return `{ path: ${parameterTypes(given('path'))}; query: ${parameterTypes(given('query'))}; body: ${contentType(requestBody?.content)}; answer: ${union(answers)} }`;
}

const parameterTypes = (parameters) =>
  `{ ${parameters.map(({ name, schema, required }) => property(name, schema, required)).join('; ')} }`;

/** Returns the type of a JSON body. Other content types are strings, and `undefined` if there is no body. */
function contentType(content) {
  if (content === undefined) return 'undefined';
  const schema = content['application/json']?.schema;
  return schema === undefined ? 'string' : typeOf(schema);
}

const property = (name, schema, isRequired) => {
  const note = schema.description === undefined ? '' : `/** ${schema.description.replaceAll('*/', '* /')} */ `;
  return `${note}${JSON.stringify(name)}${isRequired ? '' : '?'}: ${typeOf(schema)}`;
};

const union = (types) => [...new Set(types)].join(' | ') || 'never';

/** Converts the part of JSON Schema that the document uses to TypeScript. */
function typeOf(schema) {
  if (schema.$ref !== undefined) return schema.$ref.split('/').at(-1);
  if (schema.oneOf !== undefined) return union(schema.oneOf.map(typeOf));
  if (schema.const !== undefined) return JSON.stringify(schema.const);
  if (schema.enum !== undefined) return union(schema.enum.map((value) => JSON.stringify(value)));
  if (Array.isArray(schema.type)) return union(schema.type.map((type) => typeOf({ ...schema, type })));
  switch (schema.type) {
    case 'integer':
      return 'number';
    case 'array':
      return `(${typeOf(schema.items ?? {})})[]`;
    case 'object':
      return objectType(schema);
    default:
      return schema.type ?? 'unknown';
  }
}

function objectType({ properties, required = [], additionalProperties }) {
  if (properties === undefined) {
    return `{ [key: string]: ${typeof additionalProperties === 'object' ? typeOf(additionalProperties) : 'unknown'} }`;
  }
  const all = Object.entries(properties).map(([name, schema]) => property(name, schema, required.includes(name)));
  return `{ ${all.join('; ')} }`;
}
