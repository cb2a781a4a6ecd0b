import type { YAMLError, YAMLMap } from 'yaml';
import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  parseAllDocuments,
  visit,
} from 'yaml';

import { describePastedCharacters } from './pasted-text.ts';

/** Thrown for invalid YAML. The message also says how to fix the error. `line` starts at 1. */
export class YamlFault extends Error {
  override readonly name = 'YamlFault';
  readonly line: number;

  constructor(line: number, message: string) {
    super(message);
    this.line = line;
  }
}

/**
 * How to interpret a value. `typed`: according to YAML's rules, which convert `3.10` to a number. `text`: exactly as
 * written. `json`: like `typed`, but numbers in forms that JSON lacks, such as `01234` or `+4930123`, remain texts.
 * In the last form, a single value is a text. For a map, `member` returns how to interpret the value of each key, which
 * is passed in lower case. `item` applies to the items of a list, which are otherwise read like the list itself.
 */
export type ReadAs = 'typed' | 'text' | 'json' | { readonly member: (key: string) => ReadAs; readonly item?: ReadAs };

interface Read {
  readonly value: unknown;
  /** Number of values in `value`, including those that aliases insert. */
  readonly size: number;
}

/**
 * Maximum number of values in a document. Without this limit, a short document with nested aliases could fill the
 * memory.
 */
const mostValues = 1_000_000;

/**
 * Reads YAML that may contain many aliases. The required time depends only on the length of the text, even if its
 * aliases expand to a much longer document.
 */
export class YamlText {
  readonly documents: readonly Document.Parsed[];
  /** False if the text has neither anchors nor tags, so that its documents needn't be searched for them. */
  readonly #mayHaveMarks: boolean;
  readonly #lines = new LineCounter();
  readonly #targets = new Map<Alias, Node>();
  readonly #known = new Map<Node, Map<ReadAs, Read | null>>();

  /** Parses a text. Like `read`, it throws a `YamlFault` if the text is invalid. */
  constructor(text: string, schema: 'core' | 'json' = 'core') {
    this.#mayHaveMarks = /[&!]/.test(text);
    this.documents = [...parseAllDocuments(text, { schema, merge: true, lineCounter: this.#lines })];
    for (const document of this.documents) {
      const [error] = document.errors;
      if (error !== undefined) {
        const { line } = this.#lines.linePos(error.pos[0]);
        throw new YamlFault(line, `${sentenceOf(error)}${describePastedCharacters(text, line)}`);
      }
      if (!this.#mayHaveMarks) continue;
      const anchors = new Map<string, Node>();
      visit(document, {
        Node: (_, node) => {
          const target = isAlias(node) ? anchors.get(node.source) : undefined;
          if (isAlias(node) && target !== undefined) this.#targets.set(node, target);
          else if (!isAlias(node) && node.anchor !== undefined) anchors.set(node.anchor, node);
        },
      });
    }
  }

  /**
   * Returns a sentence for each value whose first word YAML has read as a tag or an anchor, and dropped. It doesn't
   * quote the word, which is often a password.
   */
  describeDroppedWords(document: Document.Parsed): readonly string[] {
    if (!this.#mayHaveMarks) return [];
    const aliased = new Set<Node>(this.#targets.values());
    const sentences: string[] = [];
    visit(document, {
      Scalar: (_, node, path) => {
        const isTagged = node.tag !== undefined && !standardTag.test(node.tag);
        const isOnlyAnchor = node.anchor !== undefined && node.source === '' && !aliased.has(node);
        if (!isTagged && !isOnlyAnchor) return;
        const keys = path.flatMap((step) => ('key' in step && isScalar(step.key) ? String(step.key.value) : []));
        const [sign, kind] = isTagged ? ['!', 'a tag'] : ['&', 'an anchor'];
        sentences.push(
          `line ${this.#lineOf(node)}: the value of ${keys.join('.') || 'this entry'} loses its first word, because in YAML, ${sign} begins ${kind}: put quotes around the value`,
        );
      },
    });
    return sentences;
  }

  /** Returns the node that an alias refers to. Other nodes are returned unchanged. */
  resolve(node: unknown): unknown {
    if (!isAlias(node)) return node;
    const target = this.#targets.get(node);
    if (target === undefined) throw new YamlFault(this.#lineOf(node), `unknown alias *${node.source}: ${quoteStar}`);
    return target;
  }

  read(node: unknown, as: ReadAs): unknown {
    return this.#read(node, as).value;
  }

  #read(written: unknown, as: ReadAs): Read {
    const node = this.resolve(written);
    if (isScalar(node)) return { value: scalarOf(node.value, node.source, as), size: 1 };
    if (!isMap(node) && !isSeq(node)) return { value: null, size: 1 };
    if (node.anchor === undefined) return this.#readCollection(node, as);
    const known = this.#known.get(node) ?? new Map<ReadAs, Read | null>();
    this.#known.set(node, known);
    const before = known.get(as);
    if (before === null) throw new YamlFault(this.#lineOf(node), `the anchor &${node.anchor} contains itself`);
    if (before !== undefined) return before;
    known.set(as, null);
    const read = this.#readCollection(node, as);
    known.set(as, read);
    return read;
  }

  #readCollection(node: Node, as: ReadAs): Read {
    let size = 1;
    const sized = ({ value, size: more }: Read): unknown => {
      size += more;
      if (size > mostValues)
        throw new YamlFault(this.#lineOf(node), `its aliases expand to more than ${mostValues} values`);
      return value;
    };
    const itemAs = typeof as === 'object' ? (as.item ?? as) : as;
    if (isSeq(node)) return { value: node.items.map((item) => sized(this.#read(item, itemAs))), size };
    const value: Record<string, unknown> = Object.create(null);
    const merged: unknown[] = [];
    for (const pair of isMap(node) ? node.items : []) {
      if (isMergeKey(pair.key)) merged.push(...this.#mergedBy(pair.value));
      else {
        const key = isScalar(pair.key) ? String(scalarOf(pair.key.value, pair.key.source, 'text')) : String(pair.key);
        value[key] = sized(this.#read(pair.value, typeof as === 'object' ? as.member(key.toLowerCase()) : as));
      }
    }
    for (const map of merged) {
      for (const [key, item] of Object.entries(sized(this.#read(map, as)) ?? {}))
        if (!(key in value)) value[key] = item;
    }
    return { value: { ...value }, size };
  }

  /** Returns the maps of a merge key: `<<: *shared` or `<<: [*one, *other]`. */
  #mergedBy(written: unknown): readonly YAMLMap[] {
    const node = this.resolve(written);
    const maps = (isSeq(node) ? node.items : [node]).map((item) => this.resolve(item));
    return maps.filter((map) => isMap(map));
  }

  #lineOf(node: Node): number {
    return this.#lines.linePos(node.range?.[0] ?? 0).line;
  }
}

const standardTag = /^tag:yaml\.org,2002:(?:str|int|float|bool|null|binary|timestamp|merge)$/;

const isMergeKey = (key: unknown): boolean => isScalar(key) && key.source === '<<' && key.type === 'PLAIN';

const decimalNumber = /^-?(?:(?:0|[1-9]\d*)(?:\.\d+)?|\.\d+)(?:e[-+]?\d+)?$/i;

function scalarOf(value: unknown, source: string | undefined, as: ReadAs): unknown {
  if (typeof value === 'string' || value === null || value === undefined || as === 'typed') return value;
  const text = source ?? String(value);
  return as === 'json' && (typeof value === 'boolean' || decimalNumber.test(text)) ? value : text;
}

const quoteStar =
  'in YAML, a value that starts with * is an alias; put quotes around the value, as in schedule: "*/5 * * * *"';

/** Removes the position and the excerpt that the library adds to its error messages. */
function sentenceOf({ message, code }: YAMLError): string {
  const sentence = (message.split('\n')[0] ?? '').replace(/ at line \d+, column \d+:?$/, '');
  if (/\balias\b/i.test(sentence)) return quoteStar;
  if (code === 'RESOURCE_EXHAUSTION') return 'it has too many nested levels';
  return code === 'BAD_SCALAR_START' ? `${sentence}: put quotes around the value` : sentence;
}
