export const rerunRefusals = {
  backfill_running: [409, 'A backfill of the job is already in progress: wait until it ends, or stop it.'],
  backfill_not_found: [404, 'The job has no backfill in progress.'],
  rerun_overlaps: [409, 'Another rerun includes the same jobs: wait until it ends, or stop it.'],
  rerun_not_found: [404, 'The rerun does not exist, or has already ended: GET /v1/reruns lists all reruns.'],
} as const;
