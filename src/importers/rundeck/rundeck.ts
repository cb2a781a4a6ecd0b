import { parseXml, XmlElement } from '@rgrove/parse-xml';
import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { YamlFault, YamlText } from '../../encoding/yaml.ts';
import { convertField, type FieldName } from '../../schedule/foreign-fields.ts';
import { recipientsIn } from '../cronicle/cronicle.ts';
import { legal } from '../crontab/cron-job-names.ts';
import { type Difference, type ForeignJob, type ForeignJobs, ImportError } from '../foreign-jobs.ts';
import { scriptConfig } from '../script-config.ts';

/** Returns the definitions. Those in XML are converted to the structure that Rundeck uses in YAML. */
function readDefinitions(text: string): readonly JsonObject[] {
  if (/^\s*</.test(text)) return readXml(text);
  try {
    const yaml = new YamlText(text);
    // Numbers such as `05` are texts here, because they are parts of schedules.
    return yaml.documents
      .flatMap(({ contents }) => yaml.read(contents, 'text'))
      .flat()
      .filter(isJsonObject);
  } catch (error) {
    if (error instanceof YamlFault) throw new ImportError(`line ${error.line}: ${error.message}`);
    throw error;
  }
}

function readXml(text: string): readonly JsonObject[] {
  let root: XmlElement | null;
  try {
    ({ root } = parseXml(text));
  } catch (error) {
    throw new ImportError(error instanceof Error ? (error.message.split('\n')[0] ?? '') : String(error));
  }
  return childrenOf(root, 'job').map(definitionOf);
}

const childrenOf = (element: XmlElement | null, name: string): readonly XmlElement[] =>
  (element?.children ?? []).filter((child): child is XmlElement => child instanceof XmlElement && child.name === name);

/** Returns an element as an object: its attributes, and its child elements by name. */
function objectOf(element: XmlElement): JsonObject | string {
  const children = element.children.filter((child) => child instanceof XmlElement);
  if (children.length === 0 && Object.keys(element.attributes).length === 0) return element.text;
  const names = new Set(children.map(({ name }) => name));
  const entries = [...names].map((name): [string, unknown] => {
    const [first, ...others] = childrenOf(element, name).map(objectOf);
    return [name, others.length === 0 ? first : [first, ...others]];
  });
  return { ...element.attributes, ...Object.fromEntries(entries) };
}

function definitionOf(element: XmlElement): JsonObject {
  const value = objectOf(element);
  const job = typeof value === 'string' ? {} : value;
  const [sequence = null] = childrenOf(element, 'sequence');
  const commands = childrenOf(sequence, 'command').map((command) => {
    const { scriptargs: args, scriptinterpreter: interpreter, ...others } = asObject(objectOf(command));
    return { ...others, args, scriptInterpreter: isJsonObject(interpreter) ? null : interpreter };
  });
  const [context = null] = childrenOf(element, 'context');
  const [options = null] = childrenOf(context, 'options');
  const schedule = asObject(job.schedule);
  const [retry = null] = childrenOf(element, 'retry');
  return {
    ...job,
    sequence: { ...asObject(job.sequence), commands },
    options: childrenOf(options, 'option').map((option) => {
      const { values, enforcedvalues: enforced, ...others } = asObject(objectOf(option));
      return { ...others, enforced, values: typeof values === 'string' ? values.split(',') : values };
    }),
    ...(job.schedule === undefined
      ? {}
      : { schedule: { ...schedule, month: asObject(schedule.month).month, year: asObject(schedule.year).year } }),
    ...(retry === null ? {} : { retry: { retry: retry.text, delay: retry.attributes.delay } }),
  };
}

const asObject = (value: unknown): JsonObject => (isJsonObject(value) ? value : {});
/** Converts a single object, or several ones in a list or a map, to a list. */
const asList = (value: unknown): readonly JsonObject[] => [value].flat().filter(isJsonObject);

export interface RundeckDefaults {
  /** For jobs that specify none. */
  readonly timezone: string | undefined;
  /** Name of the node that runs the jobs of the Rundeck server itself. Undefined if any node may run them. */
  readonly host: string | undefined;
}

/** Converts job definitions of Rundeck that have a single step. */
export function convertRundeckJobs(text: string, defaults: RundeckDefaults): ForeignJobs {
  const jobs: ForeignJob[] = [];
  const refused: ForeignJobs['refused'][number][] = [];
  const differences: Difference[] = [];
  const definitions = readDefinitions(text);
  for (const definition of definitions) {
    const group = textOf(definition, 'group').replace(/^\/+|\/+$/g, '');
    const title = [group, textOf(definition, 'name')].filter((part) => part !== '').join('/');
    const schedule = scheduleOf(definition.schedule);
    const work = workOf(definition);
    if (typeof schedule !== 'string' || typeof work === 'string') {
      refused.push({ title, reason: typeof schedule === 'string' ? String(work) : schedule.reason });
      continue;
    }
    const place = placeOf(definition, defaults);
    jobs.push({
      id: textOf(definition, 'uuid') || textOf(definition, 'id') || title,
      title,
      name: title,
      isStopped: [definition.scheduleEnabled, definition.executionEnabled].some((value) => String(value) === 'false'),
      settings: {
        displayname: textOf(definition, 'name'),
        schedule,
        timezone: textOf(definition, 'timeZone') || (defaults.timezone ?? 'UTC'),
        ...place.settings,
        ...overlapOf(definition),
        ...retriesOf(definition.retry),
        ...notifyOf(definition.notification),
        ...optionsOf(definition),
        metadata: {
          ...(group === '' ? {} : { group }),
          ...(textOf(definition, 'description') === '' ? {} : { description: textOf(definition, 'description') }),
        },
        executor: 'shell',
        executor_config: { ...work, ...timeoutOf(definition.timeout) },
      },
    });
    for (const difference of [...place.differences, ...differencesOf(definition)])
      differences.push({ title, text: difference });
  }
  return { source: 'rundeck', jobs, refused, differences, notes: notesOf(definitions, defaults) };
}

function notesOf(definitions: readonly JsonObject[], { timezone = 'UTC' }: RundeckDefaults): readonly string[] {
  return [
    'The jobs run as the user of the Carillon agent. For another user, set "su" in executor_config',
    ...(definitions.some((one) => one.schedule !== undefined && textOf(one, 'timeZone') === '')
      ? [`Some jobs have no time zone, so they are imported in ${timezone}. For another one, use --timezone`]
      : []),
  ];
}

const fieldNames: readonly FieldName[] = ['second', 'minute', 'hour', 'dayOfMonth', 'month', 'dayOfWeek'];

/** Converts a schedule. Rundeck uses the format of Quartz, where 1 is Sunday. */
function scheduleOf(written: unknown): string | { readonly reason: string } {
  if (written === undefined || written === null) return '@manually';
  const schedule = asObject(written);
  const time = asObject(schedule.time);
  const crontab = textOf(schedule, 'crontab').trim();
  const fields =
    crontab !== ''
      ? crontab.split(/\s+/)
      : [
          textOf(time, 'seconds') || '0',
          textOf(time, 'minute') || '0',
          textOf(time, 'hour') || '0',
          textOf(asObject(schedule.dayofmonth), 'day') || '*',
          textOf(schedule, 'month') || '*',
          textOf(asObject(schedule.weekday), 'day') || '*',
          textOf(schedule, 'year') || '*',
        ];
  const [year = '*'] = fields.slice(6);
  if (!/^[*?]$/.test(year))
    return { reason: 'it only runs in certain years: create a job, and set its starts_at and expires_at' };
  const converted = fields.slice(0, 6).map((field, at) => convertField(field, fieldNames[at] ?? 'second', 1));
  if (fields.length < 6 || converted.includes(null))
    return { reason: `the schedule ${JSON.stringify(fields.join(' '))} is not valid in Quartz` };
  return converted.join(' ');
}

/** Variables that only Rundeck replaces. */
const rundeckVariables =
  /(?:\$\{|@)(?:node|job|execution|globals|data|export|unquotedoption)\.[\w.-]+[}@]|\$\{?RD_(?!OPTION_)\w+/;
const optionReference = /\$\{option\.([\w.-]+)\}|@option\.([\w.-]+)@|\$\{?RD_OPTION_(\w+)\}?/g;

/** Returns the settings of the executor `shell`, or a string with the reason if the job can't be converted. */
function workOf(definition: JsonObject): JsonObject | string {
  const commands = asList(asObject(definition.sequence).commands);
  const [command = {}] = commands;
  if (commands.length !== 1)
    return `it has ${commands.length} steps, but a job in Carillon has one: create a job for each step, and connect them with "after"`;
  const [exec, script, file] = ['exec', 'script', 'scriptfile'].map((key) => textOf(command, key));
  const written = exec || script || file || '';
  if (written === '') return 'its step is a plugin, a job reference or a script from a URL, which only Rundeck can run';
  const [variable] = rundeckVariables.exec(written) ?? [];
  if (variable !== undefined) return `it uses ${variable}, which only Rundeck replaces`;
  const args = withParameters(textOf(command, 'args'));
  const interpreter = textOf(command, 'scriptInterpreter');
  if (exec) return { command: withParameters(exec), shell: 'true' };
  if (!script) return { command: [interpreter, file, args].filter(Boolean).join(' '), shell: 'true' };
  // An interpreter replaces the first line of the script.
  const whole = interpreter === '' ? script : `#!${interpreter}\n${script.replace(/^#!.*\n/, '')}`;
  return scriptConfig(withParameters(whole), args);
}

/** Replaces references to options with the variables that contain the parameters of a job. */
const withParameters = (text: string): string =>
  text.replace(optionReference, (_, ...names: readonly (string | undefined)[]) => {
    const name = names.slice(0, 3).find((one) => one !== undefined) ?? '';
    return `\${PARAM_${parameterOf(name).toUpperCase()}}`;
  });

const parameterOf = (option: string): string => legal(option).replaceAll('-', '_');

const isTrue = (value: unknown): boolean => String(value) === 'true';

function optionsOf(definition: JsonObject): JsonObject {
  const { options } = definition;
  const list = isJsonObject(options)
    ? Object.entries(options).map(([name, option]) => ({ name, ...asObject(option) }))
    : asList(options);
  const secure = list.filter((option: JsonObject) => isTrue(option.secure));
  const params = list
    .filter((option: JsonObject) => !isTrue(option.secure))
    .map((option: JsonObject) => ({
      name: parameterOf(textOf(option, 'name')),
      ...(textOf(option, 'value') === '' ? {} : { default: textOf(option, 'value') }),
      ...(isTrue(option.enforced) && Array.isArray(option.values) ? { choices: option.values.map(String) } : {}),
      ...(textOf(option, 'description') === '' ? {} : { help: textOf(option, 'description') }),
      ...(isTrue(option.required) ? { required: true } : {}),
    }));
  const secrets = secure.map((option) => parameterOf(textOf(option, 'name')));
  return {
    ...(params.length === 0 ? {} : { params }),
    ...(secrets.length === 0
      ? {}
      : { env_secrets: Object.fromEntries(secrets.map((name) => [`PARAM_${name.toUpperCase()}`, name])) }),
  };
}

interface Place {
  readonly settings: JsonObject;
  readonly differences: readonly string[];
}

function placeOf(definition: JsonObject, { host }: RundeckDefaults): Place {
  const filters = asObject(definition.nodefilters);
  const included = Object.entries(asObject(filters.include)).map(([key, value]) => `${key}: ${value}`);
  const filter = textOf(filters, 'filter') || included.join(' ');
  if (filter === '') {
    return host === undefined
      ? { settings: {}, differences: ['Rundeck runs it on its own server. To run it on a certain node, use --host'] }
      : { settings: { tags: { node: host } }, differences: [] };
  }
  const [, node] = /^(?:(?:name|hostname):\s*)?([\w.-]+)$/.exec(filter) ?? [];
  if (node !== undefined && !/\.\*/.test(node)) return { settings: { tags: { node } }, differences: [] };
  const group = legal(filter.replace(/^tags:\s*/, '')) || 'all';
  return {
    settings: { tags: { group } },
    differences: [
      `it runs on all nodes with the tag group=${group}. Start the nodes that match ${JSON.stringify(filter)} with this tag`,
    ],
  };
}

function overlapOf(definition: JsonObject): JsonObject {
  const most = Number(definition.maxMultipleExecutions ?? 0);
  if (!isTrue(definition.multipleExecutions)) return { concurrency: 'forbid' };
  return most > 0 ? { max_executions: most } : {};
}

/** Converts a duration such as `1d 6h`. A number without a unit means seconds. Null if it is invalid or refers to an option. */
function durationOf(written: unknown): string | null {
  const text = typeof written === 'string' || typeof written === 'number' ? String(written).trim() : '';
  if (/^\d+$/.test(text)) return `${text}s`;
  const units: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3600, d: 86_400, w: 604_800 };
  const parts = text.includes('${') ? [] : [...text.matchAll(/(\d+)\s*([smhdw])/gi)];
  if (parts.length === 0) return null;
  return `${parts.reduce((sum, [, count, unit = 's']) => sum + Number(count) * (units[unit.toLowerCase()] ?? 1), 0)}s`;
}

function timeoutOf(written: unknown): JsonObject {
  const timeout = durationOf(written);
  return timeout === null || timeout === '0s' ? {} : { timeout };
}

function retriesOf(written: unknown): JsonObject {
  const retries = Number(isJsonObject(written) ? written.retry : written) || 0;
  const delay = durationOf(asObject(written).delay);
  return retries === 0 ? {} : { retries, retry: { interval: delay === null || delay === '0s' ? '1s' : delay } };
}

/** Rundeck's names for events, and the corresponding events of `notify`. */
const events = [
  ['onfailure', 'failure'],
  ['onsuccess', 'success'],
  ['onstart', 'start'],
] as const;

function notifyOf(written: unknown): JsonObject {
  const notification = asObject(written);
  const to = events.flatMap(([key, event]) =>
    asList(notification[key])
      .flatMap(({ email, ...others }) => [...asList(email), others])
      .flatMap((one) => recipientsIn(textOf(one, 'recipients')))
      .map((address) => `${event}:mail:${address}`),
  );
  return to.length === 0 ? {} : { notify: { to: [...new Set(to)] } };
}

/** Keys that are converted, or that have no effect on the runs of a job. */
const knownKeys: ReadonlySet<string> = new Set([
  'name',
  'group',
  'description',
  'id',
  'uuid',
  'project',
  'context',
  'loglevel',
  'sequence',
  'schedule',
  'timeZone',
  'scheduleEnabled',
  'executionEnabled',
  'timeout',
  'retry',
  'options',
  'nodefilters',
  'dispatch',
  'notification',
  'multipleExecutions',
  'maxMultipleExecutions',
  'nodeFilterEditable',
  'nodesSelectedByDefault',
  'defaultTab',
]);

function* differencesOf(definition: JsonObject): Generator<string> {
  const [command = {}] = asList(asObject(definition.sequence).commands);
  const isSet = (value: unknown): boolean => JSON.stringify(value ?? '').replace(/[[\]{}"]/g, '') !== '';
  for (const [key, value] of Object.entries(definition))
    if (!knownKeys.has(key) && isSet(value)) yield `${key} is not imported, because Carillon has no counterpart`;
  if (command.errorhandler !== undefined)
    yield 'the error handler is not imported. To run something after a failure, create a job with "after" and "on: failure"';
  const notification = asObject(definition.notification);
  if (/"(?:urls|webhook|plugin)"|onavgduration|onretryablefailure/.test(JSON.stringify(notification)))
    yield 'only notifications by email after a start, success or failure are imported. See "notify" for others';
  if (JSON.stringify([definition.timeout, definition.retry]).includes('${'))
    yield 'a timeout or number of retries that depends on an option is not imported';
  const { env_secrets: secrets } = optionsOf(definition);
  if (isJsonObject(secrets))
    yield `create these secrets, which replace its secure options: ${Object.values(secrets).join(', ')}`;
}
