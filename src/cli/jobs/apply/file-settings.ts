import { isJsonObject, type JsonObject } from '../../../encoding/json-object.ts';
import { InvalidValue, listOf, readJson, type Schema, text } from '../../../encoding/json-schema.ts';
import { chooseRecipe, type WebhookRecipe, webhookRecipes } from '../../../notifications/webhook-recipes.ts';
import { dayOfDate } from '../../../schedule/calendars.ts';
import { IntlZones } from '../../../schedule/time-zones.ts';
import { isDefaultZone } from '../../../schedule/zone-table.ts';
import { roles as knownRoles } from '../../../state/access/records.ts';
import { grantPattern, type SectionKey, sections } from '../../../state/jobs/definition/file-format.ts';
import { isJobName } from '../../../state/jobs/definition/job-rules.ts';
import { findDefaultRecipientsProblem } from '../../../state/notifications/default-recipients.ts';
import { fillRecipe } from '../../../state/notifications/fill-recipe.ts';
import { isWebhookName, readRecipient, withRecipientKind } from '../../../state/notifications/recipients.ts';
import { rateError } from '../../../state/pools/rates.ts';

/** An entry of a section, such as a variable or a pool. */
export interface Setting {
  readonly section: SectionKey;
  readonly name: string;
  /** The body of the request that stores it. Optional values that are empty are left out. */
  readonly values: JsonObject;
}

export interface FiledSetting extends Setting {
  readonly file: string;
}

/** For example `pool database`. */
export const titleOf = ({ section, name }: Pick<Setting, 'section' | 'name'>): string =>
  `${sections[section].noun} ${name}`;

/** Reads the entries of a section such as `pools`. Invalid entries are added to `problems`. */
export function readSection(section: SectionKey, given: unknown, problems: string[]): readonly Setting[] {
  if (given === null) return [];
  if (!isJsonObject(given)) {
    problems.push(`"${section}" must be a map with an entry for each ${sections[section].noun}, by name`);
    return [];
  }
  return Object.entries(given).flatMap(([name, entry]) => {
    try {
      return [readEntry(section, name, entry)];
    } catch (error) {
      if (!(error instanceof InvalidValue)) throw error;
      problems.push(`${titleOf({ section, name: JSON.stringify(name) })}: ${error.message}`);
      return [];
    }
  });
}

function readEntry(section: SectionKey, name: string, entry: unknown): Setting {
  const { settings, only, entries } = sections[section];
  if (entries !== undefined) {
    const schema = Object.hasOwn(entries, name) ? entries[name] : undefined;
    if (schema === undefined) throw new InvalidValue('name', `expected one of ${Object.keys(entries).join(', ')}`);
    if (name === 'default_recipients') return readDefaultRecipients(readJson(listOf(text), [entry ?? []].flat(), name));
    const value = readJson(schema, entry, name);
    if (name === 'timezone' && (isDefaultZone(String(value)) || !new IntlZones('UTC').find(String(value)).ok))
      throw notAZone(value);
    return settingOf(section, name, { value });
  }
  checkName(section, name);
  // The keys of a calendar's map are dates, unless it has the key `days`.
  const isLong = isJsonObject(entry) && (section !== 'calendars' || 'days' in entry);
  if (only === undefined && !isLong) throw new InvalidValue('', 'expected a map of keys and values');
  const written = isLong ? entry : { [only ?? '']: entry };
  const typed = Object.entries(written).map(([key, value]) => [key, asType(value, settings.properties?.[key])]);
  const values = readJson(settings, Object.fromEntries(typed));
  const setting = settingOf(section, name, section === 'webhooks' ? withTemplates(name, values) : values);
  checkValues(setting.values);
  const invalidRate = typeof setting.values.rate === 'string' ? rateError(setting.values.rate) : null;
  if (invalidRate !== null) throw new InvalidValue('rate', invalidRate);
  return setting;
}

/** Replaces the name of a service by its templates. */
function withTemplates(name: string, { service, target = '', ...others }: JsonObject): JsonObject {
  if (service === undefined) {
    if (!others.url || target !== '') throw new InvalidValue('url', 'expected a url, or a service such as PagerDuty');
    return others;
  }
  const recipe = chooseRecipe(String(service), String(target));
  if (typeof recipe === 'string') throw new InvalidValue('service', recipe);
  return { ...fillRecipe(recipe, name, String(target)), ...others };
}

/** The reverse of `withTemplates`, so that an exported channel gets the corrections of later releases. */
export function withService(setting: Setting): Setting {
  const { section, name, values } = setting;
  if (section !== 'webhooks') return setting;
  const isSame = (one: WebhookRecipe): boolean =>
    JSON.stringify(settingOf(section, name, fillRecipe(one, name, '')).values) === JSON.stringify(values);
  const recipe = webhookRecipes.find((one) => one.target === '' && isSame(one));
  return recipe === undefined ? setting : settingOf(section, name, { service: recipe.service });
}

function readDefaultRecipients(written: readonly string[]): Setting {
  const value = [...new Set(written.map(withRecipientKind))];
  const problem = findDefaultRecipientsProblem(value);
  if (problem !== null) throw new InvalidValue('value', problem);
  return settingOf('cluster', 'default_recipients', { value });
}

export const isDefaultRecipients = ({ section, name }: Setting): boolean =>
  section === 'cluster' && name === 'default_recipients';

/** Returns the recipients in a summary, or in the setting `default_recipients`. */
export function recipientsIn(setting: Setting): readonly string[] {
  const list = isDefaultRecipients(setting) ? setting.values.value : setting.values.to;
  return Array.isArray(list) ? list.map(String) : [];
}

const notAZone = (value: unknown): InvalidValue =>
  new InvalidValue('timezone', `${JSON.stringify(value)} is not a time zone such as Europe/Berlin`);

function checkName(section: SectionKey, name: string): void {
  if (section === 'login_groups') {
    if (name === '' || name !== name.trim())
      throw new InvalidValue('name', 'the name must not be empty, or begin or end with a space');
  } else if (!(section === 'webhooks' || section === 'summaries' ? isWebhookName(name) : isJobName(name)))
    throw new InvalidValue('name', 'the name must consist of lower-case letters, digits, - and _');
}

/** YAML is read as text, so that a variable such as `1.10` stays the same. This converts values to their types. */
function asType(value: unknown, schema: Schema = {}): unknown {
  if (schema.type === 'integer') return typeof value === 'string' && /^\d+$/.test(value) ? Number(value) : value;
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  if (schema.type === 'string') return value;
  if (typeof value === 'string') return [value];
  return isJsonObject(value) ? Object.fromEntries(Object.entries(value).map(([key, one]) => [key, one ?? ''])) : value;
}

/** Finds errors that don't depend on the cluster, so that they are reported before anything is changed. */
function checkValues({ days, to, at, since, roles, timezone }: JsonObject): void {
  if (typeof timezone === 'string' && !new IntlZones('UTC').find(timezone).ok) throw notAZone(timezone);
  if (Array.isArray(roles) && (roles.length === 0 || !roles.every((role) => new RegExp(grantPattern).test(role))))
    throw new InvalidValue(
      'roles',
      `expected a role (${knownRoles.join(', ')}), or one with the beginning of job names, such as operator:billing-, but got ${JSON.stringify(roles)}`,
    );
  const date = Object.keys(isJsonObject(days) ? days : {}).find((one) => dayOfDate(one) === null);
  if (date !== undefined) throw new InvalidValue('days', `${JSON.stringify(date)} is not a date such as 2026-12-25`);
  for (const [key, time] of Object.entries({ at, since })) {
    if (typeof time === 'string' && !/^(?:[01]\d|2[0-3]):[0-5]\d$/.test(time))
      throw new InvalidValue(key, `${key} must be a time of day such as 07:30`);
  }
  for (const read of (Array.isArray(to) ? to : []).map((recipient) => readRecipient(String(recipient))))
    if (!read.ok) throw new InvalidValue('to', read.problem);
}

/** Converts an entry of a file, or of a list of the API, to a form in which equal settings have the same JSON. */
export function settingOf(section: SectionKey, name: string, given: JsonObject): Setting {
  const { properties = {}, required = [] } = sections[section].settings;
  const values = Object.keys(properties).flatMap((key): [string, unknown][] => {
    const value = given[key] ?? '';
    if (key === 'days') return [[key, sortedDays(value)]];
    if (key === 'to' && Array.isArray(value)) return [[key, value.map((one) => withRecipientKind(String(one)))]];
    const isEmpty = value === '' || (Array.isArray(value) && value.length === 0);
    return isEmpty && !required.includes(key) ? [] : [[key, value]];
  });
  return { section, name, values: Object.fromEntries(values) };
}

function sortedDays(days: unknown): JsonObject {
  const entries = Array.isArray(days) ? days.map((date) => [String(date), ''] as const) : Object.entries(days ?? {});
  return Object.fromEntries([...entries].sort(([a], [b]) => (a < b ? -1 : 1)));
}
