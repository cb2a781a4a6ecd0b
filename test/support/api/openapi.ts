import { Ajv2020, type ValidateFunction } from 'ajv/dist/2020.js';
import { routes } from '../../../actors/api/routes.ts';
import type { ApiResponse, Operation, QueryParameter } from '../../../actors/api/server/documentation.ts';
import { apiErrors } from '../../../actors/api/server/errors.ts';
import type { HttpAnswer } from '../../../actors/api/server/http.ts';
import { openApiText } from '../../../actors/api/server/openapi-document.ts';
import type { Schema } from '../../../src/encoding/json-schema.ts';
import { header, textOf } from './api-harness.ts';

export interface DocumentedOperation extends Omit<Operation, 'query' | 'body'> {
  readonly operationId?: string;
  readonly parameters?: readonly (QueryParameter & { readonly in: 'query' | 'path' })[];
  readonly requestBody?: { readonly content: NonNullable<Operation['body']> };
}

export interface OpenApiDocument {
  readonly openapi: string;
  readonly paths: Readonly<Record<string, Readonly<Record<string, DocumentedOperation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
}

export const openApi: OpenApiDocument = JSON.parse(openApiText(routes));

const responses = Object.values(openApi.paths).flatMap((methods) =>
  Object.values(methods).flatMap((operation) => Object.entries(operation.responses)),
);

/** The HTTP status of each error code. Error codes are defined in `apiErrors`, and in the descriptions of handlers. */
export const errorStatuses: ReadonlyMap<string, number> = new Map([
  ...Object.entries(apiErrors).map(([code, [status]]): [string, number] => [code, status]),
  ...responses.flatMap(([status, response]) =>
    (response['x-error-codes'] ?? []).map((code): [string, number] => [code, Number(status)]),
  ),
]);

const instant = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)$/;
const ajv = new Ajv2020({
  strict: true,
  allErrors: true,
  allowUnionTypes: true,
  formats: { 'date-time': instant, int64: { type: 'number', validate: Number.isInteger }, binary: true },
});
ajv.addVocabulary(['components']);
/** Added once, so that all other schemas can refer to it. */
ajv.addSchema(closed({ components: openApi.components }) as object, 'document');

const compiled = new Map<Schema, ValidateFunction>();

/** Returns the errors in a value. Properties that are not in the schema are errors too. */
export function errorsOf(schema: Schema, value: unknown): string[] {
  let validate = compiled.get(schema);
  if (validate === undefined) {
    validate = ajv.compile(closed(schema) as object);
    compiled.set(schema, validate);
  }
  validate(value);
  return (validate.errors ?? []).map(({ instancePath, message = '', params }) =>
    [instancePath, message, JSON.stringify(params)].join(' '),
  );
}

/**
 * Returns the schema without support for additional properties. Clients must ignore unknown properties, but tests must
 * detect them.
 */
function closed(schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(closed);
  if (typeof schema !== 'object' || schema === null) return schema;
  const copy = Object.fromEntries(
    Object.entries(schema).map(([key, value]) => [key, key === '$ref' ? `document${value}` : closed(value)]),
  );
  const isOpen = 'properties' in copy && 'type' in copy && !('additionalProperties' in copy);
  return isOpen ? { ...copy, additionalProperties: false } : copy;
}

/** Documented headers that are not in every response. */
const sometimes: ReadonlySet<string> = new Set([
  'Carillon-Attention',
  'Carillon-Job-Id',
  'Carillon-Warning',
  'Carillon-Change',
  'Carillon-Rerun',
  'Carillon-Notes',
  'Carillon-Actions',
]);

/** Returns the differences between a response and the documentation of its operation. */
export function differences(operation: DocumentedOperation, answer: HttpAnswer): string[] {
  const response = operation.responses[answer.status];
  if (response === undefined) return [`status ${answer.status} is not documented`];
  const code = header(answer, 'Carillon-Error')?.split(';')[0] ?? null;
  const codes = response['x-error-codes'] ?? [];
  const found: string[] = [];
  if (code === null ? codes.length > 0 : !codes.includes(code)) found.push(`code ${code} is not documented`);
  for (const name of Object.keys(response.headers ?? {})) {
    if (header(answer, name) === null && !sometimes.has(name)) found.push(`header ${name} is missing`);
  }
  for (const name of ['Location', 'X-Total-Count', 'Carillon-Error']) {
    if (header(answer, name) !== null && response.headers?.[name] === undefined)
      found.push(`header ${name} is not documented`);
  }
  return [...found, ...bodyDifferences(response, answer)];
}

function bodyDifferences({ content }: ApiResponse, answer: HttpAnswer): string[] {
  const type = header(answer, 'Content-Type')?.split(';')[0] ?? null;
  if (content === undefined) return type === null && textOf(answer) === '' ? [] : ['a body is not documented'];
  const media = type === null ? undefined : content[type];
  if (media === undefined) return [`content type ${type} is not documented`];
  const value: unknown = type === 'application/json' ? JSON.parse(textOf(answer)) : textOf(answer);
  return media.schema === undefined ? [] : errorsOf(media.schema, value);
}
