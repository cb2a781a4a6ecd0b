import { onceInARow } from '../common/caches.ts';

/*
 * The one reader of shell syntax. It knows quotes, substitutions, comments and here-documents, but no grammar, and
 * accepts any text. `shell-commands.ts` puts its tokens together.
 */

type TokenKind =
  /** Spaces, or a backslash that continues the line. */
  | 'blank'
  | 'comment'
  /** Such as `&&`, `|`, `(` or a line break. */
  | 'operator'
  /** Such as `2>&`, without its target. */
  | 'redirection'
  /** A part of a word outside of quotes. */
  | 'plain'
  /** A backslash and the character after it. */
  | 'escaped'
  /** Text in single quotes, with these. */
  | 'single'
  /** A double quote. */
  | 'quote'
  /** Text in double quotes, or a line of a here-document, in which the shell only replaces variables. */
  | 'double'
  /** `$'…'`, or any other line of a here-document. */
  | 'opaque'
  /** The beginning and the end of a substitution such as `$(…)`. */
  | 'open'
  | 'close';

export interface ShellToken {
  readonly kind: TokenKind;
  readonly text: string;
  readonly at: number;
  /** Whether it is a line of a here-document. */
  readonly isDocument: boolean;
}

export interface ShellTokens {
  /** Their texts add up to the script. */
  readonly tokens: readonly ShellToken[];
  /** Whether all quotes and brackets are closed. */
  readonly isComplete: boolean;
}

export const readShellTokens = onceInARow((script): ShellTokens => new Tokenizer(script).read());

type Rule = readonly [TokenKind, RegExp];

const inQuotes: readonly Rule[] = [
  ['escaped', /\\[\s\S]?/y],
  ['quote', /"/y],
  ['open', /\$\(|`/y],
  ['double', /[^\\"`$]+|\$/y],
];

const outsideQuotes: readonly Rule[] = [
  ['blank', /[ \t\r]+|\\\r?\n/y],
  ['comment', /(?<![^\s;|&()])#[^\n]*/y],
  ['open', /[$<>]\(|`/y],
  ['redirection', /(?:(?<![^\s;|&()])\d{1,3})?(?:&>>?|>[>&|]?|<(?:<[<-]?|&)?)/y],
  ['operator', /&&|\|[|&]?|;;?|[&()\n]/y],
  ['escaped', /\\[\s\S]?/y],
  ['single', /'[^']*'?/y],
  ['opaque', /\$'(?:\\.|[^\\']){0,10000}'/sy],
  ['quote', /"/y],
  ['plain', /\$\{[^{}$`'"\n]{0,200}\}|[^ \t\r\n\\'"`$<>&|;()]+|\$/y],
];

/** The word after `<<`. A number is the operand of a shift, as in `$((1<<4))`. */
const documentEnd = /[ \t]*(?![\d \t])((?:'[^'\n]*'|"[^"\n]*"|[^\s;&|<>()]){1,200})/y;

interface HereDocument {
  readonly end: string;
  readonly isQuoted: boolean;
}

class Tokenizer {
  readonly #script: string;
  readonly #tokens: ShellToken[] = [];
  /** What has opened the quotes and brackets that aren't closed yet. */
  readonly #open: string[] = [];
  /** The here-documents that begin after the current line. */
  readonly #documents: HereDocument[] = [];
  #at = 0;
  #hasOpenQuote = false;

  constructor(script: string) {
    this.#script = script;
  }

  read(): ShellTokens {
    while (this.#at < this.#script.length) this.#next();
    return { tokens: this.#tokens, isComplete: this.#open.length === 0 && !this.#hasOpenQuote };
  }

  #next(): void {
    const innermost = this.#open.at(-1) ?? '';
    const [kind, text] = this.#match(innermost === '"' ? inQuotes : outsideQuotes);
    const isBracket = kind === 'operator' && text === ')' && innermost.endsWith('(');
    const closes = isBracket || (text === innermost && (text === '"' || text === '`'));
    const endsSubstitution = closes && innermost !== '(' && innermost !== '"';
    this.#add(endsSubstitution ? 'close' : kind, text);
    if (closes) this.#open.pop();
    else if (kind === 'open' || kind === 'quote' || (kind === 'operator' && text === '(')) this.#open.push(text);
    else if (kind === 'single') this.#hasOpenQuote = text.length < 2 || !text.endsWith("'");
    else if (kind === 'redirection' && /(?<!<)<<-?$/.test(text)) this.#announceDocument();
    else if (kind === 'operator' && text === '\n') for (const one of this.#documents.splice(0)) this.#readDocument(one);
  }

  #match(rules: readonly Rule[]): readonly [TokenKind, string] {
    for (const [kind, pattern] of rules) {
      pattern.lastIndex = this.#at;
      const [text] = pattern.exec(this.#script) ?? [];
      if (text !== undefined) return [kind, text];
    }
    throw new Error('each character begins a token');
  }

  #add(kind: TokenKind, text: string, isDocument = false): void {
    this.#tokens.push({ kind, text, at: this.#at, isDocument });
    this.#at += text.length;
  }

  #announceDocument(): void {
    documentEnd.lastIndex = this.#at;
    const [, word] = documentEnd.exec(this.#script) ?? [];
    if (word !== undefined) this.#documents.push({ end: word.replace(/['"\\]/g, ''), isQuoted: /['"\\]/.test(word) });
  }

  #readDocument({ end, isQuoted }: HereDocument): void {
    while (this.#at < this.#script.length) {
      const lineEnd = this.#script.indexOf('\n', this.#at);
      const line = this.#script.slice(this.#at, lineEnd < 0 ? undefined : lineEnd + 1);
      // A command in a here-document has its own quotes.
      this.#add(isQuoted || /\$\(|`/.test(line) ? 'opaque' : 'double', line, true);
      if (line.replace(/^\t+|\r?\n$/g, '') === end) return;
    }
  }
}

/** Replaces the tokens of these kinds with a space. */
export const withoutTokens = (script: string, kinds: readonly TokenKind[]): string =>
  readShellTokens(script)
    .tokens.map(({ kind, text }) => (kinds.includes(kind) ? ' ' : text))
    .join('');

/** Returns what the shell itself interprets. Quoted text is often meant for another program. */
export const shellCodeOf = (script: string): string =>
  withoutTokens(script, ['blank', 'comment', 'escaped', 'single', 'quote', 'double', 'opaque']);
