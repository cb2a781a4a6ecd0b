import { useEffect, useEffectEvent } from 'react';

/**
 * How long a row must be held to select it, in ms. Must be shorter than the time after which browsers open the context
 * menu of a link.
 */
const holdMs = 450;

const jobAt = ({ target }: Event): string | undefined =>
  target instanceof Element ? target.closest<HTMLElement>('[data-job]')?.dataset.job : undefined;

/**
 * Selection for phones, where no checkboxes are displayed. Holding a row selects it. After that, tapping on other rows
 * selects them as well.
 */
export function useHold(toggle: (job: string) => void, isSelecting: boolean): void {
  const select = useEffectEvent((job: string) => toggle(job));
  const tapped = useEffectEvent((job: string) => {
    if (isSelecting) toggle(job);
    return isSelecting;
  });
  useEffect(() => {
    const screen = matchMedia('(max-width: 720px)');
    let isTouch = false;
    let isHeld = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const end = (): void => clearTimeout(timer);
    const begin = (event: PointerEvent): void => {
      end();
      const job = jobAt(event);
      isTouch = event.pointerType === 'touch' && screen.matches;
      isHeld = false;
      if (!isTouch || job === undefined) return;
      timer = setTimeout(() => {
        isHeld = true;
        select(job);
      }, holdMs);
    };
    const menu = (event: Event): void => {
      if (isTouch && jobAt(event) !== undefined) event.preventDefault();
    };
    const click = (event: Event): void => {
      const job = jobAt(event);
      if (!isTouch || job === undefined) return;
      // When the user releases the row, the browser also sends a click event, which must be ignored.
      const isUsed = isHeld || tapped(job);
      isHeld = false;
      if (!isUsed) return;
      event.preventDefault();
      event.stopPropagation();
    };
    const leave = new AbortController();
    const options = { capture: true, signal: leave.signal };
    addEventListener('pointerdown', begin, options);
    addEventListener('pointerup', end, options);
    addEventListener('pointercancel', end, options);
    addEventListener('contextmenu', menu, options);
    addEventListener('click', click, options);
    return () => {
      end();
      leave.abort();
    };
  }, []);
}
