export const jobRefusals = {
  job_not_found: [404, 'The job does not exist.'],
  job_exists: [409, 'There is already a job with this name: choose another one.'],
  job_renamed: [409, 'The job was renamed: use its new name.'],
  job_changed: [409, 'Other clients changed the job at the same time: send the request again.'],
  job_disabled: [404, 'The job is disabled. To enable it: POST /v1/jobs/{job}/toggle.'],
  parent_not_found: [404, 'The parent job does not exist: create it first.'],
  same_parent: [400, 'A job can not be its own parent.'],
  parent_cycle: [400, 'The parent already runs after this job, so the jobs would form a cycle.'],
  per_node_conflict: [409, 'This is not possible for a job with `per_node`: see the message.'],
  has_dependents: [404, 'Other jobs run after this one: delete them first.'],
} as const;
