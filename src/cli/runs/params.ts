import { isJsonObject } from '../../encoding/json-object.ts';
import { CliError } from '../program/types.ts';

/** Collects the values of `--param name=value`, which may be repeated. */
export function addParam(text: string, before: ReadonlyMap<string, string> = new Map()): ReadonlyMap<string, string> {
  const separator = text.indexOf('=');
  if (separator < 1) throw new CliError(`--param: "${text}" must have the form name=value, such as day=2026-12-01`);
  return new Map([...before, [text.slice(0, separator), text.slice(separator + 1)]]);
}

export const paramTexts = ['--param <name=value>', 'Set a parameter that the job declares; can be repeated'] as const;

/** Formats the parameters in a response, such as `day=2026-12-01 region=eu`. */
export const shownParams = (params: unknown): string =>
  Object.entries(isJsonObject(params) ? params : {})
    .map(([name, value]) => `${name}=${String(value)}`)
    .join(' ');
