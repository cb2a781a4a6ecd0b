/* The values in `trigger.when`. Each is a pattern, or a list of patterns that is stored as JSON. */

/** Returns the patterns of a condition that is a list. Null if it is a single pattern. */
export function listIn(condition: string): readonly string[] | null {
  if (!condition.startsWith('[')) return null;
  try {
    const list: readonly unknown[] = JSON.parse(condition);
    return list.every((item) => typeof item === 'string') ? list : null;
  } catch {
    return null;
  }
}

export function meetsCondition(value: string, condition: string): boolean {
  if (value === condition) return true;
  const patterns = listIn(condition) ?? [condition];
  return patterns.some((pattern) => booleanOf(pattern) === value || matchesPattern(value, pattern));
}

/** Conditions are read as texts, so YAML's other spellings of booleans arrive here as they were written. */
function booleanOf(pattern: string): 'true' | 'false' | null {
  if (/^(?:true|yes|on)$/i.test(pattern)) return 'true';
  return /^(?:false|no|off)$/i.test(pattern) ? 'false' : null;
}

/** `*` stands for any text. A regular expression could take very long for a value that the sender has chosen. */
function matchesPattern(value: string, pattern: string): boolean {
  const [beginning = '', ...middle] = pattern.split('*');
  const end = middle.pop();
  if (end === undefined) return value === pattern;
  if (!value.startsWith(beginning)) return false;
  let position = beginning.length;
  for (const part of middle) {
    const found = value.indexOf(part, position);
    if (found < 0) return false;
    position = found + part.length;
  }
  return value.slice(position).endsWith(end);
}

export const describeCondition = (condition: string): string =>
  (listIn(condition) ?? [condition]).map((pattern) => JSON.stringify(pattern)).join(' or ');
