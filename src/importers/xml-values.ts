import { parseXml, XmlElement, XmlText } from '@rgrove/parse-xml';
import type { JsonObject } from '../encoding/json-object.ts';
import { ImportError } from './foreign-jobs.ts';
import { mapOfMembers, textKey } from './tracked-value.ts';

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
  const elements = children.filter((child) => child instanceof XmlElement);
  const members = [...Object.entries(attributes), ...elements.map((one) => [one.name, contentOf(one)] as const)];
  const text = children.map((child) => (child instanceof XmlText ? child.text : '')).join('');
  if (members.length === 0) return text;
  return mapOfMembers(text.trim() === '' ? members : [...members, [textKey, text]]);
}
