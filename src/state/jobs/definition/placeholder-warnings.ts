import { dateFormatError, findDateMacro } from '../../runs/placeholders/run-dates.ts';
import { runPlaceholderError } from '../../runs/placeholders/run-placeholders.ts';
import { findUsedVariables, missingVariableReason } from '../../variables/variables.ts';
import { hasPlaceholdersOff, placeholderModeKey } from '../executor-keys.ts';
import { executorsWithEnvironment } from '../executors.ts';
import { findPlaceholders, getParamVariableName, hasPlaceholders, type Placeholder, paramsOf } from '../params.ts';
import type { SubmittedJob } from '../records.ts';
import { isEnvironmentKey } from './environment-config.ts';
import { findStrictPlaceholder, hasStrictPlaceholders } from './placeholder-modes.ts';
import { unknownPlaceholderNotes } from './placeholder-notes.ts';
import type { Refusal } from './refusal.ts';
import { type Remark, remarks } from './remarks.ts';

type CheckedJob = Pick<
  SubmittedJob,
  'schedule' | 'timezone' | 'executor' | 'executorConfig' | 'params' | 'processors' | 'notify' | 'parentJob' | 'trigger'
>;

const hasBraces = (value: unknown): boolean =>
  typeof value === 'string'
    ? /[${]\{/.test(value)
    : typeof value === 'object' && Object.values(value ?? {}).some(hasBraces);

const mayHavePlaceholders = (job: CheckedJob): boolean =>
  [job.executorConfig, job.params, job.processors, job.notify?.to].some(hasBraces);

/** Returns a placeholder that the job's own mode doesn't replace. All other checks describe the strict mode. */
function findBasicPlaceholder(job: CheckedJob): string | null {
  const isBasic = job.executorConfig?.[placeholderModeKey] !== undefined && !hasStrictPlaceholders(job.executorConfig);
  return isBasic ? findStrictPlaceholder(job) : null;
}

/** Finds placeholders that are never replaced, or that have no value. */
export function* placeholderRefusals(job: CheckedJob): Generator<Refusal> {
  if (!mayHavePlaceholders(job) || findBasicPlaceholder(job) !== null) return;
  const seen = new Set<string>();
  for (const placeholder of findPlaceholders(job.executorConfig ?? {})) {
    const text = settingMistake(placeholder, job);
    if (text !== null && !seen.has(text)) yield { field: `executor_config.${placeholder.key}`, text };
    seen.add(text ?? '');
  }
  for (const text of new Set(defaultMistakes(job))) yield { field: 'params', text };
  yield* otherPlaceRefusals(job);
}

/** `hasVariable`: undefined if the variables aren't known. */
export function placeholderRemarks(job: CheckedJob, hasVariable?: (name: string) => boolean): readonly Remark[] {
  if (!mayHavePlaceholders(job)) return [];
  const field = 'executor_config';
  const affected = findBasicPlaceholder(job);
  if (affected !== null) {
    const mode = JSON.stringify(job.executorConfig?.[placeholderModeKey]);
    const text = `${affected} may stay as it is or get a wrong value, because executor_config.${placeholderModeKey} is ${mode}: set "${placeholderModeKey}": "strict"`;
    return remarks('basicPlaceholders', field, text);
  }
  const missing = hasVariable === undefined ? [] : findUsedVariables(job).filter((name) => !hasVariable(name));
  const describeMissing = (name: string): string =>
    `${missingVariableReason(name)}, so the job can't run. To create it: carillon vars set ${name} VALUE`;
  return [
    ...remarks('foreignPlaceholder', field, new Set(foreignFormWarnings(job))),
    ...remarks('missingInCluster', field, missing.map(describeMissing)),
    ...remarks('unknownPlaceholder', field, unknownPlaceholderNotes(job)),
  ];
}

function settingMistake(placeholder: Placeholder, job: CheckedJob): string | null {
  const { executor, parentJob } = job;
  const { key, text, kind, name } = placeholder;
  if (!hasPlaceholders(executor, key) || (isEnvironmentKey(key) && kind === 'secret'))
    return `${text} is not replaced in executor_config.${key}: ${adviceFor(placeholder, executor)}`;
  if (kind === 'run') return runPlaceholderError(placeholder);
  if (kind === 'value' && parentJob === '')
    return `${text} has no value, so every run will fail: values come from the jobs in "after", and this job has none`;
  const isUndeclared = kind === 'param' && !paramsOf(job).some((param) => param.name === name);
  return isUndeclared
    ? `${text} is not declared, so every run will fail: add ${paramEntry(name, 'VALUE')} to params`
    : null;
}

const paramName = (name: string): string =>
  name
    .toLowerCase()
    .replaceAll('-', '_')
    .replace(/^(?![a-z])/, 'p');
const paramEntry = (name: string, value: string): string =>
  `{"name": "${paramName(name)}", "default": ${JSON.stringify(value)}}`;

/** Says how a program gets a value whose placeholder isn't replaced. */
function adviceFor(placeholder: Placeholder, executor: string): string {
  const { key, text, kind, name } = placeholder;
  if (
    !executorsWithEnvironment.includes(executor) ||
    !['command', 'entrypoint', 'env', 'env_json', 'template'].includes(key)
  )
    return 'write the value itself';
  if (kind === 'secret') return 'add the secret to env_secrets, and use its environment variable instead';
  if (kind === 'param') return `use the environment variable $${getParamVariableName(name)} instead`;
  if (kind === 'value') return `use the environment variable $VALUE_${name.toUpperCase()} instead`;
  if (kind === 'run' && name === 'scheduled_at') return 'use the environment variable $CARILLON_SCHEDULED_AT instead';
  if (kind === 'job') return 'use the environment variable $CARILLON_JOB_NAME instead';
  if (kind === 'run' && name === 'attempt') return 'use the environment variable $CARILLON_ATTEMPT instead';
  if (kind === 'run' && name === 'key') return 'use the environment variable $CARILLON_RUN_KEY instead';
  if (kind === 'run' && name === 'id') return `add RUN_ID=${text} to env, and use $RUN_ID instead`;
  const error = kind === 'run' ? runPlaceholderError(placeholder) : null;
  const param = kind === 'run' ? 'day' : paramName(name);
  return error ?? `add ${paramEntry(param, text)} to params, and use $${getParamVariableName(param)} instead`;
}

function* defaultMistakes({ params }: CheckedJob): Generator<string> {
  for (const { name, default: value } of params ?? []) {
    const error = dateFormatError(value ?? '');
    if (error !== null) yield error;
    for (const { kind, text } of findPlaceholders({ [name]: value ?? '' })) {
      if (kind !== 'var' && kind !== 'run' && kind !== 'job')
        yield `${text} is not replaced in the default of the parameter ${name}: only variables and dates can be used there`;
    }
  }
}

function* otherPlaceRefusals({ processors, notify }: CheckedJob): Generator<Refusal> {
  const to = (notify?.to ?? []).map((one) =>
    /^(?:[a-z_]+:)?ping:/.test(one) ? one.replaceAll(/\$\{run\.id\}/g, '') : one,
  );
  const places = { ...processors, notify: { to: to.join(' ') } };
  for (const [place, settings] of Object.entries(places)) {
    const foreign = Object.entries(settings)
      .flatMap(([key, value]) => findForeignForms(key, value))
      .map(({ meant, text }) => ({ ...meant, text }));
    for (const { kind, text } of [...findPlaceholders(settings), ...foreign]) {
      const where =
        kind === 'secret'
          ? 'secrets can only be used in executor_config and env_secrets'
          : 'placeholders can only be used in executor_config';
      const field = place === 'notify' ? 'notify.to' : `processors.${place}`;
      yield { field, text: `${text} is not replaced in the settings of ${place}: ${where}` };
    }
  }
}

/** Placeholders as in GitHub Actions or Jinja, or with a plural: `${{ secrets.token }}`, `{{ var.x }}` and `${vars.x}`. */
const foreignForm =
  /\$?\{\{ *(param|run|secret|value|var)s?\.(?:(?<=var\.)value\.)?([\w-]+) *\}\}|\$\{ *(param|secret|value|var)s?\.([\w-]+) *\}/g;

/** Returns the placeholders of other tools in a setting, each with the one of Carillon that was probably meant. */
const findForeignForms = (key: string, value: string): readonly { text: string; meant: Placeholder }[] =>
  [...value.matchAll(foreignForm)].flatMap(([text, ...groups]) => {
    const [kind, name] = groups.filter((group) => group !== undefined);
    const [meant] = findPlaceholders({ [key]: `\${${kind}.${name}}` });
    // Other tools also have values such as `{{ run.number }}`, which have no counterpart.
    const isValid = meant !== undefined && (meant.kind !== 'run' || runPlaceholderError(meant) === null);
    return isValid && meant.text !== text ? [{ text, meant }] : [];
  });

/** Warns about the placeholders of other tools. */
function* foreignFormWarnings({ params, executor, executorConfig }: CheckedJob): Generator<string> {
  const defaults = (params ?? []).map((param) => ['', param.default ?? ''] as const);
  const settings = hasPlaceholdersOff(executorConfig) ? [] : Object.entries(executorConfig ?? {});
  for (const [key, value] of [...settings, ...defaults]) {
    const isRead = key === '' || hasPlaceholders(executor, key);
    const date = findDateMacro(value);
    if (date !== null) {
      yield isRead
        ? `${date.macro} is not replaced: did you mean ${date.meant}?`
        : `${date.macro} is not replaced: add ${paramEntry('day', date.meant)} to params, and use $PARAM_DAY in the command`;
    }
    for (const { text, meant } of findForeignForms(key, value)) {
      const works = isRead && !(isEnvironmentKey(key) && meant.kind === 'secret');
      yield `${text} is not replaced: ${works ? `did you mean ${meant.text}?` : adviceFor(meant, executor)}`;
    }
    // Commands and bodies may contain templates for other programs, but a URL or a header has no use for them.
    const other = key === 'url' || key === 'headers' ? /\$?\{\{[^{}]{1,60}\}\}/.exec(value)?.[0] : undefined;
    if (other !== undefined && date === null && findForeignForms(key, other).length === 0)
      yield `${other} is not replaced: write the value itself, or a placeholder such as \${var.NAME} or \${param.NAME}`;
  }
}
