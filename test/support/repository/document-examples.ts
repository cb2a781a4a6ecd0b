/** A code block that can be tested. */
export type Example = CommandsExample | FileExample;

export interface CommandsExample {
  readonly type: 'commands';
  /** The line on which the block begins, for error messages. */
  readonly line: number;
  readonly text: string;
  /** The expected output, from the block below. Null if the document doesn't show it. */
  readonly shown: string | null;
}

export interface FileExample {
  readonly type: 'file';
  readonly line: number;
  readonly name: string;
  readonly text: string;
}

/** Commands that aren't run: the test has already started a node, and it is itself a part of `npm test`. */
const commandsOfTheTest: ReadonlySet<string> = new Set(['npm start', 'npm test']);
const fileMark = /^(?:#|\/\/) ([\w./-]+\.(?:ya?ml|json|sh|py|mjs))$/;
const shownLanguages: ReadonlySet<string> = new Set(['text', 'json', 'yaml']);

/**
 * Returns the code blocks of a document that can be tested. `sh` blocks contain commands. A `text`, `json` or `yaml`
 * block directly after one contains the expected output. A block that begins with `# name.yaml` is a file. Blocks
 * without a language are ignored, because they are diagrams. Throws for any other block, because no test would check
 * it.
 */
export function examplesIn(document: string): readonly Example[] {
  const examples: Example[] = [];
  let above: { readonly language: string; readonly end: number } | null = null;
  for (const block of blocksOf(document)) {
    const previous = examples.at(-1);
    const isShown =
      above?.language === 'sh' && shownLanguages.has(block.language) && isNear(document, above.end, block.line);
    if (isShown && previous?.type === 'commands' && fileNameOf(block.text) === null) {
      examples[examples.length - 1] = { ...previous, shown: block.text };
    } else if (block.language !== '') {
      const example = exampleOf(block);
      if (example !== null) examples.push(example);
    }
    above = { language: block.language, end: block.end };
  }
  return examples;
}

interface Block {
  readonly language: string;
  readonly text: string;
  /** Line numbers of the opening and the closing fence, starting at 1. */
  readonly line: number;
  readonly end: number;
}

export function* blocksOf(document: string): Generator<Block> {
  let open: { readonly language: string; readonly line: number; readonly lines: string[] } | null = null;
  for (const [index, line] of document.split('\n').entries()) {
    const fence = /^```(.*)$/.exec(line);
    if (fence === null) open?.lines.push(line);
    else if (open === null) open = { language: fence[1] ?? '', line: index + 1, lines: [] };
    else {
      yield { language: open.language, text: `${open.lines.join('\n')}\n`, line: open.line, end: index + 1 };
      open = null;
    }
  }
  if (open !== null) throw new Error(`line ${open.line}: the code block is not closed`);
}

/** Whether there are at most two lines of text between two blocks. */
function isNear(document: string, end: number, begin: number): boolean {
  const between = document.split('\n').slice(end, begin - 1);
  return between.filter((line) => line.trim() !== '').length <= 2;
}

const fileNameOf = (text: string): string | null => fileMark.exec(text.split('\n')[0] ?? '')?.[1] ?? null;

function exampleOf({ language, text, line }: Block): Example | null {
  const name = fileNameOf(text);
  if (name !== null) return { type: 'file', line, name, text };
  if (language === 'sh') {
    if (commandsOfTheTest.has(text.trim())) return null;
    return { type: 'commands', line, text, shown: null };
  }
  throw new Error(
    `line ${line}: no test checks this \`${language}\` block: it contains neither commands, nor the output of the ` +
      'block above it, nor a file with `# name.yaml` as its first line',
  );
}
