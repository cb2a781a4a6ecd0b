/**
 * The order in which an overloaded server refuses requests.
 * - `low`: the request adds jobs or runs.
 * - `high`: it ends or holds work, or it is a ping, result or webhook, whose sender may never repeat it.
 */
export type Priority = 'low' | 'normal' | 'high';

export const addingRoutes: ReadonlySet<string> = new Set([
  'POST /v1/jobs',
  'PATCH /v1/jobs',
  'PUT /v1/jobs/:job',
  'POST /v1/jobs/:job',
  'POST /v1/jobs/:job/run',
  'POST /v1/jobs/:job/runs',
  'POST /v1/jobs/:job/run-failed',
  'POST /v1/jobs/:job/backfill',
  'POST /v1/jobs/:job/planned-runs',
  'PUT /v1/jobs/:job/planned-runs',
  'PUT /v1/jobs/:job/planned-runs/:run',
  'POST /v1/reruns',
]);

export const relievingRoutes: ReadonlySet<string> = new Set([
  'POST /v1/jobs/:job/stop',
  'POST /v1/jobs/:job/executions/:execution/stop',
  'POST /v1/jobs/:job/skip',
  'POST /v1/schedule-pauses',
  'DELETE /v1/jobs/:job/backfill',
  'DELETE /v1/jobs/:job/planned-runs',
  'DELETE /v1/jobs/:job/planned-runs/:run',
  'DELETE /v1/jobs/:job/run-after-pause',
  'DELETE /v1/reruns/:rerun',
]);

export function priorityOf(target: string, isInbound: boolean): Priority {
  if (isInbound || relievingRoutes.has(target)) return 'high';
  return addingRoutes.has(target) ? 'low' : 'normal';
}
