import type { GroupSizes } from './steady-order.ts';

/** The heading of a group of jobs. */
export interface Band {
  readonly label: string;
  readonly jobs: number;
}

/** Returns the headings by the index of the row that follows each of them. A list with only one group has none. */
export function bandsOf([open, acknowledged]: GroupSizes, total: number): ReadonlyMap<number, Band> {
  const groups = [
    [0, { label: 'Needs attention', jobs: open }],
    [open, { label: 'Acknowledged', jobs: acknowledged }],
    [open + acknowledged, { label: 'All others', jobs: total - open - acknowledged }],
  ] as const;
  const filled = groups.filter(([, { jobs }]) => jobs > 0);
  return new Map<number, Band>(filled.length > 1 ? filled : []);
}
