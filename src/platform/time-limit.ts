export interface TimeLimit {
  readonly signal: AbortSignal;
  /** Must be called when the work has ended. Releases the timer, and the listener on the parent signal. */
  clear(): void;
}

/**
 * Returns a signal that is aborted with `parent`, or after `limitMs`. Before Node.js 24, a timeout signal that is only
 * referenced by a combined signal can be garbage collected, and then never fires. So this uses an ordinary timer.
 */
export function limitTime(parent: AbortSignal, limitMs: number): TimeLimit {
  const controller = new AbortController();
  const abort = (): void => controller.abort(parent.reason);
  const timer = setTimeout(() => controller.abort(new DOMException('Time limit exceeded', 'TimeoutError')), limitMs);
  timer.unref();
  if (parent.aborted) abort();
  else parent.addEventListener('abort', abort);
  return {
    signal: controller.signal,
    clear() {
      clearTimeout(timer);
      parent.removeEventListener('abort', abort);
    },
  };
}
