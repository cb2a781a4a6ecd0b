export const crontabRefusals = {
  crontab_switch_running: [
    409,
    'Another request moves crontab lines of this host: wait until GET /v1/crontabs shows that it is complete.',
  ],
} as const;
