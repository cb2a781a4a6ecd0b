/** How a shell reads the text at some position. `unknown`: a variable can't be used there, or this isn't certain. */
export type ShellContext = 'plain' | 'double' | 'single' | 'comment' | 'unknown';

interface HereDocument {
  readonly end: string;
  readonly isQuoted: boolean;
}

const hereDocument = /<<-?[ \t]*((?:'[^'\n]*'|"[^"\n]*"|[^\s;&|<>()])+)/y;

/** Returns the context of each character in a shell script. If its quotes aren't balanced, all are `unknown`. */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
export function shellContexts(script: string): readonly ShellContext[] {
  const contexts = new Array<ShellContext>(script.length).fill('unknown');
  /** The characters that will close the quotes and brackets that are open. */
  const open: string[] = [];
  const waiting: HereDocument[] = [];
  const indexAfter = (text: string, from: number): number => {
    const found = script.indexOf(text, from);
    return found < 0 ? script.length + 1 : found + text.length;
  };
  for (let at = 0; at < script.length; ) {
    const character = script.charAt(at);
    const closing = open.at(-1);
    let next = at + 1;
    contexts[at] = closing === '"' ? 'double' : 'plain';
    if (character === '\\') next = at + 2;
    else if (character === closing) open.pop();
    else if (script.startsWith('$(', at)) {
      open.push(')');
      next = at + 2;
    } else if (character === '`') open.push('`');
    else if (closing === '"') next = at + 1;
    else if (character === '"' || character === '(') open.push(character === '(' ? ')' : '"');
    else if (script.startsWith("$'", at)) next = at + (/^\$'(?:\\.|[^\\'])*'/s.exec(script.slice(at))?.[0].length ?? 1);
    else if (character === "'") {
      next = indexAfter("'", at + 1);
      if (next > script.length) return contexts.fill('unknown');
      contexts.fill('single', at, next);
    } else if (character === '#' && /^[\s;&|(]?$/.test(script.charAt(at - 1))) {
      next = indexAfter('\n', at) - 1;
      contexts.fill('comment', at, next);
    } else if (script.startsWith('<<<', at)) next = at + 3;
    else if (script.startsWith('<<', at)) {
      hereDocument.lastIndex = at;
      const [all = '<<', word] = hereDocument.exec(script) ?? [];
      if (word !== undefined) waiting.push({ end: word.replace(/['"\\]/g, ''), isQuoted: /['"\\]/.test(word) });
      next = at + all.length;
    } else if (character === '\n') {
      for (const { end, isQuoted } of waiting.splice(0)) {
        for (let line = ''; next < script.length && (line.replace(/^\t+/, '') !== end || line === ''); ) {
          const after = indexAfter('\n', next);
          line = script.slice(next, after - 1);
          // A command in a here-document has its own quotes.
          if (!isQuoted && !/\$\(|`/.test(line)) contexts.fill('double', next, after);
          next = after;
        }
      }
    }
    at = next;
  }
  return open.length === 0 ? contexts : contexts.fill('unknown');
}
