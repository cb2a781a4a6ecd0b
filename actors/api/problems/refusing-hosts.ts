import { type WallMs, wallMsOf, wallNs } from '../../../src/common/units.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { causeOf } from '../../../src/state/problems/causes.ts';
import type { Problem, ProblemCause, ReportFinding } from '../../../src/state/problems/records.ts';
import { calledHost } from '../../../src/state/runs/calls/called-hosts.ts';
import { hostOf } from '../../../src/state/runs/calls/hosts.ts';
import { isRefusing } from '../../../src/state/runs/calls/refusing-hosts.ts';
import type { UnplacedWork } from '../../../src/state/runs/records.ts';

export const limits = {
  /** It is a problem if a run has waited this long for a host that refuses calls. */
  refusedWaitMs: 600_000,
} as const;

/** Returns the changes of the problems with hosts for which runs wait, in a hold or before a retry. */
export function findRefusingHosts(
  state: StateReads,
  open: readonly Problem[],
  waiting: readonly UnplacedWork[],
  nowMs: WallMs,
): readonly ReportFinding[] {
  const known = new Map(
    open.filter(({ cause }) => cause.code === 'refusing_host').map(({ cause }) => [cause.key, cause]),
  );
  const held = new Set(state.list('hostHolds').flatMap((hold) => (isRefusing(hold, nowMs) ? hold.host : [])));
  const found = new Map<string, ProblemCause>();
  let readsLeft = READ_RETRIES;
  for (const work of waiting) {
    // Each refusal begins a new wait, so the time counts from the beginning of the run.
    if (nowMs - wallMsOf(wallNs(work.runStamp)) < limits.refusedWaitMs) continue;
    const isRetry = work.reason === 'retry' && work.waits === null && readsLeft > 0;
    readsLeft -= Number(isRetry);
    const host = isRetry ? hostOfRefusal(state, work) : work.waits?.name;
    if (host === undefined || found.has(host) || !(isRetry || held.has(host))) continue;
    found.set(host, causeOf('refusing_host', { host, job: work.job }));
  }
  return [
    ...[...found].flatMap(([host, cause]) => (known.has(host) ? [] : { cause, isReported: true })),
    ...[...known].flatMap(([host, cause]) => (found.has(host) ? [] : { cause, isReported: false })),
  ];
}

/** Number of retries whose previous attempt one search reads, which takes about 20 ms. */
const READ_RETRIES = 1_000;

/** Undefined if the previous attempt wasn't refused. */
function hostOfRefusal(state: StateReads, work: UnplacedWork): string | undefined {
  const previous = work.repeats && state.attempt(work.job, work.repeats);
  const job = previous?.retryDelayMs === undefined ? undefined : state.job(work.job);
  return job && calledHost(state, hostOf(job), work);
}
