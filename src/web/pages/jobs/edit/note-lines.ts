import type { Remark } from '../../../../state/jobs/definition/remarks.ts';
import { type Place, scriptNotes } from '../../../../state/jobs/spelling/script-notes.ts';
import { type Draft, textAt, withValue } from './draft.ts';
import { commandField } from './fields.ts';

/** Returns the line of the script that a note is about: the first one after which the script gets this note. */
export function lineOfNote({ text }: Pick<Remark, 'field' | 'text'>, draft: Draft, place: Place): number {
  const lines = textAt(draft, commandField.path).split('\n');
  const hasNote = (count: number): boolean => {
    const beginning = withValue(draft, commandField.path, lines.slice(0, count).join('\n'));
    return scriptNotes(beginning, place).some((note) => note.text === text);
  };
  let first = 1;
  let last = lines.length;
  while (first < last) {
    const middle = Math.floor((first + last) / 2);
    if (hasNote(middle)) last = middle;
    else first = middle + 1;
  }
  return first;
}

/** Returns the line of a job's YAML that a note about its script or its variables belongs to. */
export function yamlLineOfNote(note: Pick<Remark, 'field' | 'text'>, job: Draft, yaml: string): number {
  const isAboutScript = note.field === commandField.path;
  const key = isAboutScript ? /^[\s-]*(?:script|command|run):/ : /^[\s-]*env(?:_json)?:/;
  const lines = yaml.split('\n');
  const at = lines.findIndex((line) => key.test(line));
  if (at === -1) return lines.length;
  const isBlock = isAboutScript && /:\s+\|/.test(lines[at] ?? '');
  return at + 1 + (isBlock ? lineOfNote(note, job, 'file') : 0);
}
