import type { MetricsSource } from '../../../src/runtime/counters.ts';

/** Returns why this node can't do its work, although its API responds. Null if it can. */
export function findImpairment(metrics: MetricsSource): string | null {
  // The runtime and the actors `monitor` and `scheduler` set these gauges.
  const gauges = metrics.readGauges();
  if ((gauges.get('runtime_actors_down') ?? 0) > 0) return 'A part of this server has failed and is being restarted.';
  // Anybody can ask for this text, so only the log names the job.
  if (gauges.get('scheduler_blocked') === 1)
    return 'This server is the leader, but its scheduler is blocked: its log names the job with which it is busy.';
  if (gauges.get('launches_stalled') !== 1) return null;
  // A restart would only make the scheduler read all jobs again.
  const readJobs = gauges.get('scheduler_jobs_read') ?? 0;
  return readJobs > 0
    ? `This server is still loading its jobs, and has read ${readJobs.toLocaleString('en')} so far: wait until it has finished.`
    : 'This server is the leader, but does not start jobs that are due: see its log, and restart it.';
}
