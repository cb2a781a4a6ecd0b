import type { Command } from 'commander';
import { routes } from '../../../actors/api/routes.ts';
import { flags } from '../../../src/config/flag-table.ts';
import { webhookRecipes } from '../../../src/notifications/webhook-recipes.ts';
import { definitionFields, type FieldType, keyOf, leastOf, type Part } from '../../../src/state/jobs/job-fields.ts';
import { shortKeys } from '../../../src/state/jobs/spelling/short-keys.ts';
import type { OriginType } from '../../../src/state/runs/entrance/requests.ts';
import { appliesTo, type Rule, roomRules, startRules } from '../../../src/state/runs/entrance/rules.ts';
import { errorStatuses } from '../api/openapi.ts';
import { noTerminal } from '../cli/cli.ts';
import { buildProgram } from '../cli/program.ts';
import { fakeConfigHost } from '../fakes/config-host.ts';

const cell = (text: string): string => text.replace(/\.$/, '');
const code = (text: string): string => (text === '' ? '' : `\`${cell(text)}\``);
const table = (...rows: readonly (readonly string[])[]): string => {
  const [head = [], ...rest] = rows.map((cells) =>
    `| ${cells.map((text) => text.replaceAll('|', '\\|')).join(' | ')} |`.replaceAll('  ', ' '),
  );
  return [head, `|${'---|'.repeat(rows[0]?.length ?? 0)}`, ...rest].join('\n');
};

const list = (rows: readonly (readonly [string, string])[]): string =>
  rows.map(([name, about]) => `- ${name}: ${about}`).join('\n');

const flagList = (): string =>
  list(
    flags.map(({ name, default: standard, placeholder, help }) => [
      code(`--${name}${placeholder === '' ? '' : ` ${placeholder}`}`),
      `${cell(help)}${standard === '' || standard === 'false' ? '' : `. Default: ${code(standard)}`}`,
    ]),
  );

/** The definition of the command line, for documentation. Its commands have no effect. */
export const documentedProgram = (): Command =>
  buildProgram({
    config: fakeConfigHost(),
    input: { readAll: async () => null, pieces: async function* () {} },
    output: {
      out: () => undefined,
      outBytes: async () => undefined,
      error: () => undefined,
      protectFile: () => undefined,
    },
    clock: { nowMs: () => 0, pause: async () => undefined },
    terminal: noTerminal,
    runAgent: async () => 0,
    recover: async () => undefined,
  });

/** Lists the methods of all paths, in groups with the same first name. The OpenAPI document describes them. */
function routeList(): string {
  const methodsByPath = new Map<string, string[]>();
  for (const { method, pattern } of routes) methodsByPath.set(pattern, [...(methodsByPath.get(pattern) ?? []), method]);
  const groups = new Map<string, string[]>();
  for (const path of [...methodsByPath.keys()].sort()) {
    // Jobs have too many routes for one line, so theirs are grouped by the name after the job.
    const [group = path] = /^(?:\/v1)?(?:\/jobs\/:job)?\/[a-z]*/.exec(path) ?? [];
    groups.set(group, [...(groups.get(group) ?? []), code(`${methodsByPath.get(path)?.join('/')} ${path}`)]);
  }
  return [...groups.values()].map((group) => `- ${group.join(', ')}`).join('\n');
}

/** Lists error codes by status. Their messages are not documented, because they are part of the responses. */
function errorTable(): string {
  const byStatus = new Map<number, string[]>();
  for (const [name, status] of [...errorStatuses].sort())
    byStatus.set(status, [...(byStatus.get(status) ?? []), code(name)]);
  const rows = [...byStatus].sort(([one], [other]) => one - other);
  return table(['Status', 'Codes'], ...rows.map(([status, names]) => [String(status), names.join(', ')]));
}

/** Describes the valid values of a field if `about` doesn't: choices, limits, and types other than a single string. */
function valuesOf(type: FieldType, about: string): string {
  const choices = 'of' in type ? (type.of ?? []).filter((choice) => !about.includes(`\`${choice}\``)) : [];
  if (choices.length > 0) return `: ${choices.map(code).join(', ')}`;
  if (type.kind === 'textMap') return '; a map of strings';
  if (type.kind === 'textMaps')
    return '; an object that maps the name of each processor to its settings, which are strings';
  if (type.kind === 'integer' && type.most !== undefined) return `; a whole number from 1 to ${type.most}`;
  if (type.kind !== 'duration' || type.leastMs === 0) return '';
  const hours = (type.mostMs ?? 0) / 3_600_000;
  return hours > 0 ? `; \`${leastOf(type)}\` to \`${hours}h\`` : `; at least \`${leastOf(type)}\``;
}

/** Defaults that don't have to be documented. */
const plainDefaults: ReadonlySet<string> = new Set(['', 'none', 'never', '`false`', '`[]`']);

/** Adds the default value to the description of a key. */
const withDefault = (about: string, usual: string): string => {
  if (plainDefaults.has(usual)) return about;
  return usual.startsWith('required') ? `${about}. R${usual.slice(1)}` : `${about}. Default: ${usual}`;
};

const partRow = (of: string, [name, { type, default: value, unset, about }]: [string, Part]): [string, string] => [
  code(`${of}.${keyOf(name)}`),
  withDefault(
    `${cell(about)}${valuesOf(type, about)}`,
    unset ?? (value === null ? '' : code(typeof value === 'string' ? value : JSON.stringify(value))),
  ),
];

/** Lists the keys that clients can set in a job, and the keys of nested objects. */
const jobKeyList = (): string =>
  list(
    definitionFields.flatMap(({ key, type, unset, default: usual, about }) => [
      [code(key), withDefault(`${cell(about)}${valuesOf(type, about)}`, usual ?? unset ?? '')],
      ...('parts' in type ? Object.entries(type.parts).map((part) => partRow(key, part)) : []),
    ]),
  );

const shortKeyList = (): string => list(Object.entries(shortKeys).map(([key, { about }]) => [code(key), about]));

/** Lists all services for webhooks, with the setting that they need and where to find it. */
const recipeList = (): string =>
  list(webhookRecipes.map(({ service, secret, hint }) => [`**${service}** (${secret})`, hint]));

/** Origins that users can't tell apart share a column. */
const originColumns: readonly (readonly [title: string, origins: readonly OriginType[]])[] = [
  ['Due time', ['schedule', 'past_due_times']],
  ['Parent', ['parents']],
  ['Webhook', ['delivery', 'held_delivery']],
  ['Manual', ['manual', 'bulk_change']],
  ['Planned', ['plan']],
  ['Rerun', ['rerun']],
  ['Ping', ['ping', 'silence']],
];

function ruleTable(): string {
  const rows = [...Object.values(startRules), ...Object.values(roomRules)].map((rule: Rule) => [
    rule.about,
    ...originColumns.map(([, origins]) => (origins.some((origin) => appliesTo(rule, origin)) ? '✓' : '')),
    rule.atRelease === undefined ? '' : '✓',
  ]);
  return table(['Condition', ...originColumns.map(([title]) => title), 'After a hold'], ...rows);
}

/** Functions that generate parts of the documentation, by the source file or folder that these parts describe. */
const references: ReadonlyMap<string, () => string> = new Map([
  ['src/config/flag-table.ts', flagList],
  ['actors/api/routes.ts', routeList],
  ['actors/api/server/errors.ts', errorTable],
  ['src/state/jobs/spelling/short-keys.ts', shortKeyList],
  ['src/state/jobs/job-fields.ts', jobKeyList],
  ['src/notifications/webhook-recipes.ts', recipeList],
  ['src/state/runs/entrance/rules.ts', ruleTable],
]);

const marked = /^(<!-- made from (\S+) by npm run docs -->\n)[\s\S]*?^(<!-- end -->)$/gm;

/** Returns the source files of all generated parts of a document. */
export const sourcesOf = (document: string): readonly string[] =>
  [...document.matchAll(marked)].map(([, , source = '']) => source);

/** Returns the document with all generated parts updated. */
export const withReferences = (document: string): string =>
  document.replace(marked, (_, begin: string, source: string, end: string) => {
    const make = references.get(source);
    if (make === undefined)
      throw new Error(`can't generate documentation from ${source}: use one of ${[...references.keys()].join(', ')}`);
    return `${begin}\n${make()}\n\n${end}`;
  });

export const allSources: readonly string[] = [...references.keys()];
