export const pauseRefusals = {
  pause_not_found: [404, 'The pause does not exist, or has ended: GET /v1/schedule-pauses lists all pauses.'],
  no_run_after_pause: [409, 'No run of the job waits for the end of a pause.'],
} as const;
