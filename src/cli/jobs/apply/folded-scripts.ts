import { isMap, isScalar } from 'yaml';
import { type Remark, remarks } from '../../../state/jobs/definition/remarks.ts';

const scriptKeys = ['script', 'run', 'command'];

/** Returns the notes about commands that YAML reads differently from how they look. `text` is the source of the node. */
export const changedScriptNotes = (job: unknown, text: string): readonly Remark[] =>
  remarks('yamlChangesScript', 'executor_config.command', [
    ...foldedScriptNotes(job, text),
    ...cutScriptNotes(job, text),
  ]);

/**
 * Without `|`, YAML joins the lines of a script, so that all of them become arguments of the first command. With `>`,
 * that is intended for a `command`.
 */
function foldedScriptNotes(job: unknown, text: string): readonly string[] {
  if (!isMap(job)) return [];
  return scriptKeys.flatMap((key) => {
    const value = job.get(key, true);
    if (!isScalar(value) || value.type === 'BLOCK_LITERAL') return [];
    const [start = 0, end = 0] = value.range ?? [];
    const headerLines = value.type === 'BLOCK_FOLDED' ? 1 : 0;
    const writtenLines = text.slice(start, end).trim().split('\n').length - headerLines;
    const read = String(value.value).trim();
    const isIntended = key === 'command' && value.type !== 'PLAIN' && !read.startsWith('#!');
    const isJoined = writtenLines > read.split('\n').length && !isIntended;
    if (!isJoined && !value.commentBefore?.startsWith('!')) return [];
    const effect = isJoined ? `joins the lines of "${key}" into one` : `treats the #! line of "${key}" as a comment`;
    return `job ${JSON.stringify(job.get('name') ?? '')}: YAML ${effect}. To keep the lines as they are, write "${key}: |"`;
  });
}

/**
 * YAML takes ` #ops` for a comment, and `! grep` for a tag, so the command is cut or inverted. People who mean a comment
 * put a space after the `#`.
 */
function cutScriptNotes(job: unknown, text: string): readonly string[] {
  if (!isMap(job)) return [];
  return scriptKeys.flatMap((key) => {
    const value = job.get(key, true);
    if (!isScalar(value) || value.type !== 'PLAIN') return [];
    const [, end = 0] = value.range ?? [];
    const isCut = /^[ \t]+#[^\s#]/.test(text.slice(end, end + 100));
    if (!isCut && value.tag !== '!') return [];
    const effect = isCut
      ? `treats the end of "${key}" as a comment, from the #`
      : `removes the ! at the start of "${key}"`;
    return `job ${JSON.stringify(job.get('name') ?? '')}: YAML ${effect}. To keep it, write "${key}: |", and the command on the next line`;
  });
}

/** Returns advice for a line that is invalid YAML because it has a command without quotes. Empty for other lines. */
export function adviseScriptLine(line: string): string {
  const [, key = ''] = /^[\s-]*(\w+):[ \t]+[^\s|>]/.exec(line) ?? [];
  return scriptKeys.includes(key) ? `. Write "${key}: |", and the command on the next line, indented` : '';
}
