/** Returns the time by which people know a run. For a backfilled step, that is the due time of its cycle. */
export const dueTimeOf = (run: { readonly scheduled_at: string; readonly cycle_at?: string | undefined }): string =>
  run.cycle_at ?? run.scheduled_at;
