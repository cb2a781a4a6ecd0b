/** The results of one client's requests to run a job. All of them are for the same job. */
export interface HandRuns {
  readonly job: string;
  /** IDs of the acknowledged launches. */
  readonly launches: readonly string[];
  /**
   * Number of requests without a response, or with a response that doesn't say whether the job was launched. Each of
   * them may have launched the job once.
   */
  readonly unanswered: number;
}

/**
 * Compares these results with the complete history of the job, and returns a message for each difference. `dropped` is
 * the number of launches that the node has recorded as missed or skipped.
 */
export function wrongRuns(
  { job, launches, unanswered }: HandRuns,
  attempts: readonly { readonly group: string }[],
  dropped: number,
): string[] {
  const times = new Map<string, number>();
  for (const { group } of attempts) times.set(group, (times.get(group) ?? 0) + 1);
  const wrong = [...times].flatMap(([launch, count]) =>
    count > 1 ? [`launch ${launch} of ${job}, run by hand, has ${count} executions`] : [],
  );
  const absent = launches.filter((launch) => !times.has(launch));
  if (absent.length > dropped) {
    wrong.push(`${job} was run by hand, and has neither execution nor record of launches ${absent.join(', ')}`);
  }
  const untold = times.size - (launches.length - absent.length);
  if (untold > unanswered) {
    wrong.push(`${job} ran ${untold} times more than acknowledged, with ${unanswered} requests unanswered`);
  }
  return wrong;
}
