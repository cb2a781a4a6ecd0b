import { createContext, type FocusEvent, type RefObject, useEffect, useRef, useState } from 'react';

/** Whether the pointer or the focus is in the list that contains the component. */
export const InUseContext = createContext(false);

interface Listeners {
  readonly onPointerEnter: () => void;
  readonly onPointerLeave: () => void;
  readonly onFocus: () => void;
  readonly onKeyDown: () => void;
  readonly onBlur: (event: FocusEvent) => void;
}

/**
 * Returns whether the pointer or the focus is in a list, and the event listeners that the list needs for this. After a
 * click, the focus remains in the list, so it is ignored as soon as the pointer moves elsewhere.
 */
export function useInUse(list: RefObject<Element | null>): readonly [isInUse: boolean, listeners: Listeners] {
  const [isPointed, setPointed] = useState(false);
  const [isFocused, setFocused] = useState(false);
  useEffect(() => {
    if (!isFocused && !isPointed) return undefined;
    // The list gets no event when the pointer leaves it from a button that was removed.
    const moved = ({ target }: PointerEvent): void => {
      if (target instanceof Node && list.current?.contains(target)) return;
      setFocused(false);
      setPointed(false);
    };
    addEventListener('pointermove', moved);
    return () => removeEventListener('pointermove', moved);
  }, [isFocused, isPointed, list]);
  const listeners: Listeners = {
    onPointerEnter: () => setPointed(true),
    onPointerLeave: () => setPointed(false),
    onFocus: () => setFocused(true),
    onKeyDown: () => setFocused(true),
    onBlur: ({ currentTarget, relatedTarget }) =>
      setFocused(relatedTarget instanceof Node && currentTarget.contains(relatedTarget)),
  };
  return [isPointed || isFocused, listeners];
}

export interface Entry<Value> {
  readonly value: Value;
  /** Whether the entry has been removed from the list. It is still displayed, so that other entries don't move. */
  readonly isGone: boolean;
}

/**
 * While the pointer or the focus is in a list, its entries keep their places: removed ones remain, and new ones are
 * added at the end.
 */
export function useSteadyList<Value>(
  values: readonly Value[],
  keyOf: (value: Value) => string,
  isInUse: boolean,
): readonly Entry<Value>[] {
  const shown = useRef<readonly Entry<Value>[]>([]);
  const added = new Map(values.map((value) => [keyOf(value), value]));
  const kept = (isInUse ? shown.current : []).map(({ value: before }) => {
    const value = added.get(keyOf(before));
    added.delete(keyOf(before));
    return { value: value ?? before, isGone: value === undefined };
  });
  const entries = [...kept, ...[...added.values()].map((value) => ({ value, isGone: false }))];
  shown.current = entries;
  return entries;
}
