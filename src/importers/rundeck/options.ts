import type { JsonObject } from '../../encoding/json-object.ts';
import { getParamVariableName } from '../../state/jobs/params.ts';
import { legal } from '../crontab/cron-job-names.ts';
import { withoutEmpty } from '../foreign-jobs.ts';
import { readableName } from '../readable-names.ts';
import { manually, Refusal, type TrackedValue } from '../tracked-value.ts';

/** An option of a Rundeck job. */
export interface JobOption {
  /** The name in Rundeck. */
  readonly name: string;
  /** The name of the parameter in Carillon. */
  readonly param: string;
  /** The default, and the values that users can choose. */
  readonly knownValues: readonly string[];
  readonly isRequired: boolean;
  /** The declaration for `params`. Null for a secure option. */
  readonly declaration: JsonObject | null;
  /** The name of the secret that replaces a secure option. Null for other options, and if steps don't get the value. */
  readonly secret: string | null;
}

/** Carillon computes dates in the time zone of the job, and Rundeck in that of its server. */
type Zones = Readonly<Record<'job' | 'server', string>>;

export function readOptions(job: TrackedValue, zones: Zones): readonly JobOption[] {
  const inXml = job.at('context', 'options');
  inXml.at('preserveOrder').harmless('it only affects the form in Rundeck');
  const written = job.at('options');
  const options = written.isMap
    ? written.keys.map((name) => readOption(name, written.at(name), zones))
    : [...written.items(), ...inXml.at('option').items()].map((one) => readOption(one.at('name').text(), one, zones));
  const twice = options.find((one) => options.some((other) => other !== one && other.param === one.param));
  if (twice !== undefined) job.reject(`several options would be called ${twice.param}: rename one of them`);
  return options;
}

function readOption(name: string, option: TrackedValue, zones: Zones): JobOption {
  const param = legal(name)
    .replaceAll('-', '_')
    .replace(/^(?![a-z])/, 'option_');
  // In a map of options, the key is the name, and Rundeck ignores this one.
  option.at('name').whole();
  if (option.at('type').text() === 'file')
    option.reject(`the option ${name} is an uploaded file, but parameters are texts: ${manually}`);
  option.harmlessKeys({
    'it only affects the form in Rundeck': ['hidden', 'isDate', 'dateFormat', 'sortValues', 'sortIndex'],
  });
  const [label, description] = [option.at('label').text(), option.at('description').text()];
  const isRequired = option.at('required').flag();
  const isExposed = option.at('valueExposed').flag();
  if (option.at('secure').flag()) {
    defaultOf(option).report('the defaults of secure options are not imported');
    const path = option.at('storagePath').text();
    // Options of different jobs often have the same name, but different values in the key storage.
    const key = path.replace(/^\/?keys\//, '');
    const secret = key === '' ? param : readableName(key);
    option.note(
      isExposed
        ? `create the secret ${secret}, which replaces ${path === '' ? `the secure option ${name}` : path}`
        : `the option ${name} is not imported, because Rundeck only uses it to log in to nodes`,
    );
    return { name, param, knownValues: [], isRequired, declaration: null, secret: isExposed ? secret : null };
  }
  const values = valuesOf(option);
  const isMultiple = option.at('multivalued').flag();
  const delimiter = option.at('delimiter').text();
  const hasAll = option.either('multivalueAllSelected', 'multivaluedAllSelected').flag() && isMultiple;
  const usual = defaultOf(option).text() || (hasAll ? values.join(delimiter) : '');
  const isEnforced = option.either('enforced', 'enforcedvalues').flag();
  const hasChoices = isEnforced && !isMultiple && values.length > 0;
  refuseChecks(name, option, isEnforced, isMultiple);
  const suggestions = hasChoices || values.length === 0 ? '' : `For example: ${values.join(', ')}`;
  const declaration = withoutEmpty({
    name: param,
    default: defaultOf(option).attempt(() => withDates(usual, name, zones), usual),
    choices: hasChoices ? values : null,
    help: [description || label, suggestions].filter((text) => text !== '').join('\n'),
    required: isRequired || null,
  });
  return { name, param, knownValues: [usual, ...values], isRequired, declaration, secret: null };
}

/** A parameter can only be limited to a fixed list, so a job would accept values for which Rundeck starts no run. */
function refuseChecks(name: string, option: TrackedValue, isEnforced: boolean, isMultiple: boolean): void {
  const sources = ['valuesUrl', 'configRemoteUrl', 'optionValuesPluginType'];
  if (isEnforced && (isMultiple || sources.some((key) => option.at(key).isSet)))
    option.reject(
      `the option ${name} is limited to several values of a list, or to values from a URL or plugin, but Carillon would accept any text: remove the restriction, and check the value in the step`,
    );
  option.harmlessKeys({ 'it only affects the form in Rundeck': sources });
  if (isEnforced) option.at('regex').harmless('Rundeck ignores it if the values are enforced');
  else
    option
      .at('regex')
      .refuse(
        `the option ${name} must match a regex, but Carillon would accept any text: remove the regex, and check the value in the step`,
      );
}

/** Rundeck exports the default as `value`, but also accepts its internal name. */
const defaultOf = (option: TrackedValue): TrackedValue => option.either('value', 'defaultValue');

/** In XML, the values are a single text. */
function valuesOf(option: TrackedValue): readonly string[] {
  const written = option.at('values');
  const delimiter = option.at('valuesListDelimiter').text() || ',';
  return written.items().flatMap((item) => (item === written ? item.text().split(delimiter) : [item.text()]));
}

/** The patterns of Java's `SimpleDateFormat` that have a counterpart in `strftime`. */
const datePatterns: ReadonlyMap<string, string> = new Map([
  ['yyyy', '%Y'],
  ['yy', '%y'],
  ['MM', '%m'],
  ['dd', '%d'],
  ['DDD', '%j'],
  ['HH', '%H'],
  ['mm', '%M'],
  ['ss', '%S'],
  ['u', '%u'],
  ['%', '%%'],
]);

/** Converts dates such as `${DATE-1:yyyyMMdd}`. The format may be followed by a time zone. */
function withDates(value: string, name: string, zones: Zones): string {
  const refusal = (what: string): Refusal =>
    new Refusal(
      `the default of the option ${name} contains ${what}, which only Rundeck replaces: remove the default, and compute it in the step if the option is empty`,
    );
  const [variable] = /\$\{\w+\.[^}]*\}/.exec(value) ?? [];
  if (variable !== undefined) throw refusal(variable);
  return value.replace(/\$\{DATE([-+]\d+)?:(.*?)\}/g, (all, days: string | undefined, written: string) => {
    const pattern = written.endsWith(`:${zones.job}`) ? written.slice(0, -zones.job.length - 1) : written;
    if (pattern === written && zones.server !== zones.job)
      throw new Refusal(
        `Rundeck computes ${all} in ${zones.server}, but Carillon would use ${zones.job}: remove the default, and compute it in the step with TZ=${zones.server} if the option is empty`,
      );
    if (/:[-+]\d/.test(pattern)) throw refusal(all);
    const format = pattern.replace(/'([^']*)'|([a-zA-Z])\2*|%/g, (part, quoted: string | undefined) => {
      const converted = quoted === undefined ? datePatterns.get(part) : quoted.replaceAll('%', '%%') || "'";
      if (converted === undefined) throw refusal(all);
      return converted;
    });
    return `\${run.date${days === undefined ? '' : `${days}d`}:${format}}`;
  });
}

/** Returns the job's key `env_secrets`. Null if it has no secure options. */
export function secretsOf(options: readonly JobOption[]): JsonObject | null {
  const entries = options.flatMap(({ param, secret }) =>
    secret === null ? [] : [[getParamVariableName(param), secret]],
  );
  return entries.length === 0 ? null : Object.fromEntries(entries);
}
