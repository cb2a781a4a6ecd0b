export const runRefusals = {
  no_targets: [404, "No running node matches the job's tags."],
  execution_not_found: [404, 'The attempt does not exist, or was removed because it is old.'],
  execution_ended: [409, 'The attempt has already ended, and no retry is planned.'],
  outside_hours: [409, 'The job only starts in its hours: send "queue": true to wait for them, or "anyway": true.'],
  run_invalid: [400, 'The options for the run are invalid: see the message.'],
  step_not_found: [404, 'The job has no cycle with this date, or it has several: see the message.'],
  step_conflict: [409, "The step can't be repeated or marked as done now: see the message."],
  planned_run_not_found: [404, 'No run was planned with this id, or its record has expired.'],
  planned_run_started: [409, 'The run is running or has succeeded, or it has already started at this time.'],
} as const;
