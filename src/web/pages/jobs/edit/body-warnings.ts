import { fillPlaceholders } from '../../../../state/jobs/params.ts';
import { headersIn } from '../../../../state/jobs/spelling/json-body.ts';
import { type Draft, textAt } from './draft.ts';
import { bodyField } from './fields.ts';
import type { ServerWarning } from './place-warnings.ts';

/** Warns about a body that is meant as JSON, but is invalid. It isn't an error, because the receiver may accept it. */
export function bodyWarnings(draft: Draft): readonly ServerWarning[] {
  const body = textAt(draft, bodyField.path);
  if (draft.executor !== 'http' || !isMeantAsJson(body, textAt(draft, 'executor_config.headers'))) return [];
  const settings = { body, placeholders: textAt(draft, 'executor_config.placeholders') };
  // A number is valid both inside and outside of a string. With the length of the placeholder, it keeps the columns.
  const filled = fillPlaceholders(settings, (kind, name) => '1'.repeat(`\${${kind}.${name}}`.length));
  try {
    JSON.parse(filled.body ?? '');
    return [];
  } catch (error) {
    // The rest of the browser's message may quote these numbers.
    const [, line, column] = /line (\d+) column (\d+)/.exec(String(error)) ?? [];
    const place = line === undefined ? '' : ` (line ${line}, column ${column})`;
    const text = `The body isn't valid JSON${place}. Check its commas, quotes and brackets.`;
    return [{ text, field: bodyField.path }];
  }
}

function isMeantAsJson(body: string, headers: string): boolean {
  const declared = headersIn(headers)?.find((header) => /^\s*content-type\s*:/i.test(header));
  // Plain text may begin with a bracket too, as in "[backup] done".
  if (declared === undefined) return /^\s*(?:\{|\[\s*[{"])/.test(body);
  return /[/+]json\s*(?:;|$)/i.test(declared) && /^\s*[{[]/.test(body);
}
