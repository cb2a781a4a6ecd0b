import { Document, visit } from 'yaml';
import { isJsonObject, type JsonObject } from '../../../encoding/json-object.ts';
import { withPlaceholderModeInJson } from './placeholder-mode.ts';
import { isComputedKey } from './plan.ts';

/** Formats the settings of a job as YAML. The result only changes if the job is changed. */
export const jobYaml = (job: JsonObject): string => yamlOf(definedPart(withPlaceholderModeInJson(job, 'basic')));

/** Formats a value so that `apply` reads exactly the same value. */
export function yamlOf(value: JsonObject): string {
  const document = new Document(value, { aliasDuplicateObjects: false });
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

/** Returns the settings of the job without computed values and defaults. */
function definedPart(job: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(job).filter(([key, value]) => {
      // If `after` is set, `parent_job` only repeats the first job in it.
      const isTold = key === 'parent_job' && isJsonObject(job.after);
      return !isComputedKey(key) && !isTold && !isDefault(key, value);
    }),
  );
}

function isDefault(key: string, value: unknown): boolean {
  if (key === 'concurrency' && value === 'allow') return true;
  if (isJsonObject(value)) return Object.keys(value).length === 0;
  return value === null || value === '' || value === false || value === 0;
}
