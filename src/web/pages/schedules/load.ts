import type { Operations } from '../../../../dist/api-types.d.ts';
import { includesHour, type View } from './use-view.ts';

export type Load = Operations['GET /v1/forecast/load']['answer'];

const hourMs = 3_600_000;

/** Returns when the selected hours occur next in the forecast, which begins with the current hour. */
export function selectedPeriod(view: View, startMs: number) {
  const isSelected = (hour: number): boolean => includesHour(view, new Date(startMs + hour * hourMs).getHours());
  const hours = Array.from({ length: 24 }, (_, hour) => hour);
  const first = hours.find(isSelected) ?? 0;
  const end = hours.find((hour) => hour > first && !isSelected(hour)) ?? 24;
  return { fromMs: startMs + first * hourMs, toMs: startMs + end * hourMs };
}

/** Rounds `most` up to a value for the top of the scale: 1, 1.2, 1.6, 2, 2.5, 3, 4, 5, 6, 8, 10, … */
export function topOfScale(most: number): number {
  if (most <= 0) return 1;
  const ten = 10 ** Math.floor(Math.log10(most));
  const step = [1, 1.2, 1.6, 2, 2.5, 3, 4, 5, 6, 8, 10].find((factor) => factor * ten >= most * 0.999_999) ?? 10;
  return Number((step * ten).toPrecision(2));
}
