export const inboundRefusals = {
  url_not_found: [404, 'No job has this URL. `carillon jobs url JOB` prints the current one.'],
  url_in_use: [409, 'Another job already has a URL with this UUID.'],
  job_has_no_url: [409, 'Only jobs with `heartbeat` or `trigger` have a URL.'],
  job_is_heartbeat: [409, 'A heartbeat runs elsewhere, so Carillon cannot start or repeat it. Start it where it runs.'],
  run_skipped: [409, 'The delivery has started no run: see the message.'],
} as const;
