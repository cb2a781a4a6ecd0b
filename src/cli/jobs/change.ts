import type { Command } from 'commander';
import { isJsonObject, type JsonObject, numberOf, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { type FieldType, keyOf, namedFields, type Part } from '../../state/jobs/job-fields.ts';
import { localTimeKeysOf, withZonedTimes } from '../../state/jobs/spelling/local-times.ts';
import { shortChange } from '../../state/jobs/spelling/short-change.ts';
import { mainParts, splitAt, withUsualForms } from '../../state/jobs/spelling/usual-forms.ts';
import { nodeTag } from '../../state/nodes/targets.ts';
import { withRecipientKind } from '../../state/notifications/recipients.ts';
import { zoneOfJob } from '../../state/schedules/local-time.ts';
import type { Answer } from '../client/answer-types.ts';
import { listOf, objectIn, objectsOf, withApi } from '../client/api-client.ts';
import {
  type ApiOptions,
  addApiOptions,
  addSelectorOptions,
  answersYes,
  collect,
  type SelectorOptions,
  selectorOf,
} from '../program/shared.ts';
import { CliError, type CliHost, exitCodes } from '../program/types.ts';
import { someNames } from '../show/groups.ts';
import { lineDifferences } from '../show/line-differences.ts';
import { quantity } from '../show/words.ts';
import { changeLine } from './apply/plan.ts';
import { requestBulkChange } from './bulk-changes.ts';
import { readTimeRules } from './cluster-facts.ts';
import {
  configPatchOf,
  findForeignKey,
  isShortSetting,
  readSelectedJobs,
  type ShortSetting,
} from './short-settings.ts';

interface ChangeOptions extends ApiOptions, SelectorOptions {
  readonly set?: readonly string[];
  readonly unset?: readonly string[];
  readonly dryRun?: true;
  readonly yes?: true;
}

export function addChangeSettingsCommand(jobs: Command, host: CliHost): void {
  const change = jobs
    .command('change [names...]')
    .description(
      'Change settings of the named jobs, or of all jobs that match the options. Shows the differences first',
    )
    .summary('Change settings of several jobs')
    .usage('[names...] --set <key=value> [options]')
    .option(
      '--set <key=value>',
      'New value of a setting, such as timeout=5m, node=db2, env.TZ=UTC or notify.on=failure,recovery; can be repeated',
      collect,
    )
    .option('--unset <key>', 'Remove a setting, such as pool or tags.zone; can be repeated', collect)
    .option('--dry-run', 'Only show the differences')
    .option('--yes', 'Change the jobs without asking for confirmation');
  addApiOptions(addSelectorOptions(change)).action((names: readonly string[], options: ChangeOptions) =>
    changeJobs(names, options, host),
  );
}

async function changeJobs(names: readonly string[], options: ChangeOptions, host: CliHost): Promise<void> {
  const { set = [], unset = [], dryRun, yes, json, api } = options;
  const selector = selectorOf(options);
  if (names.length > 0 === Object.keys(selector).length > 0)
    throw new CliError('jobs change: give either names of jobs, or options that select jobs, such as --owner');
  if (set.length + unset.length === 0)
    throw new CliError('jobs change: give at least one setting, such as --set retries=3');
  if (!dryRun && !yes && host.terminal.ask === null)
    throw new CliError(
      "can't ask for confirmation without a terminal: use --yes to change the jobs, or --dry-run to only show the differences",
    );
  const wish = await readWish(names, options, host);
  const preview = await withApi(api, host, (client) =>
    client.ask({ method: 'POST', path: 'v1/bulk-changes/preview', about: 'the jobs', body: JSON.stringify(wish) }),
  );
  const plan = objectIn(preview);
  if (dryRun && json) host.output.out(`${preview.text}\n`);
  else if (!json) host.output.out(planText(plan));
  for (const note of plan.notes ?? []) host.output.error(`Note: ${visible(note)}\n`);
  const [changed, refused] = [numberOf(plan, 'changed'), numberOf(plan, 'refused')];
  if (dryRun) {
    if (refused > 0) throw new CliError(`${quantity(refused, 'job')} can't have these settings`, exitCodes.refused);
    return;
  }
  if (changed === 0) {
    if (refused > 0) throw new CliError('no job was changed', exitCodes.refused);
    if (json) host.output.out(`${JSON.stringify({ changed: 0 })}\n`);
    return;
  }
  if (!yes && !(await answersYes(`Change ${quantity(changed, 'job')}?`, host))) {
    host.output.error('No job was changed\n');
    return;
  }
  await requestBulkChange('v1/bulk-changes', JSON.stringify({ action: 'change', ...wish }), options, host);
}

/** Returns which jobs get which settings, as the API expects it. */
async function readWish(names: readonly string[], options: ChangeOptions, host: CliHost): Promise<JsonObject> {
  const { set = [], unset = [], api } = options;
  const selection = names.length > 0 ? { names } : { selector: selectorOf(options) };
  const isLong = (text: string): boolean => !isShortSetting(text);
  const settings = settingsIn(set.filter(isLong), unset.filter(isLong));
  const short = [
    ...set.filter(isShortSetting).map(pairIn),
    ...unset.filter(isShortSetting).map((path) => [path, null] as const),
  ];
  const localKeys = localTimeKeysOf(Object.fromEntries(set.map(pairIn)));
  if (short.length + localKeys.length === 0) return { ...selection, settings };
  const [stored, rules] = await withApi(api, host, (client) =>
    Promise.all([readSelectedJobs(client, names, options), readTimeRules(client)]),
  );
  const jobs = stored.map((job): JsonObject => ({ ...job, executor: settings.executor ?? job.executor }));
  const fitting = jobsWithKeys(jobs, short, host);
  const given = isJsonObject(settings.executor_config) ? settings.executor_config : {};
  const patches = fitting.map((job) => {
    const changed = { ...job, ...settings };
    const timing = { schedule: textOf(changed, 'schedule'), timezone: textOf(changed, 'timezone') };
    const zoned = withZonedTimes(settings, localKeys, () => zoneOfJob(rules, timing));
    const config = short.length === 0 ? {} : { executor_config: { ...configPatchOf(job, short), ...given } };
    return [job.name, { ...zoned, ...config }] as const;
  });
  // A selector isn't limited to a number of jobs, as names are.
  const isUniform =
    fitting.length === jobs.length && new Set(patches.map(([, patch]) => JSON.stringify(patch))).size === 1;
  return isUniform ? { ...selection, settings: patches[0]?.[1] } : { each: Object.fromEntries(patches) };
}

/** Leaves out the jobs that can't have one of the settings, such as heartbeats, with a warning. */
function jobsWithKeys(
  jobs: readonly JsonObject[],
  short: readonly ShortSetting[],
  host: CliHost,
): readonly JsonObject[] {
  if (jobs.length === 0) throw new CliError('no job matches the options', exitCodes.notFound);
  const others = new Set(jobs.filter((job) => findForeignKey(job, short) !== undefined));
  if (others.size === 0) return jobs;
  const keys = new Set([...others].map((job) => findForeignKey(job, short)));
  const names = visible(someNames([...others].map((job) => textOf(job, 'name'))));
  const problem = `${names} can't be changed, because such jobs have no ${[...keys].join(' or ')}`;
  if (others.size === jobs.length) throw new CliError(problem, exitCodes.refused);
  host.output.error(`Warning: ${problem}\n`);
  return jobs.filter((job) => !others.has(job));
}

function pairIn(text: string): readonly [path: string, value: string] {
  if (text.indexOf('=') < 1) throw new CliError(`--set: "${text}" must have the form key=value, such as retries=3`);
  return splitAt(text, '=');
}

type Preview = Answer<'POST /v1/bulk-changes/preview'>;

/** Lists the differences, with the names of the first jobs for each of them. */
function planText(plan: Preview): string {
  const changes = objectsOf(plan, 'changes');
  const lines = changes.flatMap((group) => [
    namesText(group),
    ...objectsOf(group, 'settings').map((setting) => {
      const { key, before, after } = shortChange(setting);
      return lineDifferences(key, before, after) ?? changeLine({ key, before, after });
    }),
  ]);
  const problems = objectsOf(plan, 'problems').flatMap((group) => [
    `Can't change ${namesText(group)}`,
    `    ${visible(textOf(group, 'problem'))}`,
  ]);
  const [changed, refused] = [numberOf(plan, 'changed'), numberOf(plan, 'refused')];
  const more = changed - changes.reduce((sum, group) => sum + numberOf(group, 'jobs'), 0);
  const unchanged = numberOf(plan, 'jobs') - changed - refused;
  const counts = [`${changed} to change`, `${unchanged} unchanged`, ...(refused === 0 ? [] : [`${refused} invalid`])];
  return `${[...lines, ...(more === 0 ? [] : [`… and ${quantity(more, 'job')} with other differences`]), ...problems, counts.join(', ')].join('\n')}\n`;
}

const maxNames = 5;

function namesText(group: Preview['changes'][number] | Preview['problems'][number]): string {
  const names = listOf(group, 'names').slice(0, maxNames).map(visible);
  const more = numberOf(group, 'jobs') - names.length;
  return `${names.join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

/** Converts the options to the JSON merge patch that the API expects. */
export function settingsIn(set: readonly string[], unset: readonly string[]): JsonObject {
  const settings: Record<string, unknown> = {};
  for (const [key, value] of set.map(pairIn)) {
    const { path, type } = settingAt(key, '--set');
    put(settings, path, valueIn(value, type, path.join('.')));
  }
  for (const key of unset) put(settings, settingAt(key, '--unset').path, null);
  return withUsualForms(settings);
}

function put(settings: Record<string, unknown>, [key = '', ...rest]: readonly string[], value: unknown): void {
  if (rest.length === 0) {
    const before = settings[key];
    const addsUp = ['add', 'remove'].includes(key) && Array.isArray(before) && Array.isArray(value);
    settings[key] = addsUp ? [...before, ...value] : value;
    return;
  }
  const inner = { ...(isJsonObject(settings[key]) ? settings[key] : {}) };
  put(inner, rest, value);
  settings[key] = inner;
}

interface Setting {
  /** The keys that lead to the value. */
  readonly path: readonly string[];
  readonly type: FieldType;
}

const text: FieldType = { kind: 'text' };

/** Finds the setting for a path such as `tags.zone`. Keys of tags can contain dots themselves. */
function settingAt(path: string, option: string): Setting {
  const [key = '', ...rest] = path === 'node' ? ['tags', nodeTag] : path.split('.');
  const field = namedFields.find((one) => one.key === key);
  if (field === undefined) {
    const known = namedFields
      .filter(({ isComputed, key }) => isComputed !== true && key !== 'name')
      .map(({ key }) => key);
    throw new CliError(`${option}: unknown setting "${key}"; expected one of ${known.join(', ')}`);
  }
  const inner = innerSetting(field.type, rest);
  if (inner === null) throw new CliError(`${option}: ${key} has no setting "${rest.join('.')}"`);
  return { path: [key, ...inner.path], type: inner.type };
}

function innerSetting(type: FieldType, rest: readonly string[]): Setting | null {
  const [key = '', ...others] = rest;
  if (rest.length === 0) return { path: [], type };
  switch (type.kind) {
    case 'textMap':
      return { path: [rest.join('.')], type: text };
    case 'textMaps':
      return { path: others.length === 0 ? [key] : [key, others.join('.')], type: others.length === 0 ? type : text };
    case 'parts': {
      const part: Part | undefined = Object.entries(type.parts).find(([name]) => keyOf(name) === key)?.[1];
      const isListEdit = part?.type.kind === 'texts' && ['add', 'remove'].includes(others.join('.'));
      return part === undefined || (others.length > 0 && !isListEdit) ? null : { path: rest, type: part.type };
    }
    default:
      return null;
  }
}

function valueIn(given: string, type: FieldType, key: string): unknown {
  switch (type.kind) {
    case 'integer':
      return /^-?\d{1,15}$/.test(given) ? Number(given) : given;
    case 'flag':
      return given === 'true' || given === 'false' ? given === 'true' : given;
    case 'texts':
      return given.split(',').map((one) => withRecipientKind(one.trim()));
    case 'textMap':
    case 'textMaps':
    case 'parts':
    case 'partsList':
      try {
        return JSON.parse(given);
      } catch {
        if (Object.hasOwn(mainParts, key) && !given.startsWith('{')) return given;
        throw new CliError(`--set: the value of ${key} must be JSON. To set only one of its keys: tags.zone=eu`);
      }
    default:
      return given;
  }
}
