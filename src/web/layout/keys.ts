import { useEffectEvent, useLayoutEffect } from 'react';

/**
 * Handlers by key name, optionally with the prefix `Shift `. If a handler returns false, the browser handles the key as
 * usual.
 */
export type Keys = Readonly<Record<string, (event: KeyboardEvent) => unknown>>;

export function isTyping(target: EventTarget | null): boolean {
  if (!(target instanceof HTMLElement)) return false;
  // An event from inside of the code editor has the host of its shadow root as the target.
  const inner = target.shadowRoot?.activeElement;
  if (inner) return isTyping(inner);
  return (
    target.isContentEditable ||
    target.matches('textarea, select, input:not([type="checkbox"], [type="radio"], [type="button"])')
  );
}

/**
 * Keys that move through a list. If the user holds one of them, it takes effect repeatedly. All other keys take effect
 * only once.
 */
const repeatedKeys = new Set(['j', 'k', 'ArrowDown', 'ArrowUp', 'PageDown', 'PageUp']);

const isCovered = (): boolean =>
  document.querySelector('[role="dialog"]:not([hidden]), [role="menu"]:not([hidden])') !== null;

/** Handles keyboard shortcuts of a page. They are ignored while the user is typing or a dialog or menu is open. */
export function useKeys(keys: Keys): void {
  const pressed = useEffectEvent((event: KeyboardEvent) => {
    if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return;
    if (isTyping(event.target) || isCovered()) return;
    const run = (event.shiftKey ? keys[`Shift ${event.key.toLowerCase()}`] : undefined) ?? keys[event.key];
    if (run === undefined) return;
    // A held key is ignored. Holding `r`, for example, would otherwise start many runs.
    const isIgnored = event.repeat && !repeatedKeys.has(event.key);
    if (isIgnored || run(event) !== false) event.preventDefault();
  });
  // This must be a layout effect, because a normal effect only runs after the first paint. A key that is pressed before
  // that would be lost.
  useLayoutEffect(() => {
    const listener = (event: KeyboardEvent): void => pressed(event);
    addEventListener('keydown', listener);
    return () => removeEventListener('keydown', listener);
  }, []);
}
