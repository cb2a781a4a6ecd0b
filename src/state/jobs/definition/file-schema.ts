import { assertNever } from '../../../common/assert.ts';
import type { JsonObject } from '../../../encoding/json-object.ts';
import type { Schema } from '../../../encoding/json-schema.ts';
import { configKeys, placeholderModeKey } from '../executor-keys.ts';
import { clientKinds, executorNames } from '../executors.ts';
import { definitionFields, type FieldType, keyOf, namedFields, type Part } from '../job-fields.ts';
import { executorsBySetting, renamedFromKey, shortKeys } from '../spelling/short-keys.ts';
import { hasCollectionForm, mainParts } from '../spelling/usual-forms.ts';
import { fileFormat, formatKey, sectionKeys, sections } from './file-format.ts';

/** For choices that exclude each other. With `anyOf`, yaml-language-server shows `||` instead of the description of a key. */
const oneOf = (...choices: readonly JsonObject[]): JsonObject => ({ oneOf: choices });
const anyOf = (...choices: readonly JsonObject[]): JsonObject => ({ anyOf: choices });
const ref = (name: string): JsonObject => ({ $ref: `#/definitions/${name}` });
const listOf = (items: JsonObject): JsonObject => ({ type: 'array', items });
const mapOf = (values: JsonObject): JsonObject => ({ type: 'object', additionalProperties: values });
const closed = (properties: JsonObject): JsonObject => ({ type: 'object', properties, additionalProperties: false });
const each = (keys: readonly string[], schemaOf: (key: string) => unknown): JsonObject =>
  Object.fromEntries(keys.map((key) => [key, schemaOf(key)]));

/** Where a text is required, `apply` also accepts what YAML reads as a number or a boolean. */
const text = { type: ['string', 'number', 'boolean'] };
const unset = { type: 'null' };
const described = (schema: JsonObject, description: string): JsonObject => ({ ...oneOf(schema, unset), description });

/** Describes a value in its long form, and in the short forms that `withUsualForms` accepts. */
function valueSchema(type: FieldType, key: string): JsonObject {
  switch (type.kind) {
    case 'text':
      if (type.separator !== undefined) return oneOf(ref('text'), { ...listOf(ref('text')), minItems: 1 });
      return type.of === undefined ? ref('text') : { enum: ['', ...type.of] };
    case 'choice':
      return { enum: type.of };
    case 'duration':
      return oneOf(
        { type: 'string', pattern: '^(0|([0-9.]+[a-zµ]+)+)$' },
        type.word === undefined ? { const: 0 } : { enum: [0, type.word] },
      );
    case 'time':
      return { type: 'string' };
    case 'flag':
      return { enum: [true, false, 'true', 'false'] };
    case 'integer': {
      const range = type.most === undefined ? { minimum: 0 } : { minimum: 1, maximum: type.most };
      return oneOf({ type: 'integer', ...range }, { type: 'string', pattern: '^[0-9]+$' });
    }
    case 'texts': {
      if (type.of === undefined) return oneOf(listOf(ref('text')), ref('text'));
      const name = `(${type.of.join('|')})`;
      return oneOf(listOf({ enum: type.of }), { type: 'string', pattern: `^${name}( *, *${name})*$` });
    }
    case 'textMap':
      return mapOf(type.hasLists || key === 'tags' ? oneOf(ref('text'), listOf(ref('text'))) : ref('text'));
    case 'textMaps':
      return oneOf(mapOf(oneOf(mapOf(ref('text')), unset)), listOf({ type: 'string' }), { type: 'string' });
    case 'parts': {
      const main = Object.entries(type.parts).find(([name]) => keyOf(name) === mainParts[key]);
      return main === undefined
        ? partsSchema(type.parts)
        : oneOf(partsSchema(type.parts), valueSchema(main[1].type, ''));
    }
    case 'partsList': {
      const entry = oneOf(partsSchema(type.parts), ref('text'), unset);
      // A map is either a single entry, or contains entries by their names.
      const single = { ...partsSchema(type.parts), required: ['name'] };
      const byName = { ...mapOf(entry), not: { required: ['name'] } };
      return oneOf({ ...listOf(entry), maxItems: type.most }, single, byName, ref('text'));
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

const settingSchema = (key: string, description: string): JsonObject => ({
  type: [...text.type, ...(hasCollectionForm(key) ? ['array', 'object'] : []), 'null'],
  description,
});
const shortSchema = (key: string): JsonObject => settingSchema(key, `short for \`executor_config.${key}\``);

function settingsOf(executor: string): readonly string[] {
  const keys = configKeys.get(executor) ?? [];
  const own = clientKinds.some((kind) => kind === executor) ? keys.flatMap((key) => [key, `${key}.file`]) : keys;
  return [...own, placeholderModeKey];
}

/** The settings from which `apply` infers the executor, in the order in which it looks for them. */
const typicalSettings = executorsBySetting.map(
  ([setting, executor]) => [executor, setting === 'command' ? [setting, 'script'] : [setting]] as const,
);

const hasAny = (keys: readonly string[]): JsonObject => anyOf(...keys.map((key) => ({ required: [key] })));

/** Matches jobs that use this executor. */
function usesExecutor(executor: string): JsonObject {
  const named = { properties: { executor: { const: executor } }, required: ['executor'] };
  const at = typicalSettings.findIndex(([name]) => name === executor);
  const own = typicalSettings[at];
  if (own === undefined) return named;
  const stronger = typicalSettings.slice(0, at).flatMap(([, keys]) => keys);
  return anyOf(named, { ...hasAny(own[1]), not: hasAny(['executor', ...stronger]) });
}

function jobSchema(): JsonObject {
  const allSettings = [...new Set(executorNames.flatMap(settingsOf))];
  const fields = definitionFields.map(({ key, type, about }) => {
    if (key === 'executor') return [key, { type: ['string', 'null'], examples: executorNames, description: about }];
    // The settings depend on the executor, and a plugin can have any.
    return [key, described(key === 'executor_config' ? { type: 'object' } : valueSchema(type, key), about)];
  });
  const ofExecutors = executorNames.map((executor) => {
    const own = settingsOf(executor);
    const others = allSettings.filter((key) => !own.includes(key));
    const config = oneOf(
      closed(each(own, (key) => settingSchema(key, `a setting of the executor ${executor}`))),
      unset,
    );
    // With `else` and a negated condition, the schema has no key `then`, which would make it look like a promise.
    return {
      if: { not: usesExecutor(executor) },
      else: { properties: { ...each(own, shortSchema), ...each(others, () => false), executor_config: config } },
    };
  });
  const typical = executorsBySetting.map(([setting]) => setting);
  const undecided = {
    if: hasAny(['executor', 'script', ...typical]),
    else: { properties: each(typical, shortSchema) },
  };
  // Editors offer all `properties`, but no keys that match a pattern. So settings are only offered with their executor.
  const unoffered = [
    ...allSettings.map((key) => [key, shortSchema(key)] as const),
    ...namedFields
      .filter(({ isComputed }) => isComputed)
      .map(({ key, about }) => [key, { description: `${about}; ignored in files` }] as const),
  ];
  return {
    title: 'Carillon job',
    patternProperties: Object.fromEntries(
      unoffered.map(([key, schema]) => [`^${key.replaceAll('.', '[.]')}$`, schema]),
    ),
    ...closed({
      script: described(oneOf(ref('text'), listOf(ref('text'))), shortKeys.script.about),
      node: described(oneOf(ref('text'), listOf(ref('text'))), shortKeys.node.about),
      ...Object.fromEntries(fields),
      [renamedFromKey]: described(
        ref('text'),
        'former name of the job, so that `apply` renames it and keeps its history',
      ),
      $schema: { type: 'string' },
    }),
    required: ['name'],
    allOf: [...ofExecutors, undecided],
  };
}

/** Converts the schema of a setting, which describes it after numbers and booleans were read as text. */
function writtenSchema(schema: Schema): JsonObject {
  const { type, items, oneOf: choices, properties, required = [], minimum, pattern } = schema;
  if (pattern !== undefined || schema.enum !== undefined) return { type, pattern, enum: schema.enum };
  if (choices !== undefined) return anyOf(...choices.map(writtenSchema));
  if (items !== undefined) return oneOf(listOf(writtenSchema(items)), writtenSchema(items));
  if (properties !== undefined)
    return { ...closed(each(Object.keys(properties), (key) => writtenSchema(properties[key] ?? {}))), required };
  if (type === 'object') return mapOf(oneOf(ref('text'), unset));
  return type === 'integer' ? { type, minimum } : ref('text');
}

function documentSchema(): JsonObject {
  const entries = sectionKeys.map((key) => {
    const { noun, settings, only = '', entries: fixed } = sections[key];
    if (fixed !== undefined) return [key, oneOf(writtenSchema({ properties: fixed }), unset)];
    const forms = [settings, settings.properties?.[only] ?? []].flat().map(writtenSchema);
    return [key, described(oneOf(mapOf(anyOf(...forms)), unset), `the settings of each ${noun}, by name`)];
  });
  return {
    type: 'object',
    properties: {
      jobs: oneOf(listOf(ref('job')), unset),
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
  const entry = oneOf(ref('job'), scopeSchema);
  const schema = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    description: 'Jobs and shared settings of Carillon',
    ...oneOf(entry, listOf(entry), { allOf: [isDocument, documentSchema()] }, unset),
    definitions: { text, job: jobSchema() },
  };
  return `${JSON.stringify(schema, null, 2)}\n`;
}
