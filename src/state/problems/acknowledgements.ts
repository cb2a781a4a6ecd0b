import { type WallMs, wallMsOf } from '../../common/units.ts';
import { type AuditedJobs, auditedJobs, nameJobs } from '../machine/audited-jobs.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { Overlay } from '../machine/overlay.ts';
import { problemLimits } from './limits.ts';
import { limits, withEvent } from './problem-ledger.ts';
import { findProblem, jobsOf, openProblems } from './problem-reads.ts';
import type { Acknowledgement, Problem } from './records.ts';

/** Adds an acknowledgement, or removes all if `value` is null. It replaces those for the same jobs, or for some of them. */
function replaceIn(known: readonly Acknowledgement[], value: Acknowledgement | null): readonly Acknowledgement[] {
  if (value === null) return [];
  return [...known.filter(({ prefix }) => !prefix.startsWith(value.prefix)), value].slice(-limits.acknowledgements);
}

/** Stores an acknowledgement from a backup until its problem is opened again. */
export function restoreAcknowledgement(overlay: Overlay, value: Acknowledgement): void {
  const known = overlay.single('acknowledged') ?? [];
  if (known.some(({ cause, prefix }) => cause === value.cause && prefix === value.prefix)) return;
  overlay.setSingle('acknowledged', [...known, value].slice(-limits.acknowledgements));
}

function keepForLater(overlay: Overlay, id: string, value: Acknowledgement | null): void {
  const known = overlay.single('acknowledged') ?? [];
  const own = replaceIn(
    known.filter(({ cause }) => cause === id),
    value,
  );
  overlay.setSingle(
    'acknowledged',
    [...known.filter(({ cause }) => cause !== id), ...own].slice(-limits.acknowledgements),
  );
}

/**
 * Returns the open problem that a user means. During an upgrade, the ID can be from a server of the previous release, or
 * from one that has converted its state at another time. The jobs then show which problem is meant.
 */
function findMeant({ problems }: Ledger, id: string, value: Acknowledgement | null): Problem | undefined {
  const known = findProblem(problems.reads, id);
  if (known !== undefined) return known.resolvedMs === null ? known : undefined;
  const [name] = value?.names ?? [];
  if (name === undefined)
    return openProblems(problems.reads).find(({ acknowledgements }) =>
      acknowledgements.some((one) => one.cause === id),
    );
  const own = problems.ofJob(name);
  const same = own.find(({ affected }) => (affected.condition ?? affected.latest?.run)?.state === value?.state);
  return same?.problem;
}

/** Stores the acknowledgement of a problem, or removes it if `value` is null. */
export function applyAcknowledge(
  ledger: Ledger,
  id: string,
  value: Acknowledgement | null,
  requestedMs?: WallMs,
): void {
  const problem = findMeant(ledger, id, value);
  if (problem === undefined) {
    // The previous release also shows problems that can only be stored after the upgrade, such as jobs that can't run.
    if (findProblem(ledger.problems.reads, id) === undefined) keepForLater(ledger.overlay, id, value);
    return;
  }
  const isRemoved = value === null || value.jobs === 0;
  const atMs = isRemoved ? (requestedMs ?? wallMsOf(ledger.lastStampNs)) : value.atMs;
  const prefix = value?.prefix ?? '';
  const event = isRemoved
    ? ({ type: 'reopened', who: ledger.requester } as const)
    : ({ type: 'acknowledged', who: value.who, note: value.note, untilMs: value.untilMs } as const);
  // The problem is written with each of its runs, so it shouldn't contain long lists of names.
  const acknowledgements = replaceIn(problem.acknowledgements, value && { ...value, names: [] });
  ledger.problems.put(withEvent({ ...problem, acknowledgements }, { ...event, atMs, prefix }), atMs);
  for (const { job } of isRemoved ? [] : jobsOf(ledger.problems.reads, problem.id))
    if (job.startsWith(prefix)) ledger.nodeRows.setBaseline(job, ledger.nodeRows.counting(job));
}

/** The jobs of an acknowledged problem. If `value` is null, the acknowledgement is removed. */
export function jobsOfCause(ledger: Ledger, id: string, value: Acknowledgement | null): AuditedJobs {
  const problem = value === null ? findMeant(ledger, id, value) : undefined;
  const affected =
    problem === undefined ? [] : jobsOf(ledger.problems.reads, problem.id, problemLimits.acknowledgedJobs);
  const known =
    value ??
    (problem === undefined ? ledger.overlay.single('acknowledged')?.findLast(({ cause }) => cause === id) : undefined);
  const names = known?.names ?? affected.flatMap(({ job, end }) => (end === null ? job : []));
  const jobs = known?.jobs ?? problem?.openJobs ?? 0;
  return auditedJobs(names.length > 0 && names.length >= jobs ? nameJobs(names) : jobs > 0 ? `${jobs} jobs` : '');
}
