import { onTestFinished } from 'vitest';

/** Changes limits until the end of the current test, so that a small case reaches them. */
export function changeLimits<Limits extends object>(
  limits: Limits,
  values: { readonly [Key in keyof Limits]?: number },
): void {
  const original = { ...limits };
  Object.assign(limits, values);
  onTestFinished(() => void Object.assign(limits, original));
}
