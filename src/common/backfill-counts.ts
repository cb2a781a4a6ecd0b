interface BackfillCounts {
  readonly finished: number;
  readonly running: number;
  readonly left: number;
  readonly cancelled: number;
  readonly stopping: boolean;
}

/** Returns a text such as `2 finished, 1 running, 5 cancelled`. Its numbers add up to all runs of the backfill. */
export const describeBackfill = ({ finished, running, left, cancelled, stopping }: BackfillCounts): string =>
  [
    `${finished} finished`,
    `${running} running`,
    ...(stopping ? [] : [`${left} waiting`]),
    ...(cancelled === 0 ? [] : [`${cancelled} cancelled`]),
  ].join(', ');
