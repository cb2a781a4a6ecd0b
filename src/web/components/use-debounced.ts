import { useEffect, useState } from 'react';

/** Delay after the last key press before the server is contacted, in ms. */
const debounceMs = 150;

/** Returns the value as soon as it hasn't changed for a moment. Until then, returns the previous value. */
export function useDebounced<Value>(value: Value): Value {
  const [debounced, setDebounced] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setDebounced(value), debounceMs);
    return () => clearTimeout(timer);
  }, [value]);
  return debounced;
}
