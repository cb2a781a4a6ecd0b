import { isMap, isScalar } from 'yaml';

/**
 * Without `|`, YAML joins the lines of a script, so that all of them become arguments of the first command. With `>`,
 * that is intended for a `command`. `text` is the source of the node.
 */
export function foldedScriptNotes(job: unknown, text: string): readonly string[] {
  if (!isMap(job)) return [];
  return ['script', 'run', 'command'].flatMap((key) => {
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
