import { countText, locale } from '../../format/formats.ts';

/** Describes the highest load, and how the planned moves change it: "Peak of 14 runs", "Peak: 14 → 6 runs". */
export function peakIn(before: readonly number[], after: readonly number[] | null): string {
  const [old, planned] = [before, after ?? before].map((runs) => Math.max(0, ...runs)) as [number, number];
  return after === null
    ? `Peak of ${countText(old, 'run')}`
    : `Peak: ${old.toLocaleString(locale)} → ${countText(planned, 'run')}`;
}
