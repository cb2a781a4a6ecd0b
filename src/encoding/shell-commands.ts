import { readShellTokens, type ShellToken } from './shell-tokens.ts';

/* Finds the commands of a shell script, for checks and descriptions. Some special cases of the grammar are ignored. */

export interface Redirection {
  readonly operator: string;
  readonly target: string;
  /** Its position in the script. */
  readonly at: number;
}

export interface ShellCommand {
  /** The program and its arguments, without quotes and substitutions. Empty for a group, as in `{ …; } | gzip`. */
  readonly words: readonly string[];
  /** The words before the program, such as `if` or `LANG=C`. */
  readonly prefix: readonly string[];
  readonly redirections: readonly Redirection[];
  /** Its beginning and end in the script. */
  readonly from: number;
  readonly to: number;
}

/** One command, or several that pipes connect. */
export interface Pipeline {
  readonly commands: readonly ShellCommand[];
  /** The operator after it, such as `&&`. A line break counts as `;`. Empty at the end of the script. */
  readonly end: string;
  /** The position of that operator in the script. */
  readonly endAt: number;
  /** Whether a keyword such as `if` or `!` tests its result. */
  readonly isCondition: boolean;
  /** Whether it is in a substitution such as `$(…)`. */
  readonly isSubstituted: boolean;
  /** Whether it is in brackets, a loop or another group, or begins one. */
  readonly isGrouped: boolean;
}

/** Returns the pipelines of a script, in the order in which they end. */
export function pipelinesOf(script: string): readonly Pipeline[] {
  const pipelines: Pipeline[] = [];
  const outer: ListReader[] = [];
  let reader = new ListReader(pipelines, false);
  for (const token of readShellTokens(script).tokens) {
    if (token.kind === 'close') {
      reader.endPipeline('', token.at);
      reader = outer.pop() ?? reader;
    }
    reader.take(token);
    if (token.kind === 'open') {
      outer.push(reader);
      reader = new ListReader(pipelines, true);
    }
  }
  for (const unfinished of [reader, ...outer.reverse()]) unfinished.endPipeline('', script.length);
  return pipelines;
}

export const hasPipe = (script: string): boolean =>
  script.includes('|') && pipelinesOf(script).some(({ commands }) => commands.length > 1);

/** The name of a command's program, without its folder. */
export const programNameOf = ({ words: [program = ''] }: ShellCommand): string =>
  program.slice(program.lastIndexOf('/') + 1);

export const conditionKeywords: ReadonlySet<string> = new Set(['if', 'elif', 'while', 'until']);
const openers: ReadonlySet<string> = new Set(['{', 'if', 'while', 'until', 'for', 'case', '[[']);
const closers: ReadonlySet<string> = new Set(['}', 'fi', 'done', 'esac']);
const keywords: ReadonlySet<string> = new Set(['!', '{', 'then', 'else', 'do', ...conditionKeywords, ...closers]);

function wordPartOf({ kind, text }: ShellToken, isInQuotes: boolean): string {
  if (kind === 'single') return text.slice(1, -1);
  if (kind === 'escaped') return isInQuotes && !/^\\[$`"\\]/.test(text) ? text : text.slice(1);
  return kind === 'quote' || kind === 'open' || kind === 'close' ? '' : text;
}

/** Collects the pipelines of the script itself, or of one substitution. */
class ListReader {
  readonly #pipelines: Pipeline[];
  readonly #isSubstituted: boolean;
  #commands: ShellCommand[] = [];
  #prefix: string[] = [];
  #words: string[] = [];
  #redirections: Redirection[] = [];
  /** The redirection whose target is the next word. */
  #redirection: ShellToken | null = null;
  #word: string | null = null;
  #span: { from: number; to: number } | null = null;
  #isInQuotes = false;
  #isCondition = false;
  #brackets = 0;
  #groups = 0;
  /** After a closing bracket, a command without words stands for the group in it. */
  #followsBracket = false;
  /** Whether the last token was an operator after which the command continues on the next line. */
  #isContinued = false;

  constructor(pipelines: Pipeline[], isSubstituted: boolean) {
    this.#pipelines = pipelines;
    this.#isSubstituted = isSubstituted;
  }

  take(token: ShellToken): void {
    const { kind, text, at } = token;
    if (token.isDocument) return;
    if (kind === 'blank' || kind === 'comment') this.#endWord();
    else if (kind === 'operator') this.#takeOperator(token);
    else {
      this.#isContinued = false;
      this.#span = { from: this.#span?.from ?? at, to: at + text.length };
      if (kind === 'quote') this.#isInQuotes = !this.#isInQuotes;
      if (kind === 'redirection') {
        this.#endWord();
        this.#redirection = token;
      } else this.#word = (this.#word ?? '') + wordPartOf(token, this.#isInQuotes);
    }
  }

  endPipeline(end: string, endAt: number): void {
    this.#endCommand();
    const commands = this.#commands;
    const [first] = commands;
    this.#commands = [];
    const isEmpty = commands.length === 1 && first?.to === 0 && !this.#followsBracket;
    this.#followsBracket = end === ')';
    if (first === undefined || isEmpty) return;
    const isCondition = this.#isCondition || first.prefix.includes('!');
    const isGrouped = this.#brackets + this.#groups > 0;
    this.#pipelines.push({ commands, end, endAt, isCondition, isSubstituted: this.#isSubstituted, isGrouped });
  }

  #takeOperator({ text: operator, at }: ShellToken): void {
    if (operator === '\n' && this.#isContinued) return;
    this.#isContinued = /^(?:&&|\|)/.test(operator);
    if (operator === '|' || operator === '|&') this.#endCommand();
    else if (operator === ')' && this.#brackets === 0) {
      // This was a pattern of `case`, in which `|` separates alternatives.
      this.#endCommand();
      this.#commands = [];
    } else {
      this.endPipeline(operator === '\n' ? ';' : operator, at);
      if (operator === '(') this.#brackets += 1;
      if (operator === ')') this.#brackets -= 1;
    }
  }

  #endWord(): void {
    const word = this.#word;
    if (word === null) return;
    this.#word = null;
    if (this.#redirection !== null) {
      this.#redirections.push({ operator: this.#redirection.text, target: word, at: this.#redirection.at });
      this.#redirection = null;
      return;
    }
    const isFirst = this.#words.length === 0;
    if (isFirst && openers.has(word)) this.#groups += 1;
    if ((isFirst && closers.has(word)) || word === ']]') this.#groups = Math.max(0, this.#groups - 1);
    if (isFirst && conditionKeywords.has(word)) this.#isCondition = true;
    if (isFirst && (word === 'then' || word === 'do')) this.#isCondition = false;
    if (isFirst && (keywords.has(word) || /^\w+=/.test(word))) this.#prefix.push(word);
    else this.#words.push(word);
  }

  #endCommand(): void {
    this.#endWord();
    const span = this.#span ?? { from: 0, to: 0 };
    this.#commands.push({ words: this.#words, prefix: this.#prefix, redirections: this.#redirections, ...span });
    this.#words = [];
    this.#prefix = [];
    this.#redirections = [];
    this.#redirection = null;
    this.#span = null;
  }
}
