import { isJsonObject, type JsonObject } from '../../../encoding/json-object.ts';
import { type Remark, remarks } from '../definition/remarks.ts';
import { findInexactNumber } from './usual-forms.ts';

interface DescribedBody {
  readonly job: JsonObject;
  readonly problems: readonly string[];
  readonly remarks: readonly Remark[];
}

const jsonType = 'Content-Type: application/json';

/**
 * A body that is written as a map or a list is sent as JSON. This adds the header that declares it. `job` has its usual
 * forms, and `written` is its `executor_config` as it stands in the file. In the short spelling, a text that looks like JSON
 * gets the header too.
 */
export function withJsonContentType(job: JsonObject, written: unknown, isShort: boolean): DescribedBody {
  const unchanged = { job, problems: [], remarks: [] };
  const { executor, executor_config: config } = job;
  const body = isJsonObject(written) ? written.body : null;
  const isJsonText = isShort && typeof body === 'string' && /^(?:\{.*\}|\[.*\])$/s.test(body.trim());
  const isCollection = typeof body === 'object' && body !== null;
  if (!(isCollection || isJsonText) || !isJsonObject(config)) return unchanged;
  if (findInexactNumber(body) !== undefined) {
    const problem = `body contains a number above ${Number.MAX_SAFE_INTEGER}, which would lose digits: put quotes around the number, or write the whole body as a string of JSON`;
    return { ...unchanged, problems: [problem] };
  }
  const headers = executor === 'http' ? headersIn(config.headers ?? '') : null;
  if (headers === null) return unchanged;
  const declared = headers.find((header) => /^\s*content-type\s*:/i.test(header));
  if (declared === undefined) {
    const settings = { ...config, headers: JSON.stringify([...headers, jsonType]) };
    return { ...unchanged, job: { ...job, executor_config: settings } };
  }
  if (isJsonText || !/form|xml|csv/i.test(declared) || /json/i.test(declared)) return unchanged;
  const warning = `the body is sent as JSON, although the headers contain ${JSON.stringify(declared)}: write the body as a string in this format, or remove the header`;
  return { ...unchanged, remarks: remarks('bodyType', 'executor_config.body', warning) };
}

/** Returns null if the setting is invalid, which other checks report. */
export function headersIn(setting: unknown): readonly string[] | null {
  if (setting === '') return [];
  try {
    const headers: unknown = typeof setting === 'string' ? JSON.parse(setting) : null;
    return Array.isArray(headers) && headers.every((header) => typeof header === 'string') ? headers : null;
  } catch {
    return null;
  }
}
