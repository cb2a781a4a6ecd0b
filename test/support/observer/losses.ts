/** An attempt that the node has recorded as lost. */
export interface Loss {
  readonly execution: string;
  readonly startedAtMs: number;
}

export interface Deaths {
  /** Time of each crash, in order. Attempts that began before it may have been lost in it. */
  readonly overMs: readonly number[];
  /**
   * Maximum number of attempts per crash that may be lost without an observed start. They were recorded as started,
   * but died before they could report it.
   */
  readonly mostUnseen: number;
  /** Whether started jobs keep running after a crash of their node. */
  readonly jobsSurvive: boolean;
}

/**
 * Returns the lost attempts that no crash explains:
 * - those that began after the last crash
 * - those whose start was observed, if started jobs survive a crash
 * - those without an observed start, if a crash has more of them than are possible. The node must still start work
 *   that certainly never began.
 */
export function unexplainedLosses(
  losses: readonly Loss[],
  seen: { has(attempt: string): boolean },
  { overMs, mostUnseen, jobsSurvive }: Deaths,
): Loss[] {
  const unseen = overMs.map((untilMs, at) => {
    const sinceMs = overMs[at - 1] ?? Number.NEGATIVE_INFINITY;
    return losses.filter(
      ({ execution, startedAtMs }) => !seen.has(execution) && startedAtMs > sinceMs && startedAtMs <= untilMs,
    );
  });
  const lastMs = overMs.at(-1) ?? Number.NEGATIVE_INFINITY;
  return [
    ...unseen.filter(({ length }) => length > mostUnseen).flat(),
    ...losses.filter(({ execution, startedAtMs }) => startedAtMs > lastMs || (jobsSurvive && seen.has(execution))),
  ];
}
