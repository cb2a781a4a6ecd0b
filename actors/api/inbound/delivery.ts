import type { StringMap } from '../../../src/common/string-map.ts';
import { describeCondition, meetsCondition } from '../../../src/state/inbound/conditions.ts';
import { HEADER_PREFIX, isCredentialName, QUERY_PREFIX } from '../../../src/state/inbound/paths.ts';
import type { HttpRequest } from '../server/http.ts';
import type { Query } from '../server/query.ts';

const SHOWN_CHARACTERS = 80;

/** The request of a webhook. Its body is only parsed when a field is needed, which is after its sender is authenticated. */
export class Delivery {
  readonly body: Uint8Array;
  readonly #headers: HttpRequest['allHeaders'];
  readonly #query: Query | undefined;
  #fields: unknown;
  /** The same with numbers as they are written, because long IDs would lose digits. That takes five times as long. */
  #exactFields: unknown;

  /** Without `query`, paths don't reach the query of the URL. */
  constructor({ body, allHeaders }: Pick<HttpRequest, 'body' | 'allHeaders'>, query?: Query) {
    this.body = body;
    this.#headers = allHeaders;
    this.#query = query;
  }

  /** `name` must be in lower case. Empty if the header is missing. */
  header(name: string): string {
    return this.#headers?.get(name) ?? '';
  }

  /** If the body is a form with the field `payload`, returns a delivery that has only this field as its body. */
  payloadOfForm(): Delivery | null {
    if (!isForm(this.header('content-type'))) return null;
    const payload = new URLSearchParams(new TextDecoder().decode(this.body)).get('payload');
    return payload === null ? null : new Delivery({ body: Buffer.from(payload), allHeaders: this.#headers });
  }

  /**
   * Returns the value at a path such as `commits.0.id`, `headers.x-github-event` or `query.service`. Lists and objects
   * have no value.
   */
  value(path: string): string | undefined {
    if (path.startsWith(HEADER_PREFIX)) {
      const name = path.slice(HEADER_PREFIX.length).toLowerCase();
      return isCredentialName(name) ? undefined : this.#headers?.get(name);
    }
    return this.#valueInBody(path) ?? this.#valueInQuery(path);
  }

  #valueInBody(path: string): string | undefined {
    this.#fields ??= this.#parse(JSON.parse);
    let found = valueAt(path, this.#fields);
    if (typeof found === 'number') {
      this.#exactFields ??= this.#parse(parseWithExactNumbers);
      found = valueAt(path, this.#exactFields);
    }
    if (typeof found === 'boolean') return String(found);
    return typeof found === 'string' ? wellFormed(found) : undefined;
  }

  #parse(parseJson: ParseJson): unknown {
    return parseBody(new TextDecoder().decode(this.body), this.header('content-type'), parseJson);
  }

  #valueInQuery(path: string): string | undefined {
    return path.startsWith(QUERY_PREFIX) ? this.#query?.get(path.slice(QUERY_PREFIX.length)) : undefined;
  }

  /** Returns why the delivery doesn't meet the conditions. Null if it does. */
  mismatch(conditions: StringMap): string | null {
    for (const [path, wanted] of Object.entries(conditions)) {
      const found = this.value(path);
      if (found !== undefined && meetsCondition(found, wanted)) continue;
      const shown = found === undefined ? 'missing' : JSON.stringify(shortened(found));
      return `${path} is ${shown}, but the job requires ${describeCondition(wanted)}`;
    }
    return null;
  }

  /** Returns the parameters whose paths have a value. The others get their defaults. */
  params(paths: StringMap): StringMap {
    const values = Object.entries(paths).map(([name, path]) => [name, this.value(path)] as const);
    return Object.fromEntries(values.flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])));
  }

  /** Names the paths of parameters that have no value. Empty if there are none. */
  describeMissingParams(paths: StringMap): string {
    return Object.entries(paths)
      .filter(([, path]) => this.value(path) === undefined)
      .map(([name, path]) => `the delivery has no value at ${path} for the parameter ${name}`)
      .join('; ');
  }
}

/** JSON can contain half of a character, which can't be stored. */
const wellFormed = (text: string): string => text.replace(/\p{Surrogate}/gu, '\ufffd');

export const shortened = (text: string, characters = SHOWN_CHARACTERS): string =>
  text.length > characters ? `${wellFormed(text.slice(0, characters))}…` : text;

const memberOf = (value: unknown, key: string): unknown =>
  typeof value === 'object' && value !== null ? Object.getOwnPropertyDescriptor(value, key)?.value : undefined;

const valueAt = (path: string, fields: unknown): unknown => path.split('.').reduce(memberOf, fields);

const isForm = (contentType: string): boolean => /^application\/x-www-form-urlencoded/i.test(contentType);

/** Throws if the text isn't JSON. */
type ParseJson = (text: string) => unknown;

/** The type in the header is only a last resort, because `curl -d` calls JSON a form. */
function parseBody(text: string, contentType: string, parseJson: ParseJson): unknown {
  const json = tryToParse(text, parseJson);
  if (json !== undefined || !isForm(contentType)) return json ?? {};
  const form = new URLSearchParams(text);
  return tryToParse(form.get('payload') ?? '', parseJson) ?? Object.fromEntries(form);
}

function tryToParse(text: string, parseJson: ParseJson): unknown {
  try {
    return parseJson(text);
  } catch {
    return undefined;
  }
}

const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

function parseWithExactNumbers(text: string): unknown {
  // In invalid JSON, the search could take quadratic time.
  JSON.parse(text);
  return JSON.parse(text.replace(stringOrNumber, (found) => (found.startsWith('"') ? found : `"${found}"`)));
}
