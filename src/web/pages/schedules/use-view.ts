import { useCallback, useMemo } from 'react';
import { useSearchParams } from 'wouter';
import { withParameters } from '../../format/address.ts';

/** The user's selection on the page. It is part of the address, so that a copied link opens the same view. */
export interface View {
  /**
   * The selected hours of the day. `fromHour` is between 0 and 23, and `toHour` between 1 and 24. If `toHour` isn't
   * greater than `fromHour`, the period includes midnight.
   */
  readonly fromHour: number;
  readonly toHour: number;
  /** A part of the names of the listed jobs. */
  readonly search: string;
  /** Name of a node or a tag such as `role=batch`. Empty for all. */
  readonly node: string;
  /** Whether jobs that run every few minutes are shown. */
  readonly hasFrequent: boolean;
  /** Whether all runs of both days are shown, and not only the next 24 hours with frequent jobs in one row. */
  readonly isWhole: boolean;
  /** Whether the page lists jobs to move instead of runs. */
  readonly isPlan: boolean;
}

const hourIn = (text: string | null, otherwise: number): number => {
  const [, hour] = /^([01]\d|2[0-4]):00$/.exec(text ?? '') ?? [];
  return hour === undefined ? otherwise : Number(hour);
};

export const hourWords = (hour: number): string => `${String(hour).padStart(2, '0')}:00`;

export function readView(parameters: URLSearchParams): View {
  return {
    fromHour: hourIn(parameters.get('from'), 0) % 24,
    toHour: hourIn(parameters.get('to'), 24) || 24,
    search: parameters.get('q') ?? '',
    node: parameters.get('node') ?? '',
    hasFrequent: parameters.has('frequent'),
    isWhole: parameters.has('whole'),
    isPlan: parameters.has('plan'),
  };
}

export const writeView = (view: View, before: URLSearchParams): URLSearchParams =>
  withParameters(before, {
    from: view.fromHour === 0 ? '' : hourWords(view.fromHour),
    to: view.toHour === 24 ? '' : hourWords(view.toHour),
    q: view.search,
    node: view.node,
    frequent: view.hasFrequent ? 'true' : '',
    whole: view.isWhole ? 'true' : '',
    plan: view.isPlan ? 'true' : '',
  });

export const isWholeDay = ({ fromHour, toHour }: View): boolean => fromHour === 0 && toHour === 24;

/** Whether an hour of the day is selected. */
export const includesHour = ({ fromHour, toHour }: View, hour: number): boolean =>
  fromHour < toHour ? hour >= fromHour && hour < toHour : hour >= fromHour || hour < toHour;

export function useView(): readonly [view: View, change: (part: Partial<View>) => void] {
  const [parameters, setParameters] = useSearchParams();
  const change = useCallback(
    (part: Partial<View>): void =>
      setParameters((before) => writeView({ ...readView(before), ...part }, before), { replace: true }),
    [setParameters],
  );
  return [useMemo(() => readView(parameters), [parameters]), change];
}
