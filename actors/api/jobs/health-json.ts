import type { JobName } from '../../../src/common/units.ts';
import { compareInstants, wallMs, wallMsOfInstant } from '../../../src/common/units.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { findPausedSteps } from '../../../src/state/reruns/followers.ts';
import { actionsOfKind } from '../../../src/state/runs/actions/actions.ts';
import { blockingParents } from '../../../src/state/runs/chains/after.ts';
import { keptOffsets } from '../../../src/state/runs/chains/learned-offsets.ts';
import { dateOfWork, localTimeOfRun } from '../../../src/state/runs/placeholders/fill-run-dates.ts';
import { keyOfRun } from '../../../src/state/runs/records.ts';
import type { UnrepeatedRun } from '../../../src/state/runs/unrepeated/records.ts';
import { countUnrepeated, findUnrepeated } from '../../../src/state/runs/unrepeated/unrepeated-reads.ts';
import type { Caller } from '../access/authentication.ts';
import { pauseTestFor } from '../reruns/passed-pauses.ts';
import { timeOf } from '../server/answers.ts';
import type { Services } from '../server/services.ts';
import { blockedInstances } from './nodes/read-nodes.ts';
import { findStoppedJob } from './stopped-job.ts';

/**
 * Returns what Dkron's fields don't say about a job. Clients have to ask for it, so that Dkron's responses stay the same.
 * `known`: the job, if the caller has just read it.
 */
export function healthJson(
  services: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  caller: Caller | null,
  name: JobName,
  json: string,
  known?: JobRecord,
) {
  const { state, rules } = services;
  const progress = known ?? state.get('progress', name);
  // Reading the definition takes much longer, and most jobs don't need it.
  const isSpecial = progress?.blocked != null || json.includes('"starts_at":"') || json.includes('"heartbeat":{');
  const job = isSpecial ? (known ?? state.job(name)) : undefined;
  const { unrepeated = null, lastDone = null } = progress ?? {};
  const isBehindSuccess = unrepeated !== null && unrepeated.latestMs < (lastDone?.forMs ?? 0);
  const isUndecided = isBehindSuccess && job?.heartbeat == null && !/"latest_only":(?:true|false)/.test(json);
  const timing = timingIn(json);
  const undone = progress && findUndoneDueRun(state, name, progress);
  return {
    stopped_job: progress && findStoppedJob(state, name, progress, timing.parentJob !== ''),
    is_lost: (progress && isLost(state, name, progress, undone)) || undefined,
    blocked_by: (job && blockingParents(job)) ?? undefined,
    not_repeated: (progress && countUnrepeated(progress)) || undefined,
    only_earlier: isUndecided || undefined,
    undone_due_time: undone && timeOf(undone.atMs),
    ...chainJson(services, caller, name, json, progress),
    ...(json.includes('"per_node":true') && instancesJson(state, name, timing.parentJob !== '')),
    first_due: job && firstDueOf(rules, job),
    actions: actionsOfKind({ runsElsewhere: job?.heartbeat != null, ...timing }),
  };
}

/** With `per_node`, the status of the job only changes when a failing node counts, and only instances are blocked. */
function instancesJson(state: Services['state'], name: JobName, hasParent: boolean) {
  return {
    failing_nodes: state.get('nodeTotals', name)?.failing || undefined,
    blocked_nodes: (hasParent && blockedInstances(state, name).length) || undefined,
  };
}

/** Returns what people must know before they run a step of a chain by hand, or save it. */
function chainJson(
  { state, rules, nowMs }: Pick<Services, 'state' | 'rules' | 'nowMs'>,
  caller: Caller | null,
  name: JobName,
  json: string,
  progress: Pick<JobRecord, 'unrepeated'> | undefined,
) {
  const hasChildren = json.includes('"dependent_jobs":["');
  const { unrepeated = null } = progress ?? {};
  const isStep = unrepeated !== null && (hasChildren || timingIn(json).parentJob !== '');
  const listed = isStep
    ? findUnrepeated(state, { name, unrepeated }, { forMs: unrepeated.latestMs, id: '' })
    : undefined;
  const hasOffsets = json.includes('"offsets":{');
  const paused = hasChildren ? findPausedSteps(state, name, nowMs()).filter(pauseTestFor(caller)) : [];
  const job = listed !== undefined || hasOffsets ? state.job(name) : undefined;
  return {
    undone_for: listed && localTimeOfRun(rules, dateOfWork(state, listed.purpose, job)),
    paused_steps: paused.length > 0 ? paused : undefined,
    keeps_offsets: (job && keptOffsets(state, job) != null) || undefined,
  };
}

/** Dkron's status has no word for a lost run, and calls it failed. */
function isLost(
  state: Services['state'],
  name: JobName,
  { status, failure }: Pick<JobRecord, 'status' | 'failure'>,
  undone: UnrepeatedRun | undefined,
): boolean {
  if (status !== 'failed' || failure === null) return false;
  if (undone?.runStamp === failure.runStamp) return undone.state === 'lost';
  return state.get('runs', keyOfRun(name, failure.runStamp))?.result === 'lost';
}

/** Returns the run for the latest due time, if its work is not done. */
export function findUndoneDueRun(
  state: Services['state'],
  name: JobName,
  { unrepeated, highWaterMs }: Pick<JobRecord, 'unrepeated' | 'highWaterMs'>,
): UnrepeatedRun | undefined {
  if (unrepeated === null || unrepeated.dueRecords === 0 || unrepeated.latestMs < highWaterMs) return undefined;
  return findUnrepeated(state, { name, unrepeated }, { forMs: highWaterMs, id: '' });
}

/** Reads two keys without parsing the text. Users can have the same names in maps, but not in these places. */
function timingIn(json: string): { readonly schedule: string; readonly parentJob: string } {
  const [, schedule = ''] = /"schedule":"([^"]*)"/.exec(json) ?? [];
  const [, parentJob = ''] = /"parent_job":"([^"]*)","processors"/.exec(json) ?? [];
  return { schedule, parentJob };
}

/** Returns the first due time of a job whose `starts_at` is in the future. */
function firstDueOf(rules: JobRules, job: JobRecord): string | undefined {
  const { startsAt, next, anchorMs, parentJob, schedule } = job;
  if (startsAt === null || compareInstants(startsAt, next) !== 0 || parentJob !== '' || schedule === '')
    return undefined;
  const due = rules.next({ ...job, startsAt: null }, anchorMs, wallMs(wallMsOfInstant(startsAt) - 1));
  return due === null ? undefined : formatInstant(due);
}
