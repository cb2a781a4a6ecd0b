export const runRefusals = {
  no_targets: [404, "No running node matches the job's tags."],
  execution_not_found: [404, 'The execution does not exist, or was removed because it is old.'],
  execution_ended: [409, 'The execution has already ended, and no retry is planned.'],
  run_invalid: [400, 'The options for the run are invalid: see the message.'],
  planned_run_not_found: [
    404,
    'The run is not planned, or it has already started: GET /v1/planned-runs lists all planned runs.',
  ],
} as const;
