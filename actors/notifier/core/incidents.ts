import { type JobName, jobName } from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { jobOfCause, kindOf } from '../../../src/state/problems/causes.ts';
import { eventsIn, type TroubleEvent } from '../../../src/state/problems/job-events.ts';
import { jobSlices, problemsOfJob } from '../../../src/state/problems/problem-reads.ts';
import type { AffectedJob, Problem } from '../../../src/state/problems/records.ts';
import { parentsOf } from '../../../src/state/runs/chains/after.ts';
import type { Listener } from './listeners.ts';
import { concerns, hasDiedRecently } from './news.ts';
import type { NewsSources } from './untold-events.ts';

/*
 * Work that didn't start or hangs never fails, so a program that waits for failures wouldn't hear of it. A dead host can
 * have hundreds of jobs, so such a problem is one **incident** for each program, however many jobs it affects.
 */

export type IncidentSources = NewsSources & { defaultListeners(): readonly Listener[] };

/** What a problem means for one program. */
export interface Incident {
  readonly listener: Listener;
  /** Whether any of its jobs still has such work, or the node is still down. */
  lasts: boolean;
  /** The jobs of which it hears in no other way: their number, and the first one. */
  jobs: number;
  first?: { readonly job: JobName; readonly event: TroubleEvent | undefined };
  /** Set for a default recipient if the problem is about a node that has died. */
  hasDeadNode?: true;
}

/** The incidents of a problem, by the hash of each program. */
export type Incidents = Map<string, Incident>;

export const mayBeIncident = ({ cause }: Problem): boolean => kindOf(cause) !== 'failure';

/** Reads the jobs of a problem. Yields the number of those in each slice. */
export function* findIncidents(sources: IncidentSources, problem: Problem): Generator<number, Incidents> {
  const incidents: Incidents = new Map();
  const incidentOf = (listener: Listener): Incident => {
    const incident = incidents.get(listener.hash) ?? { listener, lasts: false, jobs: 0 };
    incidents.set(listener.hash, incident);
    return incident;
  };
  const programsOf = (job: JobName): readonly Listener[] =>
    sources.audiencesOf(job).flatMap(({ listener }) => (listener.topics.has('incident') ? listener : []));
  for (const slice of jobSlices(sources.state, problem.id)) {
    for (const affected of slice)
      for (const listener of programsOf(affected.job)) addJob(sources, incidentOf(listener), problem, affected);
    yield slice.length;
  }
  // A job may have moved to the problem that has turned out to be its cause.
  for (const listener of sources.recipients.incidentJobs(problem.id).flatMap(programsOf)) incidentOf(listener);
  const refusing = jobOfCause(problem.cause);
  if (refusing !== undefined) {
    const refused = { lasts: problem.resolvedMs === null, jobs: 1, first: { job: refusing, event: undefined } };
    // Whoever has asked for each run that doesn't start gets a notice instead.
    for (const listener of programsOf(refusing).filter(({ topics }) => !topics.has('missed') && !topics.has('not_run')))
      Object.assign(incidentOf(listener), refused);
  }
  if (kindOf(problem.cause) !== 'node') return incidents;
  for (const listener of sources.defaultListeners().filter(({ topics }) => topics.has('incident'))) {
    const incident = incidentOf(listener);
    incident.lasts ||= problem.downTags !== null;
    if (hasDiedRecently(problem)) incident.hasDeadNode = true;
  }
  return incidents;
}

function addJob(sources: IncidentSources, incident: Incident, problem: Problem, affected: AffectedJob): void {
  const { listener } = incident;
  if (affected.end !== null) return;
  const isOverdue = affected.plans?.flow === 'overdue';
  const lacksRun = affected.misses > 0 && affected.awaits !== null;
  const hangs = affected.alarms.some(({ alarm, isOver }) => alarm.isUnasked === true && !isOver);
  incident.lasts ||= isOverdue || lacksRun || hangs;
  const event = eventsIn(problem.id, affected).findLast(
    (one): one is TroubleEvent =>
      one.type !== 'recovery' && (one.type === 'slow' ? hangs : lacksRun) && isUnheard(sources, one, listener),
  );
  if (event === undefined && !isOverdue) return;
  incident.jobs += 1;
  incident.first ??= { job: affected.job, event };
}

/** Whether the event is about work that didn't start or hangs, and no other message tells the program of it. */
function isUnheard(sources: IncidentSources, event: TroubleEvent, listener: Listener): boolean {
  // Events without a position are from a backup.
  if (event.order === 0 || event.order < listener.addedOrder || concerns(event, listener)) return false;
  if (event.type !== 'missed') return event.type === 'slow' && event.alarm.isUnasked === true;
  const { absent, reason } = event.evidence;
  if (absent?.counting === 0) return false;
  return reason?.code !== 'blocked' || !areExplained(sources, reason.values, listener, new Set());
}

/** Whether the program knows why these parents have blocked their child, or a person has stopped or paused them. */
function areExplained(
  sources: IncidentSources,
  parents: readonly string[],
  listener: Listener,
  seen: Set<string>,
): boolean {
  const isExplained = (parent: JobRecord): boolean => {
    const hasProblem = problemsOfJob(sources.state, parent.name).length > 0;
    const isHeard = sources
      .audiencesOf(parent.name)
      .some(({ listener: { hash, topics } }) => hash === listener.hash && topics.has('failure'));
    if (hasProblem && isHeard) return true;
    if (parent.blocked === null) return !hasProblem && parent.notDone !== null;
    const earlier = parent.blocked.parents.flatMap((at) => parentsOf(parent)[at] ?? []);
    return areExplained(sources, earlier, listener, seen);
  };
  return (
    parents.length > 0 &&
    parents.every((name) => {
      // Chains can meet again, so each job is only examined once.
      if (seen.has(name)) return true;
      seen.add(name);
      const parent = sources.job(jobName(name));
      return parent !== undefined && isExplained(parent);
    })
  );
}
