import { quoteAsGo } from '../encoding/go-text.ts';
import { formatGoTime, GoDuration, GoTime } from './go-time.ts';

/** Thrown if a template is invalid or uses unknown variables. */
export class TemplateError extends Error {
  override readonly name = 'TemplateError';
}

export type TemplateData = Readonly<Record<string, TemplateValue>>;

/**
 * A compiled template. It returns the text for the given data, and throws `TemplateError` if it refers to unknown
 * variables.
 */
type Template = (data: TemplateData) => string;

/** Compiles a template in Go's template language, which is also used by Dkron. Throws `TemplateError`. */
export function compileTemplate(text: string): Template {
  const nodes = parseTemplate(text);
  return (data) => new Renderer(data).text(nodes, data);
}

type Operand =
  | { readonly type: 'literal'; readonly value: string | boolean | bigint }
  /**
   * A path such as `.A.B`, or `$.A.B` if it starts at the top-level value. Without names, it refers to the current
   * value (`.`).
   */
  | { readonly type: 'field'; readonly fromTop: boolean; readonly names: readonly string[] }
  | { readonly type: 'function'; readonly name: string }
  | { readonly type: 'group'; readonly pipeline: Pipeline; readonly names: readonly string[] };

/** A value, or a function or method with its arguments. */
type Command = readonly [Operand, ...Operand[]];
/** Commands that are separated by `|`. The result of each is passed to the next one as the last argument. */
type Pipeline = readonly [Command, ...Command[]];

type TemplateNode =
  | { readonly type: 'text'; readonly text: string }
  | { readonly type: 'print'; readonly pipeline: Pipeline }
  | {
      readonly type: 'if' | 'with';
      readonly pipeline: Pipeline;
      readonly whenTrue: readonly TemplateNode[];
      readonly otherwise: readonly TemplateNode[];
    };

type TemplateValue = string | boolean | bigint | GoTime | GoDuration;
type TemplateFunction = (...values: readonly TemplateValue[]) => TemplateValue;

/** Whether a value counts as true in a condition. As in Go, empty strings, zero and false don't. */
export const isTrue = (value: TemplateValue): boolean => Boolean(withoutDuration(value));

/** In Go, a duration is a number of nanoseconds, so templates can compare durations with numbers. */
const withoutDuration = (value: TemplateValue): TemplateValue => (value instanceof GoDuration ? value.ns : value);

const joined = (values: readonly TemplateValue[], separate: (a: TemplateValue, b: TemplateValue) => boolean): string =>
  values
    .map((value, index) => (index > 0 && separate(values[index - 1] ?? '', value) ? ` ${value}` : String(value)))
    .join('');

/** Equivalent to Go's fmt.Sprint, which adds a space between two values if neither is a string. */
const print: TemplateFunction = (...values) => joined(values, (a, b) => typeof a !== 'string' && typeof b !== 'string');

function compare(name: string, judge: (order: number) => boolean): TemplateFunction {
  return (...values) => {
    const [a = '', b = ''] = values.map(withoutDuration);
    if (typeof a !== typeof b || typeof a === 'object')
      throw new TemplateError(`${name}: incompatible types for comparison`);
    return judge(a < b ? -1 : a === b ? 0 : 1);
  };
}

const equals: TemplateFunction = (...values) => {
  const [first = '', ...others] = values.map(withoutDuration);
  if (others.length === 0) throw new TemplateError('eq: missing argument for comparison');
  if (others.some((other) => typeof other !== typeof first)) {
    throw new TemplateError('eq: incompatible types for comparison (.Success is a string: eq .Success "true")');
  }
  return others.some((other) => String(other) === String(first));
};

const verb = /%([-0]*)([0-9]{0,4})(?:\.([0-9]{1,4}))?([\s\S]?)/g;

/** Equivalent to Go's fmt.Sprintf. Supports the formats for strings, integers and booleans. */
const format: TemplateFunction = (pattern = '', ...values) => {
  let used = 0;
  return String(pattern).replace(
    verb,
    (whole: string, flags: string, width: string, precision: string | undefined, kind: string) => {
      if (kind === '%') return '%';
      if (!['s', 'v', 'q', 'd', 't'].includes(kind))
        throw new TemplateError(`printf: ${whole} is not supported; use %s, %q, %v, %d or %t`);
      const value = values[used];
      used += 1;
      if (value === undefined) return `%!${kind}(MISSING)`;
      const cut = precision === undefined ? String(value) : [...String(value)].slice(0, Number(precision)).join('');
      const text = kind === 'q' ? quoteAsGo(cut) : cut;
      if (flags.includes('-')) return text.padEnd(Number(width));
      return text.padStart(Number(width), flags.includes('0') ? '0' : ' ');
    },
  );
};

const htmlEscapes: Readonly<Record<string, string>> = {
  '"': '&#34;',
  "'": '&#39;',
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '\0': '\ufffd',
};

const scriptEscapes: Readonly<Record<string, string>> = { '\\': '\\\\', "'": "\\'", '"': '\\"' };

// biome-ignore lint/suspicious/noControlCharactersInRegex: it is meant to match control characters
const unsafeInScripts = /[\\'"<>&=\x00-\x1f]/g;

const escapeScript = (text: string): string =>
  text.replace(unsafeInScripts, (character) => {
    const code = character.charCodeAt(0).toString(16).toUpperCase();
    return scriptEscapes[character] ?? `\\u${code.padStart(4, '0')}`;
  });

const escapeQuery = (text: string): string =>
  encodeURIComponent(Buffer.from(text).toString())
    .replace(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`)
    .replaceAll('%20', '+');

function slice(value: TemplateValue = '', from: TemplateValue = 0n, to?: TemplateValue): TemplateValue {
  const bytes = Buffer.from(String(value));
  const [start, end] = [Number(from), to === undefined ? bytes.length : Number(to)];
  if (!(start >= 0 && start <= end && end <= bytes.length))
    throw new TemplateError(`slice: index out of range: ${end}`);
  return bytes.subarray(start, end).toString();
}

/** The functions that templates can call: Go's built-in functions, and `json`. */
const functions: ReadonlyMap<string, TemplateFunction> = new Map<string, TemplateFunction>([
  ['and', (...values) => values.find((value) => !isTrue(value)) ?? values.at(-1) ?? false],
  ['or', (...values) => values.find(isTrue) ?? values.at(-1) ?? false],
  ['not', (value = '') => !isTrue(value)],
  ['eq', equals],
  ['ne', (a = '', b = '') => !equals(a, b)],
  ['lt', compare('lt', (order) => order < 0)],
  ['le', compare('le', (order) => order <= 0)],
  ['gt', compare('gt', (order) => order > 0)],
  ['ge', compare('ge', (order) => order >= 0)],
  ['len', (value = '') => BigInt(Buffer.byteLength(String(value)))],
  ['slice', slice],
  ['print', print],
  ['println', (...values) => `${values.map(String).join(' ')}\n`],
  ['printf', format],
  ['html', (...values) => String(print(...values)).replace(/["'&<>\0]/g, (character) => htmlEscapes[character] ?? '')],
  ['js', (...values) => escapeScript(String(print(...values)))],
  ['urlquery', (...values) => escapeQuery(String(print(...values)))],
  // Not available in Go. Formats a value as a JSON string, including the quotes.
  [
    'json',
    (value = '') =>
      JSON.stringify(typeof value === 'bigint' ? String(value) : typeof value === 'object' ? String(value) : value),
  ],
]);

/**
 * Go's keywords that aren't supported. They aren't needed, because the data contains no lists, and there is only a
 * single template.
 */
const unsupported = new Set(['range', 'define', 'template', 'block', 'break', 'continue']);

const token =
  /\s*(?:("(?:[^"\\\n]|\\.)*")|`([^`]*)`|(\$|\.)?((?:\.?[\p{L}_][\p{L}\p{N}_]*)(?:\.[\p{L}_][\p{L}\p{N}_]*)*)|([-+]?[0-9]+)(?![\w.])|([().$|]))/uy;

interface Token {
  readonly kind: 'literal' | 'field' | 'word' | 'sign';
  readonly text: string;
  readonly value?: string | bigint;
  /** Whether the token follows the previous one without a space. */
  readonly isAdjacent: boolean;
}

/** Parses a Go template (text/template). Throws `TemplateError`. */
function parseTemplate(text: string): readonly TemplateNode[] {
  const parser = new TemplateParser(splitActions(text));
  return parser.template();
}

type Piece = { readonly text: string } | { readonly action: string };

/** Splits a template into text and actions. `{{-` and `-}}` remove adjacent white space, and comments are dropped. */
function splitActions(text: string): readonly Piece[] {
  const pieces: Piece[] = [];
  let at = 0;
  let trimsNext = false;
  while (at < text.length) {
    const open = text.indexOf('{{', at);
    const end = open < 0 ? text.length : open;
    const trimsThis = open >= 0 && /^\{\{-\s/.test(text.slice(open, open + 4));
    let plain = text.slice(at, end);
    if (trimsNext) plain = plain.trimStart();
    if (trimsThis) plain = plain.trimEnd();
    if (plain !== '') pieces.push({ text: plain });
    if (open < 0) break;
    const start = open + (trimsThis ? 3 : 2);
    const close = endOfAction(text, start);
    if (close < 0) throw new TemplateError(`unclosed action: ${JSON.stringify(text.slice(open, open + 20))} has no }}`);
    trimsNext = /\s-$/.test(text.slice(start, close));
    const action = text.slice(start, trimsNext ? close - 1 : close).trim();
    if (!/^\/\*[\s\S]*\*\/$/.test(action)) pieces.push({ action });
    at = close + 2;
  }
  return pieces;
}

/** Returns the position of the next `}}` outside of strings and comments, or -1 if there is none. */
function endOfAction(text: string, start: number): number {
  const part = /"(?:[^"\\\n]|\\.)*"|`[^`]*`|\/\*[\s\S]*?\*\/|\}\}|[\s\S]/y;
  part.lastIndex = start;
  for (let match = part.exec(text); match !== null; match = part.exec(text)) {
    if (match[0] === '}}') return match.index;
  }
  return -1;
}

class TemplateParser {
  readonly #pieces: readonly Piece[];
  #at = 0;
  #depth = 0;

  constructor(pieces: readonly Piece[]) {
    this.#pieces = pieces;
  }

  template(): readonly TemplateNode[] {
    const { nodes, ending } = this.#nodes();
    if (ending !== null) throw new TemplateError(`unexpected {{${ending}}}`);
    return nodes;
  }

  /**
   * Parses the template up to the next `end` or `else`. `ending` is the action that contains this keyword. Null if the
   * template ends first.
   */
  #nodes(): { readonly nodes: readonly TemplateNode[]; readonly ending: string | null } {
    const nodes: TemplateNode[] = [];
    for (let piece = this.#pieces[this.#at]; piece !== undefined; piece = this.#pieces[this.#at]) {
      this.#at += 1;
      if ('text' in piece) {
        nodes.push({ type: 'text', text: piece.text });
        continue;
      }
      const word = /^[a-z]+\b/.exec(piece.action)?.[0] ?? '';
      if (word === 'end' || word === 'else') return { nodes, ending: piece.action };
      if (unsupported.has(word)) throw new TemplateError(`{{${word}}} is not supported`);
      if (word === 'if' || word === 'with') nodes.push(this.#branch(word, piece.action.slice(word.length)));
      else nodes.push({ type: 'print', pipeline: parsePipeline(piece.action) });
    }
    return { nodes, ending: null };
  }

  #branch(type: 'if' | 'with', condition: string): TemplateNode {
    this.#depth += 1;
    if (this.#depth > 100) throw new TemplateError('more than 100 nested conditions');
    const pipeline = parsePipeline(condition);
    const { nodes: whenTrue, ending } = this.#nodes();
    let otherwise: readonly TemplateNode[] = [];
    const next = /^else\s+(if|with)\b(.*)$/s.exec(ending ?? '');
    if (next !== null) otherwise = [this.#branch(next[1] === 'with' ? 'with' : 'if', next[2] ?? '')];
    else if (ending === 'else') {
      const rest = this.#nodes();
      if (rest.ending !== 'end') throw new TemplateError(`{{${type}}} has no {{end}}`);
      otherwise = rest.nodes;
    } else if (ending !== 'end') throw new TemplateError(`{{${type}}} has no {{end}}`);
    this.#depth -= 1;
    return { type, pipeline, whenTrue, otherwise };
  }
}

function parsePipeline(text: string): Pipeline {
  const tokens = readTokens(text);
  const pipeline = takePipeline(tokens, 0);
  if (tokens.length > 0) throw new TemplateError(`unexpected ${JSON.stringify(tokens[0]?.text)} in {{${text.trim()}}}`);
  return pipeline;
}

function readTokens(text: string): Token[] {
  const tokens: Token[] = [];
  const trimmed = text.trimEnd();
  token.lastIndex = 0;
  while (token.lastIndex < trimmed.length) {
    const from = token.lastIndex;
    const match = token.exec(trimmed);
    if (match === null)
      throw new TemplateError(`unexpected ${JSON.stringify(trimmed.slice(from).trim())} in {{${text.trim()}}}`);
    const isAdjacent = !/^\s/.test(match[0]);
    const [whole, quoted, raw, prefix = '', name, integer, sign] = match;
    if (quoted !== undefined) tokens.push({ kind: 'literal', text: quoted, value: unquote(quoted), isAdjacent });
    else if (raw !== undefined) tokens.push({ kind: 'literal', text: raw, value: raw, isAdjacent });
    else if (integer !== undefined) tokens.push({ kind: 'literal', text: integer, value: BigInt(integer), isAdjacent });
    else if (sign !== undefined) tokens.push({ kind: 'sign', text: sign, isAdjacent });
    else if (prefix === '$' && name?.startsWith('.') !== true) {
      throw new TemplateError(`variables such as ${whole.trim()} are not supported: use the value itself`);
    } else
      tokens.push({
        kind: prefix + name === name && !name.startsWith('.') ? 'word' : 'field',
        text: prefix + name,
        isAdjacent,
      });
  }
  return tokens;
}

function unquote(quoted: string): string {
  try {
    const value: unknown = JSON.parse(
      quoted
        .replace(/\\a/g, '\\u0007')
        .replace(/\\v/g, '\\u000b')
        .replace(/\\x(..)/g, '\\u00$1'),
    );
    if (typeof value === 'string') return value;
  } catch {
    // If the text can't be parsed, the error below reports it.
  }
  throw new TemplateError(`${quoted} is not a valid string`);
}

function takePipeline(tokens: Token[], depth: number): Pipeline {
  if (depth > 100) throw new TemplateError('more than 100 nested parentheses');
  const first = takeCommand(tokens, depth);
  const others: Command[] = [];
  while (tokens[0]?.text === '|' && tokens[0].kind === 'sign') {
    tokens.shift();
    others.push(takeCommand(tokens, depth));
  }
  return [first, ...others];
}

function takeCommand(tokens: Token[], depth: number): Command {
  const operands: Operand[] = [];
  for (let next = tokens[0]; next !== undefined; next = tokens[0]) {
    if (next.kind === 'sign' && (next.text === '|' || next.text === ')')) break;
    operands.push(takeOperand(tokens, depth));
  }
  const [first, ...others] = operands;
  if (first === undefined) throw new TemplateError('missing value for command');
  return [first, ...others];
}

function takeOperand(tokens: Token[], depth: number): Operand {
  const next = tokens.shift();
  if (next?.value !== undefined) return { type: 'literal', value: next.value };
  const text = next?.text ?? '';
  if (next?.kind === 'word') {
    return text === 'true' || text === 'false'
      ? { type: 'literal', value: text === 'true' }
      : { type: 'function', name: text };
  }
  if (text === '(') {
    const pipeline = takePipeline(tokens, depth + 1);
    if (tokens.shift()?.text !== ')') throw new TemplateError('unclosed left parenthesis');
    const [after] = tokens;
    if (after?.kind !== 'field' || !after.isAdjacent) return { type: 'group', pipeline, names: [] };
    tokens.shift();
    return { type: 'group', pipeline, names: namesOf(after.text) };
  }
  return { type: 'field', fromTop: text.startsWith('$'), names: namesOf(text) };
}

const namesOf = (text: string): string[] =>
  text
    .replace(/^\$/, '')
    .split('.')
    .filter((name) => name !== '');

type Dot = TemplateData | TemplateValue;

const isData = (dot: Dot): dot is TemplateData =>
  typeof dot === 'object' && !(dot instanceof GoTime || dot instanceof GoDuration);

type Method<Of> = (value: Of, argument: TemplateValue | undefined) => TemplateValue;

const timeMethods: ReadonlyMap<string, Method<GoTime>> = new Map<string, Method<GoTime>>([
  ['Format', (time, layout = '') => formatGoTime(time, String(layout))],
  ['Local', (time) => time.toLocal()],
  ['String', (time) => String(time)],
  [
    'Sub',
    (time, other) => {
      if (other instanceof GoTime) return time.minus(other);
      throw new TemplateError(argumentErrors.Sub);
    },
  ],
  ['Unix', ({ ns }) => ns / 1_000_000_000n],
  ['UnixMilli', ({ ns }) => ns / 1_000_000n],
  ['UnixNano', ({ ns }) => ns],
  ['UTC', ({ ns }) => new GoTime(ns)],
]);

const durationMethods: ReadonlyMap<string, Method<GoDuration>> = new Map<string, Method<GoDuration>>([
  ['Hours', (duration) => duration.in(3_600_000_000_000n)],
  ['Minutes', (duration) => duration.in(60_000_000_000n)],
  ['Seconds', (duration) => duration.in(1_000_000_000n)],
  ['Milliseconds', ({ ns }) => ns / 1_000_000n],
  ['String', (duration) => String(duration)],
]);

/** The methods that require an argument, with the error message if it is missing. */
const argumentErrors = {
  Format: 'Format requires a layout: Format "2006-01-02"',
  Sub: 'Sub requires a time: .FinishedAt.Sub .StartTime',
} as const;

class Renderer {
  readonly #top: TemplateData;

  constructor(top: TemplateData) {
    this.#top = top;
  }

  text(nodes: readonly TemplateNode[], dot: Dot): string {
    return nodes.map((node) => this.#node(node, dot)).join('');
  }

  #node(node: TemplateNode, dot: Dot): string {
    if (node.type === 'text') return node.text;
    const value = this.#pipeline(node.pipeline, dot);
    if (node.type === 'print') return String(value);
    if (!isTrue(value)) return this.text(node.otherwise, dot);
    return this.text(node.whenTrue, node.type === 'with' ? value : dot);
  }

  #pipeline(pipeline: Pipeline, dot: Dot): TemplateValue {
    const [first, ...others] = pipeline;
    return others.reduce((value, command) => this.#command(command, dot, value), this.#command(first, dot, null));
  }

  #command([first, ...others]: Command, dot: Dot, piped: TemplateValue | null): TemplateValue {
    const given = others.map((operand) => this.#operand(operand, dot, []));
    const values = piped === null ? given : [...given, piped];
    if (first.type === 'function') return functionNamed(first.name)(...values);
    return this.#operand(first, dot, values);
  }

  #operand(operand: Operand, dot: Dot, given: readonly TemplateValue[]): TemplateValue {
    switch (operand.type) {
      case 'function':
        return functionNamed(operand.name)();
      case 'field':
        return this.#field(operand.names, operand.fromTop ? this.#top : dot, given);
      case 'literal':
        return this.#method([], operand.value, given);
      case 'group':
        return this.#method(operand.names, this.#pipeline(operand.pipeline, dot), given);
    }
  }

  #field(names: readonly string[], from: Dot, given: readonly TemplateValue[]): TemplateValue {
    const [name, ...others] = names;
    if (!isData(from)) return this.#method(names, from, given);
    const value = name !== undefined && Object.hasOwn(from, name) ? from[name] : undefined;
    if (value === undefined) {
      const known = Object.keys(from).map((each) => `.${each}`);
      throw new TemplateError(`unknown field .${name ?? ''}; expected one of ${known.join(', ')}`);
    }
    return this.#method(others, value, given);
  }

  #method(names: readonly string[], of: TemplateValue, given: readonly TemplateValue[]): TemplateValue {
    const [name, ...others] = names;
    if (name === undefined) {
      if (given.length > 0) throw new TemplateError("can't give argument to non-function");
      return of;
    }
    const takesArgument = name === 'Format' || name === 'Sub';
    if (takesArgument && given.length !== 1) throw new TemplateError(argumentErrors[name]);
    const argument = takesArgument ? given[0] : undefined;
    const value =
      of instanceof GoTime
        ? timeMethods.get(name)?.(of, argument)
        : of instanceof GoDuration
          ? durationMethods.get(name)?.(of, argument)
          : undefined;
    if (value === undefined) throw new TemplateError(`can't evaluate field ${name}`);
    return this.#method(others, value, takesArgument ? [] : given);
  }
}

function functionNamed(name: string): (...values: readonly TemplateValue[]) => TemplateValue {
  const found = functions.get(name);
  if (found === undefined) throw new TemplateError(`function ${JSON.stringify(name)} not defined`);
  return found;
}
