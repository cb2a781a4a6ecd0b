/**
 * Replaces the parts of a response that differ each time, such as times and IDs, with placeholders. They are listed in
 * test/fixtures/dkron-golden/README.md. Nothing else is changed, and no field is removed. What can be compared remains
 * comparable: the zero time, the format of timestamps, which IDs are equal, and the names of nodes.
 */

/** A part of the original text that was replaced; `end` is exclusive. */
export interface Masked {
  readonly start: number;
  readonly end: number;
}

export interface Normalised {
  readonly text: string;
  readonly masked: readonly Masked[];
}

/** Timestamps that are compared exactly, because they depend on the requests and not on the current time. */
export type FixedInstants = ReadonlySet<string>;

const zeroTime = '0001-01-01T00:00:00Z';
/** The recordings were made in November 2026. So timestamps that depend on the current time are in these years. */
const firstClockYear = 2026;
const lastClockYear = 2035;

const instantPattern = /\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2}(?:\.\d{1,9})?(?:Z|[+-]\d{2}:\d{2})/g;

/**
 * Returns the timestamps of a recorded response that don't depend on the current time: those before or after the years
 * above.
 */
export function fixedInstants(recorded: string): FixedInstants {
  const fixed = new Set<string>([zeroTime]);
  for (const [instant] of recorded.matchAll(instantPattern)) {
    const year = Number(instant.slice(0, 4));
    if (year < firstClockYear || year > lastClockYear) fixed.add(instant);
  }
  return fixed;
}

interface Rule {
  readonly pattern: RegExp;
  /**
   * Returns the replacement for the match, or for its group `value` if the pattern has one. Null if nothing should be
   * replaced.
   */
  readonly replace: (value: string, seen: Numbering) => string | null;
}

/** Numbers values in the order in which they first appear. Equal values get the same number. */
class Numbering {
  readonly #numbers = new Map<string, number>();

  of(kind: string, value: string): number {
    const key = `${kind} ${value}`;
    const known = this.#numbers.get(key);
    if (known !== undefined) return known;
    const next = this.#numbers.size + 1;
    this.#numbers.set(key, next);
    return next;
  }
}

/**
 * Matches a member of a JSON object. Its quotes are escaped if the JSON is part of the output of an HTTP job. With the
 * query parameter `pretty`, there is white space before the value.
 */
const member = (keys: string, value: string): RegExp =>
  new RegExp(`\\\\*"(?:${keys})\\\\*":\\s?\\\\*"?(?<value>${value})(?=[\\\\",}\\s])`, 'dg');

const protocolNumbers = 'ProtocolMin|ProtocolMax|ProtocolCur|DelegateMin|DelegateMax|DelegateCur';
const serfCounters =
  'coordinate_resets|event_queue|event_time|health_score|intent_queue|member_time|query_queue|query_time';
const uuid = '[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}';

const rules = (fixed: FixedInstants): Rule[] => [
  // The number in an attempt ID, which is also part of the names of log files. The node's name after it is preserved.
  { pattern: /(?<![\d])(?<value>\d{19})(?=-[a-z])/dg, replace: (value, seen) => `<execution ${seen.of('id', value)}>` },
  { pattern: member('group', '\\d{19}'), replace: (value, seen) => `<group ${seen.of('group', value)}>` },
  { pattern: member('id', uuid), replace: () => '<member>' },
  { pattern: member('next', instantPattern.source), replace: (value) => maskInstant(value, fixed, true) },
  { pattern: instantPattern, replace: (value) => maskInstant(value, fixed, false) },
  { pattern: /127\.0\.0\.1:(?<value>\d{1,5})/dg, replace: () => '<port>' },
  { pattern: member('port|Port', '\\d{1,5}'), replace: () => '<port>' },
  { pattern: member('version', '[^"\\\\]+'), replace: () => '<version>' },
  { pattern: member(protocolNumbers, '\\d+'), replace: () => '<protocol>' },
  { pattern: member(serfCounters, '\\d+'), replace: () => '<counter>' },
];

/**
 * Returns the placeholder for a timestamp. It shows whether the timestamp is in UTC and, for the time of the next run,
 * whether it has a fraction of a second. Both must be as in Dkron.
 */
function maskInstant(instant: string, fixed: FixedInstants, keepFraction: boolean): string | null {
  if (fixed.has(instant)) return null;
  const zone = instant.endsWith('Z') ? 'Z' : '±';
  const fraction = keepFraction && instant.includes('.') ? '.' : '';
  return `<instant${fraction}${zone}>`;
}

/**
 * Replaces everything that differs each time. `fixed` must come from the recorded response, even if `text` is the
 * actual one.
 */
export function normalise(text: string, fixed: FixedInstants): Normalised {
  const seen = new Numbering();
  const replacements: { start: number; end: number; by: string }[] = [];
  for (const rule of rules(fixed)) {
    for (const match of text.matchAll(rule.pattern)) {
      const [start, end] = match.indices?.groups?.value ?? [match.index, match.index + match[0].length];
      if (replacements.some((other) => start < other.end && other.start < end)) continue;
      const by = rule.replace(text.slice(start, end), seen);
      if (by !== null) replacements.push({ start, end, by });
    }
  }
  replacements.sort((a, b) => a.start - b.start);
  let result = '';
  let position = 0;
  for (const { start, end, by } of replacements) {
    result += text.slice(position, start) + by;
    position = end;
  }
  return { text: result + text.slice(position), masked: replacements.map(({ start, end }) => ({ start, end })) };
}
