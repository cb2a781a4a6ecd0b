import { assertNever } from '../../../common/assert.ts';
import type { JsonObject } from '../../../encoding/json-object.ts';
import type { Schema } from '../../../encoding/json-schema.ts';
import { clientKinds, configKeys, executorNames } from '../executors.ts';
import { type FieldType, keyOf, namedFields, type Part } from '../job-fields.ts';
import { fileFormat, formatKey, renamedFromKey, sectionKeys, sections } from './file-format.ts';
import { placeholderModeKey } from './placeholder-modes.ts';
import { hasCollectionForm, mainParts } from './usual-forms.ts';

const anyOf = (...choices: readonly JsonObject[]): JsonObject => ({ anyOf: choices });
const ref = (name: string): JsonObject => ({ $ref: `#/definitions/${name}` });
const listOf = (items: JsonObject): JsonObject => ({ type: 'array', items });
const mapOf = (values: JsonObject): JsonObject => ({ type: 'object', additionalProperties: values });
const closed = (properties: JsonObject): JsonObject => ({ type: 'object', properties, additionalProperties: false });
const each = (keys: readonly string[], schemaOf: (key: string) => unknown): JsonObject =>
  Object.fromEntries(keys.map((key) => [key, schemaOf(key)]));

/** Where a text is required, `apply` also accepts what YAML reads as a number or a boolean. */
const text = anyOf({ type: 'string' }, { type: 'number' }, { type: 'boolean' });
const unset = { type: 'null' };
const described = (schema: JsonObject, description: string): JsonObject => ({ ...anyOf(schema, unset), description });

/** Describes a value in its long form, and in the short forms that `withUsualForms` accepts. */
function valueSchema(type: FieldType, key: string): JsonObject {
  switch (type.kind) {
    case 'text':
      return type.of === undefined ? ref('text') : { enum: ['', ...type.of] };
    case 'choice':
      return { enum: type.of };
    case 'duration':
      return anyOf({ type: 'string', pattern: '^(0|([0-9.]+[a-zµ]+)+)$' }, { const: 0 });
    case 'time':
      return { type: 'string' };
    case 'flag':
      return { enum: [true, false, 'true', 'false'] };
    case 'integer': {
      const range = type.most === undefined ? { minimum: 0 } : { minimum: 1, maximum: type.most };
      return anyOf({ type: 'integer', ...range }, { type: 'string', pattern: '^[0-9]+$' });
    }
    case 'texts': {
      if (type.of === undefined) return anyOf(listOf(ref('text')), ref('text'));
      const name = `(${type.of.join('|')})`;
      return anyOf(listOf({ enum: type.of }), { type: 'string', pattern: `^${name}( *, *${name})*$` });
    }
    case 'textMap':
      return mapOf(ref('text'));
    case 'textMaps':
      return anyOf(mapOf(anyOf(mapOf(ref('text')), unset)), listOf({ type: 'string' }), { type: 'string' });
    case 'parts': {
      const main = Object.entries(type.parts).find(([name]) => keyOf(name) === mainParts[key]);
      return main === undefined
        ? partsSchema(type.parts)
        : anyOf(partsSchema(type.parts), valueSchema(main[1].type, ''));
    }
    case 'partsList': {
      const entry = anyOf(partsSchema(type.parts), ref('text'), unset);
      return anyOf({ ...listOf(entry), maxItems: type.most }, mapOf(entry), entry);
    }
    default:
      return assertNever(type);
  }
}

const partsSchema = (parts: Readonly<Record<string, Part>>): JsonObject =>
  closed(
    Object.fromEntries(
      Object.entries(parts).map(([name, { type, about }]) => [keyOf(name), described(valueSchema(type, ''), about)]),
    ),
  );

const settingSchema = (key: string): JsonObject =>
  hasCollectionForm(key) ? anyOf(ref('text'), { type: 'array' }, { type: 'object' }, unset) : anyOf(ref('text'), unset);

function settingsOf(executor: string): readonly string[] {
  const keys = configKeys.get(executor) ?? [];
  const own = clientKinds.some((kind) => kind === executor) ? keys.flatMap((key) => [key, `${key}.file`]) : keys;
  return [...own, placeholderModeKey];
}

/** The settings from which `apply` infers the executor, in the order in which it looks for them. */
const typicalSettings = [
  ['container', ['image']],
  ['http', ['url']],
  ['shell', ['command', 'script']],
] as const;

/** Matches jobs that use this executor. */
function usesExecutor(executor: string): JsonObject {
  const named = { properties: { executor: { const: executor } }, required: ['executor'] };
  const has = (keys: readonly string[]): JsonObject => anyOf(...keys.map((key) => ({ required: [key] })));
  const at = typicalSettings.findIndex(([name]) => name === executor);
  const own = typicalSettings[at];
  if (own === undefined) return named;
  const stronger = typicalSettings.slice(0, at).flatMap(([, keys]) => keys);
  return anyOf(named, { ...has(own[1]), not: has(['executor', ...stronger]) });
}

function jobSchema(): JsonObject {
  const allSettings = [...new Set(executorNames.flatMap(settingsOf))];
  const fields = namedFields.map(({ key, type, about, isComputed }) => {
    if (isComputed) return [key, { description: `${about}; ignored in files` }];
    if (key === 'executor') return [key, described(anyOf({ enum: executorNames }, { type: 'string' }), about)];
    // The settings depend on the executor, and a plugin can have any.
    return [key, described(key === 'executor_config' ? { type: 'object' } : valueSchema(type, key), about)];
  });
  const ofExecutors = executorNames.map((executor) => {
    const own = settingsOf(executor);
    const others = allSettings.filter((key) => !own.includes(key));
    const config = anyOf(closed(each(own, settingSchema)), unset);
    // With `else` and a negated condition, the schema has no key `then`, which would make it look like a promise.
    return {
      if: { not: usesExecutor(executor) },
      else: { properties: { ...each(others, () => false), executor_config: config } },
    };
  });
  return {
    ...closed({
      ...each(allSettings, (key) => ({ ...settingSchema(key), description: `short for \`executor_config.${key}\`` })),
      script: described(ref('text'), 'same as `command`'),
      ...Object.fromEntries(fields),
      [renamedFromKey]: described(
        ref('text'),
        'former name of the job, so that `apply` renames it and keeps its history',
      ),
      $schema: { type: 'string' },
    }),
    required: ['name'],
    allOf: ofExecutors,
  };
}

/** Converts the schema of a setting, which describes it after numbers and booleans were read as text. */
function writtenSchema(schema: Schema): JsonObject {
  const { type, items, oneOf, properties, required = [], minimum, pattern } = schema;
  if (pattern !== undefined || schema.enum !== undefined) return { type, pattern, enum: schema.enum };
  if (oneOf !== undefined) return anyOf(...oneOf.map(writtenSchema));
  if (items !== undefined) return anyOf(listOf(writtenSchema(items)), writtenSchema(items));
  if (properties !== undefined)
    return { ...closed(each(Object.keys(properties), (key) => writtenSchema(properties[key] ?? {}))), required };
  if (type === 'object') return mapOf(anyOf(ref('text'), unset));
  return type === 'integer' ? { type, minimum } : ref('text');
}

function documentSchema(): JsonObject {
  const entries = sectionKeys.map((key) => {
    const { noun, settings, only = '', entries: fixed } = sections[key];
    if (fixed !== undefined) return [key, anyOf(writtenSchema({ properties: fixed }), unset)];
    const forms = [settings, settings.properties?.[only] ?? []].flat().map(writtenSchema);
    return [key, described(anyOf(mapOf(anyOf(...forms)), unset), `the settings of each ${noun}, by name`)];
  });
  return {
    type: 'object',
    properties: {
      jobs: anyOf(listOf(ref('job')), unset),
      [formatKey]: { description: `With ${fileFormat}, \`apply\` also sets up ${sectionKeys.join(', ')}.` },
    },
    if: { not: hasFormat },
    else: { properties: Object.fromEntries(entries) },
  };
}

const hasFormat = { properties: { [formatKey]: { const: fileFormat } }, required: [formatKey] };

/** Declares which imported jobs a file contains. */
const scopeSchema = {
  ...closed({ prune: mapOf(ref('text')), update: mapOf(ref('text')), switched: listOf(ref('text')) }),
  minProperties: 1,
};

/** Returns the JSON Schema of the files that `carillon apply` reads. It uses draft 7, which all editors support. */
export function jobFileSchemaText(): string {
  const isDocument = { type: 'object', not: { required: ['name'] }, ...anyOf({ required: ['jobs'] }, hasFormat) };
  const entry = anyOf(ref('job'), scopeSchema);
  const schema = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'Carillon job file',
    ...anyOf(entry, listOf(entry), { allOf: [isDocument, documentSchema()] }, unset),
    definitions: { text, job: jobSchema() },
  };
  return `${JSON.stringify(schema, null, 2)}\n`;
}
