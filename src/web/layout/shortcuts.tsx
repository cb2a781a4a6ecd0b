import { lazy, Suspense, useEffectEvent, useLayoutEffect, useRef, useState } from 'react';
import { useLocation } from 'wouter';
import { isTyping, useKeys } from './keys.ts';
import { closePalette, openPalette, Palette, useIsPaletteOpen } from './palette.tsx';

const KeyHelp = lazy(() => import('./key-help.tsx'));

/** Keys for navigation. They must be pressed within a second after `g`. */
const places: Readonly<Record<string, string>> = {
  j: '/jobs',
  p: '/problems',
  r: '/runs',
  s: '/schedule',
  n: '/nodes',
};
const sequenceMs = 1_000;

function focusSearch(): boolean {
  const field = document.querySelector<HTMLInputElement>('main input[type="search"]');
  field?.focus();
  field?.select();
  return field !== null;
}

/** Keyboard shortcuts that are available on all pages. */
export function Shortcuts() {
  const [, navigate] = useLocation();
  const isOpen = useIsPaletteOpen();
  const [isHelping, setHelping] = useState(false);
  // Time of the last press of `g`, in ms since the page was opened. The initial value must not be 0, because `g` would
  // then count as pressed.
  const goMs = useRef(Number.NEGATIVE_INFINITY);
  const pressed = useEffectEvent((event: KeyboardEvent) => {
    const isCommand = event.ctrlKey || event.metaKey;
    if (isCommand && event.key.toLowerCase() === 'k') {
      event.preventDefault();
      if (isOpen) closePalette();
      else openPalette();
    }
    if (isCommand || event.altKey || isTyping(event.target)) return;
    const place = places[event.key];
    if (place !== undefined && performance.now() - goMs.current < sequenceMs) {
      // Prevents the page from handling the key as well.
      event.preventDefault();
      event.stopImmediatePropagation();
      navigate(place);
    }
    goMs.current = event.key === 'g' ? performance.now() : Number.NEGATIVE_INFINITY;
  });
  useLayoutEffect(() => {
    const listener = (event: KeyboardEvent): void => pressed(event);
    addEventListener('keydown', listener, { capture: true });
    return () => removeEventListener('keydown', listener, { capture: true });
  }, []);
  useKeys({
    '/': focusSearch,
    n: () => navigate('/new'),
    '?': () => setHelping(true),
    'Shift ?': () => setHelping(true),
  });
  return (
    <>
      {isOpen && <Palette />}
      <Suspense fallback={null}>{isHelping && <KeyHelp close={() => setHelping(false)} />}</Suspense>
    </>
  );
}
