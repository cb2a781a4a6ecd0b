import { defaultShell } from '../../../common/shells.ts';
import { goDurationMs } from '../../../encoding/go-text.ts';
import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { readShellTokens } from '../../../encoding/shell-tokens.ts';
import { partDefaultsOf } from '../definition/defined-part.ts';
import { type Remark, remarks } from '../definition/remarks.ts';
import { interpreterFor, withUnixLines } from '../definition/script-config.ts';
import { hasShellSyntax, isForWindows, needsShell } from '../definition/shell-config.ts';
import { executorKeys } from '../executor-keys.ts';
import { usualDuration, usualSeconds } from './usual-forms.ts';

interface Completed {
  readonly job: JsonObject;
  readonly remarks: readonly Remark[];
}

/** The settings that `withImpliedSettings` may add. Those of a group are added together. */
export const impliedSettings = [['shell', 'interpreter'], ['method']] as const;

/** Whether the text begins with a line that names its interpreter. */
export const hasInterpreterLine = (script: string): boolean => /^\uFEFF?#![ \t]*\S/.test(script);

/**
 * Settings that stand next to the name of a job, such as `command` or `url`, aren't Dkron's, so they don't have Dkron's
 * defaults. This adds the settings that give them their expected meaning. `isShort`: whether a setting was written in
 * this way. `isInferred`: whether the job doesn't name its executor.
 */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
export function withImpliedSettings(
  job: JsonObject,
  isShort: (setting: string) => boolean,
  isInferred: boolean,
): Completed {
  const { executor_config: given } = job;
  if (!isJsonObject(given)) return { job, remarks: [] };
  const executor = textOf(job, 'executor');
  const has = (setting: string): boolean => setting in given && isShort(setting);
  const settings: Record<string, unknown> = { ...given };
  const found: Remark[] = [];
  if (executor === 'http' && (has('url') || isInferred) && (given.method ?? null) === null) {
    settings.method = textOf(given, 'sign') === '' ? 'GET' : 'POST';
    if (settings.method === 'GET' && textOf(given, 'body') !== '')
      found.push(
        ...remarks(
          'bodyWithGet',
          'executor_config.body',
          'the body is sent with GET, so most servers ignore it. To send it with POST, set "method": "POST"; if this is intended, set "method": "GET"',
        ),
      );
  }
  // Tools for YAML 1.1 convert an unquoted `off` to false.
  if (executor === 'http' && has('redirects') && given.redirects === 'false') settings.redirects = 'off';
  for (const [key, { type }] of executorKeys.get(executor) ?? []) {
    const value = has(key) ? given[key] : null;
    if (typeof value === 'string' && type === 'seconds') settings[key] = usualSeconds(value);
    if (typeof value === 'string' && type === 'duration' && value.includes(' ')) settings[key] = usualDuration(value);
  }
  const isProgram = executor === 'shell' || (executor === 'container' && !('entrypoint' in given));
  const command = textOf(given, 'command');
  const isWindows = isForWindows({
    tags: { os: isJsonObject(job.tags) ? textOf(job.tags, 'os') : '' },
    executorConfig: { shell: textOf(given, 'shell') },
  });
  if (isProgram && has('command') && textOf(given, 'shell') === '') {
    if (hasInterpreterLine(command)) {
      settings.shell = 'true';
      const interpreter = interpreterFor(command);
      if (interpreter !== null) settings.interpreter ??= interpreter;
    } else if (!hasShellSyntax(command)) {
      if (needsShell(command, executor)) settings.shell = isWindows ? 'true' : defaultShell;
      else found.push(...remarks('literalWord', 'executor_config.command', literalWarnings(command)));
    }
  }
  const isInPod = executor === 'kubernetes' && has('command');
  if (isInPod && hasInterpreterLine(command)) settings.interpreter ??= interpreterFor(command);
  // The node only does this for a script with an interpreter.
  if (
    (isProgram || isInPod) &&
    has('command') &&
    command.includes('\r\n') &&
    !('interpreter' in settings) &&
    !isWindows
  )
    settings.command = withUnixLines(command);
  return { job: { ...job, executor_config: settings }, remarks: found };
}

/** Returns the parts of a key such as `catchup` whose default in files differs from that of the API. */
export function impliedPartsOf(key: string, parts: JsonObject): JsonObject {
  if (key === 'retry' && isLongFixedDelay(parts)) return { max_interval: parts.interval };
  return {};
}

/** With a backoff, users have to choose the longest delay. If it were the first one, the backoff would have no effect. */
const isLongFixedDelay = ({ interval, backoff }: JsonObject): boolean =>
  (backoff ?? 1) === 1 &&
  typeof interval === 'string' &&
  (goDurationMs(interval) ?? 0) > (goDurationMs(String(partDefaultsOf('retry').max_interval)) ?? 0);

/** A job that names one part of a setting keeps what it would have in the other parts without this setting. */
export function withImpliedParts(job: JsonObject): JsonObject {
  const entries = Object.entries(job).map(([key, parts]) => {
    if (!isJsonObject(parts)) return [key, parts];
    const named = Object.keys(parts).map((part) => part.toLowerCase());
    const missing = Object.entries(impliedPartsOf(key, parts)).filter(([part]) => !named.includes(part));
    return [key, { ...parts, ...Object.fromEntries(missing) }];
  });
  return Object.fromEntries(entries);
}

/** Warns about words that may be meant for a shell or for the program, such as `a?.tmp`, `[ab].tmp` or `#`. */
function literalWarnings(command: string): readonly string[] {
  const word = readShellTokens(command)
    .tokens.flatMap(({ kind, text }) => (kind === 'plain' || kind === 'comment' ? text.split(' ', 1) : []))
    .find((one) => one.startsWith('#') || (/\?|\[.*\]/.test(one.slice(0, 1_000)) && !/:\/\/|=/.test(one)));
  return word === undefined
    ? []
    : [
        `${JSON.stringify(word.slice(0, 60))} is passed to the program as it is. To let a shell interpret it, set "shell": "true"; if this is intended, set "shell": "false"`,
      ];
}
