import { type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { readEnvironment } from '../definition/environment-config.ts';
import { headersIn } from './json-body.ts';
import { splitAt } from './usual-forms.ts';

export type Row = readonly [name: string, value: string];

/** Returns the variables in these settings. Null if `env` has an entry without a value, such as a hidden one. */
export function variableRows(settings: JsonObject): readonly Row[] | null {
  const env = textOf(settings, 'env');
  if (env !== '' && env.split(',').some((entry) => entry.indexOf('=') < 1)) return null;
  return [...readEnvironment({ env, env_json: textOf(settings, 'env_json') })];
}

/** Returns the headers in these settings. Null if they are invalid. */
export function headerRows(settings: JsonObject): readonly Row[] | null {
  const lines = headersIn(settings.headers ?? '');
  if (lines === null || lines.some((line) => !line.includes(':'))) return null;
  return lines.map((line) => splitAt(line, ':')).map(([name, value]) => [name, value.trim()]);
}
