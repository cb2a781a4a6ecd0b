import { defaultShell } from '../../../common/shells.ts';
import type { StringMap } from '../../../common/string-map.ts';
import { parseGoBool, parseGoInteger } from '../../../encoding/go-text.ts';
import { durationMsOf } from '../../../schedule/spelled-durations.ts';
import { configKeys, executorKeys, neededKeys, placeholderModeKey, type ValueType } from '../executor-keys.ts';
import { resolveConfigKey, runsOutsideNodes } from '../executors.ts';
import type { JobDefinition } from '../records.ts';
import { describePartitioners, isPartitioner } from './broker-config.ts';
import { parseEnvironmentJson } from './environment-config.ts';
import { redirectModeError, redirectModeOf } from './http-config.ts';
import type { Refusal } from './refusal.ts';
import { hasDefaultShell, interpreterOf, shellLineOf, withShellOfPod } from './script-config.ts';
import { findBrokenCondition, hasUrlInBackground } from './script-failures.ts';
import { detectShellOperators, isForWindows, isUnknownShell, shellWordsOf, splitCommand } from './shell-config.ts';
import { findMeantSetting, unknownSettingsOf } from './unknown-keys.ts';

/* The mistakes in `executor_config`. */

const about = (key: string, text: string): Refusal => ({ field: `executor_config.${key}`, text });

const failsEachRun = (field: string, text: string): Refusal => ({ field, text, isAcceptedByDkron: true });

export function* settingRefusals(job: JobDefinition): Generator<Refusal> {
  const { executor } = job;
  const config = job.executorConfig ?? {};
  if (executor === '' && job.heartbeat === null) yield failsEachRun('executor', describeMissingExecutor(config));
  for (const key of unknownSettingsOf(job)) {
    const meant = findMeantSetting(key, executor);
    if (meant !== undefined) yield about(key, `executor_config.${key} is ignored: did you mean ${meant}?`);
  }
  yield* missingSettingRefusals(job);
  if (executor === 'shell' || executor === 'container') yield* commandRefusals(config, isForWindows(job));
  if (runsOutsideNodes(job)) yield* podRefusals(config);
  if (executor === 'http') yield* requestRefusals(config);
  const { partitioner = '' } = executor === 'kafka' ? config : {};
  if (partitioner !== '' && !isPartitioner(partitioner) && !partitioner.includes('${'))
    yield about('partitioner', `executor_config.${describePartitioners(partitioner)}`);
  for (const [name, value] of Object.entries(config)) {
    const type = executorKeys.get(executor)?.get(name)?.type;
    const problem = type === undefined || value === '' ? null : (valueProblems[type]?.(value, name) ?? null);
    if (problem !== null) yield about(name, `executor_config.${name} ${problem}`);
  }
}

/** Suggests the first executor that knows all settings of the job. */
function describeMissingExecutor(config: StringMap): string {
  const keys = Object.keys(config).filter((key) => key !== placeholderModeKey);
  const knowsAll = (executor: string): boolean => keys.every((key) => configKeys.get(executor)?.includes(key));
  const meant = [...configKeys.keys()].find(knowsAll) ?? 'shell';
  const purpose = meant === 'shell' ? 'To run a command' : 'To use its executor_config';
  return `the job has no executor, so every run will fail. ${purpose}, set "executor": "${meant}"`;
}

function* missingSettingRefusals(job: JobDefinition): Generator<Refusal> {
  const { executor } = job;
  const given = Object.entries(job.executorConfig ?? {})
    .filter(([, value]) => value.trim() !== '')
    .map(([key]) => resolveConfigKey(executor, key));
  for (const key of neededKeys.get(executor) ?? []) {
    const hasDefault = key === 'method' && given.includes('sign');
    if (!given.includes(key) && !hasDefault)
      yield failsEachRun(`executor_config.${key}`, `executor_config.${key} is missing, so every run will fail`);
  }
  if (executor === 'kubernetes' && !runsOutsideNodes(job))
    yield failsEachRun(
      'executor_config.image',
      'executor_config has neither image nor template, so every run will fail',
    );
}

function* commandRefusals(config: StringMap, isWindows: boolean): Generator<Refusal> {
  const { command = '', shell = '' } = config;
  if (isUnknownShell(shell))
    yield about(
      'shell',
      `executor_config.shell ${JSON.stringify(shell)} is not a known shell: use "true", the name of a shell such as bash, or a path`,
    );
  const [variable, name] = /%((?:PARAM|VALUE)_\w+)(?::[^%\n]{0,40})?%/i.exec(command) ?? [];
  const mayBeCmd = ['', 'true', defaultShell].includes(shell) || /^"?(?:\S*\\)?cmd\b/i.test(shell);
  if (variable !== undefined && mayBeCmd && interpreterOf(config) === null)
    yield about(
      'command',
      `cmd would run commands in the value of ${variable}: set shell: cmd /v:on, and write !${name}!`,
    );
  if (shell === '' && interpreterOf(config) === null && /^\s+#!/.test(command))
    yield about(
      'command',
      'the #! line is ignored, because the script does not begin with it: remove what precedes it',
    );
  if (isWindows) return;
  if ((interpreterOf(config) ?? shellWordsOf(config)) === null) yield* splitRefusals(command);
  else yield* scriptRefusals(config);
}

function* podRefusals(config: StringMap): Generator<Refusal> {
  const inPod = withShellOfPod(config);
  if ((interpreterOf(inPod) ?? shellWordsOf(inPod)) !== null) yield* scriptRefusals(inPod);
  else
    yield about('shell', 'a shell runs each command in a pod: name one in executor_config.shell, or remove this key');
}

/** Without one of these characters, a command is never cut off at a shell operator, and can always be split into words. */
const signs = /[\\'"`();&|<>]/;

/** For a command that runs without a shell. */
function* splitRefusals(command: string): Generator<Refusal> {
  if (!signs.test(command)) return;
  const split = splitCommand(command);
  if (!split.ok) {
    const text = `the command can't be split into words, so every run will fail. To run it in a shell, set "shell": "true"`;
    yield failsEachRun('executor_config.command', text);
    return;
  }
  const operators = detectShellOperators(command);
  if (operators === 'none') return;
  const useShell = 'set "shell": "bash -eo pipefail"';
  const advice = operators === 'background' ? `put quotes around the argument with the &, or ${useShell}` : useShell;
  yield about(
    'command',
    `without a shell, the command ends before ${JSON.stringify(split.rest.slice(0, 60))}: ${advice}`,
  );
}

function* scriptRefusals(config: StringMap): Generator<Refusal> {
  const { command = '' } = config;
  if (shellLineOf(config) !== null && hasUrlInBackground(command))
    yield about(
      'command',
      'the & in the URL makes the shell run the command in the background, so every run succeeds: put quotes around the URL',
    );
  const broken = hasDefaultShell(config) ? findBrokenCondition(command) : undefined;
  if (broken !== undefined)
    yield about(
      'command',
      `with pipefail, the condition "${broken.written.slice(0, 200)}" is false for a large file, because cat gets SIGPIPE: write ${broken.meant.slice(0, 200)}`,
    );
}

function* requestRefusals(config: StringMap): Generator<Refusal> {
  const { url = '', expectCode = '', tlsCertificateFile = '', tlsCertificateKeyFile = '' } = config;
  if (url !== '' && !url.startsWith('${') && !/^https?:\/\/[^/]/i.test(url)) {
    const text = 'executor_config.url must start with http:// or https:// and a host; otherwise every run will fail';
    yield failsEachRun('executor_config.url', text);
  }
  if (redirectModeOf(config) === null) yield about('redirects', redirectModeError(config));
  const codes = expectCode === '' || expectCode.includes('${') ? [] : expectCode.replace(/,$/, '').split(',');
  if (!codes.every((code) => /^(?:[1-9]\d\d|[1-5]xx)$/i.test(code.trim())))
    yield about(
      'expectCode',
      `executor_config.expectCode must be a list of statuses such as 200,204 or 2xx, but is ${JSON.stringify(expectCode)}`,
    );
  if (tlsCertificateFile === '' && tlsCertificateKeyFile !== '')
    yield about(
      'tlsCertificateKeyFile',
      'executor_config.tlsCertificateKeyFile is ignored without tlsCertificateFile: set both',
    );
}

/** Returns the rest of a sentence that begins with the key. Null if the value is fine. */
type ValueProblem = (value: string, key: string) => string | null;

const valueProblems: Readonly<Partial<Record<ValueType, ValueProblem>>> = {
  headers(value) {
    if (isHeaderList(value)) return null;
    // The value may contain a password.
    return 'must be a JSON array of headers, such as ["Name: value"]';
  },
  jsonMap: (value, key) =>
    key === 'env_json' && parseEnvironmentJson(value) === null
      ? 'must be a JSON object of strings, such as {"NAME": "value"}'
      : null,
  seconds(value) {
    if (value.includes('${') || parseGoInteger(value).ok) return null;
    return `must be a number of seconds, such as ${Math.ceil((durationMsOf(value) ?? 30_000) / 1_000)}`;
  },
  flag: (value) => (value.includes('${') || parseGoBool(value).ok ? null : 'must be true or false'),
  exactFlag: (value, key) =>
    value !== 'true' && /^(?:true|yes|on|1)$/i.test(value)
      ? `is ${JSON.stringify(value)}, which counts as false: set "${key}": "true"`
      : null,
};

function isHeaderList(text: string): boolean {
  try {
    const headers: unknown = JSON.parse(text) ?? [];
    return Array.isArray(headers) && headers.every((header) => typeof header === 'string' && /:|^$/.test(header));
  } catch {
    return false;
  }
}
