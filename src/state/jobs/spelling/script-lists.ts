import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { type Remark, remarks } from '../definition/remarks.ts';
import { isForWindows } from '../definition/shell-config.ts';
import { hasInterpreterLine } from './implied-settings.ts';
import { commandOf } from './usual-forms.ts';

interface ScriptList {
  /** The new `executor_config`. */
  readonly settings: JsonObject;
  readonly problems: readonly string[];
  readonly remarks: readonly Remark[];
}

/**
 * In CI pipelines, a list under `script` or `run` contains commands. Under `command`, it contains the words of one
 * command. The first item shows which of the two is meant. Null if the job's command is not a list of texts.
 */
export function readScriptList(key: string, job: JsonObject): ScriptList | null {
  const { executor, executor_config: settings, tags } = job;
  if (!isJsonObject(settings) || !Array.isArray(settings.command)) return null;
  const words = commandOf(settings.command);
  if (words === null) return null;
  const items = settings.command.map(String);
  const [first = ''] = items;
  const unchanged = { settings, problems: [], remarks: [] };
  const canRunLines = executor === 'shell' || (executor === 'container' && !('entrypoint' in settings));
  if (canRunLines && hasInterpreterLine(first))
    return { ...unchanged, settings: { ...settings, command: `${items.join('\n')}\n` } };
  if (canRunLines && hasArguments(first)) {
    const shell = String(settings.shell ?? '');
    const os = isJsonObject(tags) ? textOf(tags, 'os') : '';
    if (hasSetE(shell) && !isForWindows({ tags: { os }, executorConfig: null }))
      return { ...unchanged, settings: { ...settings, command: `set -e\n${items.join('\n')}\n` } };
    const problem = `a list of commands under "${key}" requires a shell such as sh or bash: write the commands as one text`;
    return { ...unchanged, problems: [problem] };
  }
  if (items.length < 2) return unchanged;
  const remark = `the list under "${key}" is one command with its arguments, so this runs: ${shortened(words)}. To run the items one after another, write ${key}: ${shortened(items.join(' && '))}; if this is intended, rename the key to "command"`;
  const name = areFilesOfOneKind(items) ? 'listIsOneCommand' : 'listMayBeOneCommand';
  return { ...unchanged, remarks: remarks(name, 'executor_config.command', remark) };
}

/** An absolute path whose spaces are all in the names of folders, such as `/opt/My App/run`. */
const pathWithSpaces = /^(?:\/|[a-z]:[\\/])\S*(?: [\w(][^\s\\/]*)*(?: [\w(][^\s\\/]*[\\/]\S+)$/i;

const hasArguments = (item: string): boolean => /\S\s+\S/.test(item) && !pathWithSpaces.test(item.slice(0, 1_000));

/** Whether `set -e` makes this value of `shell` stop at the first error. */
export const hasSetE = (shell: string): boolean => /^(?:|true|(?:\S*\/)?(?:a|ba|da|k|mk|z)?sh(?: .*)?)$/i.test(shell);

/** Whether all items name files with the same extension in the same folder, as `./dump.sh` and `./upload.sh` do. */
function areFilesOfOneKind(items: readonly string[]): boolean {
  const kinds = items.map((item) => {
    const folder = item.slice(0, item.lastIndexOf('/') + 1);
    const [extension = ''] = /\.[a-z]\w*$/i.exec(item.slice(folder.length)) ?? [];
    return folder === '' && extension === '' ? null : `${folder}*${extension}`;
  });
  return kinds.every((kind) => kind !== null && kind === kinds[0]);
}

const shortened = (text: string): string => (text.length > 200 ? `${text.slice(0, 200)}…` : text);
