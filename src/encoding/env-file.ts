/* Reads a file such as `.env`, in the syntax of Docker Compose. Errors never quote the file, because it contains passwords. */

export const limits = {
  /** Maximum size of an `env_file`, and of all its values after their variables are replaced. */
  envFileBytes: 1_048_576,
  /** Maximum depth of defaults within defaults, as in `${A:-${B:-c}}`. */
  envNesting: 50,
} as const;

export interface EnvFile {
  readonly variables: ReadonlyMap<string, string>;
  /** The lines with a `$NAME` that isn't set. That is usually a part of a password, unlike an optional `${NAME}`. */
  readonly linesWithUnsetVariables: readonly number[];
}

export type ParsedEnvFile =
  | ({ readonly ok: true } & EnvFile)
  | { readonly ok: false; readonly line: number; readonly error: string };

interface Lookup {
  find(name: string): string | undefined;
  /** For a variable without braces. If it isn't set, this notes the line and returns an empty string. */
  expand(name: string): string;
}

class InvalidLine extends Error {}

/** `${NAME}` sees the earlier lines, and then `inherited`. */
export function parseEnvFile(text: string, inherited: ReadonlyMap<string, string>): ParsedEnvFile {
  const reader = new EnvReader(text.replace(/^\uFEFF/, '').replace(/\r\n?/g, '\n'));
  const variables = new Map<string, string>();
  const notedLines = new Set<number>();
  const lookup: Lookup = {
    find: (name) => variables.get(name) ?? inherited.get(name),
    expand(name) {
      const value = lookup.find(name);
      if (value === undefined) notedLines.add(reader.line());
      return value ?? '';
    },
  };
  let characters = 0;
  try {
    while (reader.findEntry()) {
      const name = reader.name();
      const value = reader.value(lookup) ?? lookup.find(name);
      if (value === undefined) continue;
      if (value.includes('\0')) throw new InvalidLine('the value contains a NUL character');
      characters += value.length;
      if (characters > limits.envFileBytes) throw tooLong();
      variables.set(name, value);
    }
  } catch (error) {
    if (error instanceof InvalidLine) return { ok: false, line: reader.line(), error: error.message };
    throw error;
  }
  return { ok: true, variables, linesWithUnsetVariables: [...notedLines] };
}

const tooLong = (): InvalidLine => new InvalidLine(`the values are longer than ${limits.envFileBytes} characters`);

const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', '\\': '\\', '"': '"', $: '$$' };

class EnvReader {
  readonly #text: string;
  #at = 0;
  #entryAt = 0;
  #entryLine = 1;

  constructor(text: string) {
    this.#text = text;
  }

  /** Skips blank lines and comments. Returns false at the end. */
  findEntry(): boolean {
    this.#take(/\s*/y);
    while (this.#take(/#[^\n]*\s*/y) !== null);
    this.#entryLine += this.#text.slice(this.#entryAt, this.#at).split('\n').length - 1;
    this.#entryAt = this.#at;
    return this.#at < this.#text.length;
  }

  line = (): number => this.#entryLine;

  name(): string {
    this.#take(/export[ \t]+(?=\w)/y);
    const name = this.#take(/[\p{L}\p{N}_.[\]-]+/uy);
    if (name === null) throw new InvalidLine('expected NAME=value');
    return name;
  }

  /** Undefined for a name without a value, which passes an inherited variable on. */
  value(lookup: Lookup): string | undefined {
    if (this.#take(/[ \t]*[=:]/y) === null) {
      this.#endLine('expected NAME=value');
      return undefined;
    }
    const space = this.#take(/[ \t]*/y);
    const quote = this.#take(/["']/y);
    if (quote === null) {
      const rest = space + (this.#take(/[^\n]*/y) ?? '');
      const commentAt = rest.search(/[ \t]#/);
      return interpolate((commentAt < 0 ? rest : rest.slice(0, commentAt)).trim(), lookup);
    }
    const quoted = this.#quoted(quote);
    this.#endLine('there is text after the closing quote');
    if (quote === "'") return quoted.replaceAll("\\'", "'");
    const unescaped = quoted.replace(/\\(.)/g, (whole, character: string) => escapes[character] ?? whole);
    return interpolate(unescaped, lookup);
  }

  #quoted(quote: string): string {
    const start = this.#at;
    for (let at = start; at < this.#text.length; at += this.#text[at] === '\\' ? 2 : 1) {
      if (this.#text[at] !== quote) continue;
      this.#at = at + 1;
      return this.#text.slice(start, at);
    }
    throw new InvalidLine('the closing quote is missing');
  }

  #endLine(error: string): void {
    if (this.#take(/[ \t]*(?:#[^\n]*)?(?:\n|$)/y) === null) throw new InvalidLine(error);
  }

  #take(pattern: RegExp): string | null {
    pattern.lastIndex = this.#at;
    const [found = null] = pattern.exec(this.#text) ?? [];
    this.#at += found?.length ?? 0;
    return found;
  }
}

/** Replaces `$NAME`, `${NAME}` with its optional operator, and `$$`. Any other `$` stays. */
function interpolate(text: string, lookup: Lookup, depth = 0): string {
  if (depth > limits.envNesting) throw new InvalidLine('the defaults are nested too deeply');
  const pattern = /\$(?:\$|\{|[A-Za-z_]\w*)/g;
  let result = '';
  let at = 0;
  for (let found = pattern.exec(text); found !== null; found = pattern.exec(text)) {
    result += text.slice(at, found.index);
    at = pattern.lastIndex;
    if (found[0] === '${') {
      const end = closingBrace(text, at);
      result += braced(text.slice(at, end), lookup, depth);
      at = end + 1;
      pattern.lastIndex = at;
    } else result += found[0] === '$$' ? '$' : lookup.expand(found[0].slice(1));
    if (result.length > limits.envFileBytes) throw tooLong();
  }
  return result + text.slice(at);
}

function closingBrace(text: string, from: number): number {
  let open = 1;
  for (let at = from; at < text.length; at += 1) {
    if (text[at] === '{') open += 1;
    if (text[at] === '}') open -= 1;
    if (open === 0) return at;
  }
  throw new InvalidLine('a closing brace is missing. For a literal $, put the value in single quotes');
}

function braced(inner: string, lookup: Lookup, depth: number): string {
  const [, name, operator = '', argument = ''] = /^([A-Za-z_]\w*)(?:(:?[-+?])(.*))?$/s.exec(inner) ?? [];
  if (name === undefined)
    throw new InvalidLine('the braces contain no name. For a literal $, put the value in single quotes');
  const value = lookup.find(name);
  if (operator === '') return value ?? '';
  const isSet = value !== undefined && (value !== '' || !operator.startsWith(':'));
  if (operator.endsWith('+')) return isSet ? interpolate(argument, lookup, depth + 1) : '';
  if (isSet) return value;
  if (operator.endsWith('?')) throw new InvalidLine('a required variable has no value');
  return interpolate(argument, lookup, depth + 1);
}
