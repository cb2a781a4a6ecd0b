export const crontabLimits = {
  /** Maximum number of crontab lines that one request moves, because a single log entry enables their jobs. */
  crontabLines: 1_000,
} as const;
