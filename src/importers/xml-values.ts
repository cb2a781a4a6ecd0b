import { parseXml, XmlElement, XmlText } from '@rgrove/parse-xml';
import type { JsonObject } from '../encoding/json-object.ts';
import { ImportError } from './foreign-jobs.ts';
import { textKey } from './tracked-value.ts';

/**
 * Converts XML to the values that JSON has, for a `TrackedValue`. No attribute, element or text is lost. The result has
 * one key, which is the name of the root element.
 */
export function readXml(text: string): JsonObject {
  try {
    const { root } = parseXml(text.trimStart());
    return root === null ? {} : { [root.name]: contentOf(root) };
  } catch (error) {
    throw new ImportError(error instanceof Error ? (error.message.split('\n')[0] ?? '') : String(error));
  }
}

/** Attributes and child elements become keys. If a name occurs several times, its value is a list. */
function contentOf({ attributes, children }: XmlElement): JsonObject | string {
  const members = new Map<string, unknown[]>(Object.entries(attributes).map(([name, value]) => [name, [value]]));
  let text = '';
  for (const child of children) {
    if (child instanceof XmlText) text += child.text;
    if (!(child instanceof XmlElement)) continue;
    const values = members.get(child.name) ?? [];
    values.push(contentOf(child));
    members.set(child.name, values);
  }
  if (members.size === 0) return text;
  if (text.trim() !== '') members.set(textKey, [text]);
  return Object.fromEntries([...members].map(([name, values]) => [name, values.length === 1 ? values[0] : values]));
}
