import { Document, isMap, visit } from 'yaml';
import type { JsonObject } from './json-object.ts';

/** Formats a value so that `YamlText` reads exactly the same value. The maps under `inlineKeys` take one line each. */
export function yamlOf(value: JsonObject, inlineKeys: readonly string[] = []): string {
  const document = new Document(value, { aliasDuplicateObjects: false });
  for (const key of inlineKeys) {
    const node = document.get(key, true);
    if (isMap(node)) node.flow = true;
  }
  visit(document, {
    Scalar: (_, node) => {
      if (typeof node.value === 'string' && needsQuotes.test(node.value)) node.type = 'QUOTE_DOUBLE';
    },
  });
  return escaped(document.toString({ lineWidth: 0, doubleQuotedMinMultiLineLength: Number.POSITIVE_INFINITY }));
}

/**
 * Texts that the YAML library would write in a form with another meaning: `<<` as a key merges maps, blocks lose lines
 * that only consist of spaces, and a byte order mark is removed.
 */
const needsQuotes = /^<<$|^\s*\n|\n[ \t]+(?:\n|$)|\ufeff/;

/**
 * Escapes C1 control characters, which some terminals interpret. The YAML library doesn't escape them. But it puts
 * texts with such characters in double quotes, where escape sequences are allowed.
 */
const escaped = (yaml: string): string =>
  yaml.replace(/[\u007f-\u009f]/g, (control) => `\\x${control.charCodeAt(0).toString(16)}`);
