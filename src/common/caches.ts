/** Returns a function that calls `read` only once for each key. It never forgets a result, so use it for one request. */
export function oncePerKey<Key, Value extends NonNullable<unknown> | null>(
  read: (key: Key) => Value,
): (key: Key) => Value {
  const known = new Map<Key, Value>();
  return (key) => {
    let value = known.get(key);
    if (value === undefined) {
      value = read(key);
      known.set(key, value);
    }
    return value;
  };
}

/** Returns a function that calls `derive` only once for each object, which must never change. */
export function oncePerObject<Source extends object, Value extends object>(
  derive: (source: Source) => Value,
): (source: Source) => Value {
  const known = new WeakMap<Source, Value>();
  return (source) => {
    const value = known.get(source) ?? derive(source);
    known.set(source, value);
    return value;
  };
}

/** Returns a function that reuses its result while it gets the same text, as when several checks read one script. */
export function onceInARow<Value>(read: (text: string) => Value): (text: string) => Value {
  let latest: { readonly text: string; readonly value: Value } | null = null;
  return (text) => {
    if (latest?.text !== text) latest = { text, value: read(text) };
    return latest.value;
  };
}

/** Makes this the last entry of the cache. If there are more than `most`, deletes the least recently used one. */
export function keepRecent<Key, Value>(cache: Map<Key, Value>, key: Key, value: Value, most: number): void {
  cache.delete(key);
  cache.set(key, value);
  if (cache.size <= most) return;
  const [oldest] = cache.keys();
  if (oldest !== undefined) cache.delete(oldest);
}
