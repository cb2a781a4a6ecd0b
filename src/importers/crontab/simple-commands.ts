/** `$(…)` with up to two levels of parentheses inside, or a command in backticks. */
const substitution = String.raw`\$\((?:[^()]|\((?:[^()]|\([^()]*\))*\))*\)|${'`'}[^${'`'}]*${'`'}`;

const tokens = new RegExp(
  [
    String.raw`(?<blank>[ \t]+|\\\n|(?<![^\s;|&(){}])#[^\n]*)`,
    String.raw`(?<redirection>(?<!\w)\d*(?:&>>?|>[>&|]?|<(?:<<?|&)?))`,
    String.raw`(?<operator>[;&|\n()]+)`,
    String.raw`(?<quoted>'[^']*'|"(?:\\[^]|[^"\\])*")`,
    `(?<substitution>${substitution})`,
    String.raw`(?<text>\\[^]|[^])`,
  ].join('|'),
  'g',
);

/** Words that can precede a command. */
const keywords: ReadonlySet<string> = new Set(['!', '{', '}', 'then', 'else', 'do']);
const conditionKeywords: ReadonlySet<string> = new Set(['if', 'elif', 'while', 'until']);
const assignment = /^\w+=/;

export interface SimpleCommand {
  /** The program and its arguments. There is at least one word. */
  readonly words: readonly string[];
  /** Whether the command directly follows a keyword such as `if`. */
  readonly isCondition: boolean;
}

/**
 * Returns the commands in a shell script, in the order in which they are written. Quotes, redirections, substitutions
 * such as `$(date)`, and variables that are set for a single command are left out. This is only suitable for
 * descriptions, because some special cases of the shell's syntax are ignored.
 */
export function simpleCommandsIn(script: string): readonly SimpleCommand[] {
  const commands: string[][] = [[]];
  let word: string | null = null;
  let isTarget = false;
  const endWord = (): void => {
    if (word !== null && !isTarget) commands.at(-1)?.push(word);
    if (word !== null) isTarget = false;
    word = null;
  };
  for (const { 0: token, groups = {} } of script.matchAll(tokens)) {
    if (groups.blank !== undefined) endWord();
    else if (groups.redirection !== undefined) {
      endWord();
      isTarget = true;
    } else if (groups.operator !== undefined) {
      endWord();
      isTarget = false;
      commands.push([]);
    } else if (groups.quoted !== undefined) word = `${word ?? ''}${unquoted(token)}`;
    else if (groups.substitution !== undefined) word ??= '';
    else word = `${word ?? ''}${token.replace('\\', '')}`;
  }
  endWord();
  return commands.map(commandOf).filter(({ words }) => words.length > 0);
}

const unquoted = (text: string): string =>
  text.startsWith("'")
    ? text.slice(1, -1)
    : text
        .slice(1, -1)
        .replace(new RegExp(substitution, 'g'), '')
        .replace(/\\([$`"\\])/g, '$1');

function commandOf(all: readonly string[]): SimpleCommand {
  const isPrefix = (word: string): boolean =>
    keywords.has(word) || conditionKeywords.has(word) || assignment.test(word);
  const start = all.findIndex((word) => !isPrefix(word));
  const prefix = start < 0 ? all : all.slice(0, start);
  return { words: all.slice(prefix.length), isCondition: prefix.some((word) => conditionKeywords.has(word)) };
}

/** Operators, and the keywords at the start of a command that open or close a group of commands. */
const structure =
  /(?<opens>\(|(?<=(?:^|[;&|({]|\b(?:then|else|do))\s{0,20})(?:\{|\[\[|if|for|while|until)(?=\s))|(?<closes>\)|(?<=\s)\]\]|(?<=[;&]\s{0,20})(?:\}|fi\b|done\b))|&&|\|\||&|;(?!\s*$)/g;

/**
 * Splits a line at each `&&` outside of groups and quotes. It stays whole if it has other operators than pipes there,
 * because then it doesn't end when one of the parts fails.
 */
export function andListOf(line: string): readonly string[] {
  const visibleTokens = [...line.matchAll(tokens)].map(({ 0: token, groups = {} }) => {
    const isCode = groups.operator !== undefined || groups.text?.length === 1;
    return isCode ? token : (groups.blank === undefined ? '_' : ' ').repeat(token.length);
  });
  const parts: string[] = [];
  let [depth, start] = [0, 0];
  for (const { 0: token, index, groups = {} } of visibleTokens.join('').matchAll(structure)) {
    if (groups.opens !== undefined) depth += 1;
    else if (groups.closes !== undefined) depth -= 1;
    else if (depth === 0) {
      if (token !== '&&') return [line];
      parts.push(line.slice(start, index));
      start = index + token.length;
    }
  }
  return depth === 0 ? [...parts, line.slice(start)] : [line];
}
