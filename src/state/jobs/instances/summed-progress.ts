import { compareInstants, laterInstant, wallMs, ZERO_INSTANT } from '../../../common/units.ts';
import type { JobRecord, Progress } from '../records.ts';

/* Only the instances of a job with `per_node` run. This file says what each field of the progress means for the job itself. */

type Field = keyof Progress;
type Several<Value> = readonly [Value, ...Value[]];

type Sum<Value> =
  /** The job's record has the value. `add` updates it when an instance changes. */
  | { readonly add: (own: Value, before: Progress, after: Progress) => Value; readonly of?: undefined }
  /** `sumOf` computes it from the values of the instances. With `add`, the record has an estimate, by which lists are sorted. */
  | {
      readonly of: (values: Several<Value>) => Value;
      readonly add?: (own: Value, before: Progress, after: Progress) => Value;
    }
  /** The job's record has the value, which follows from the rows of its nodes, or from edits. */
  | 'own'
  /** The value in the job's record means nothing. */
  | 'only_instances';

const wasDue = (before: Progress, after: Progress): boolean => after.highWaterMs > before.highWaterMs;

const sums = {
  successCount: { add: (own, before, after) => own + Math.max(0, after.successCount - before.successCount) },
  errorCount: { add: (own, before, after) => own + Math.max(0, after.errorCount - before.errorCount) },
  lastSuccess: { add: (own, _, after) => laterInstant(own, after.lastSuccess) },
  lastError: { add: (own, _, after) => laterInstant(own, after.lastError) },
  lastDone: { add: (own, _, { lastDone }) => ((lastDone?.atMs ?? 0) > (own?.atMs ?? 0) ? lastDone : own) },
  skipsNext: { add: (own, before, after) => own && !wasDue(before, after) },
  next: {
    of: (times) => times.filter(([seconds]) => seconds > 0).sort(compareInstants)[0] ?? ZERO_INSTANT,
    add: (own, before, after) => (wasDue(before, after) ? after.next : own),
  },
  highWaterMs: { of: (times) => wallMs(Math.max(...times)) },
  // So the job is only paused by failures if all of its nodes are.
  failuresInRow: { of: (counts) => Math.min(...counts) },
  status: 'own',
  failure: 'own',
  anchorMs: 'own',
  lastDisabled: 'own',
  lastDecision: 'own',
  excusedUntilMs: 'own',
  returnedMs: 'own',
  formerZones: 'own',
  openRuns: 'only_instances',
  attemptsKept: 'only_instances',
  attemptsRunning: 'only_instances',
  notesKept: 'only_instances',
  runsWaiting: 'only_instances',
  attemptsWaiting: 'only_instances',
  attemptsWaitingForNode: 'only_instances',
  attemptsWaitingForPool: 'only_instances',
  recordedAhead: 'only_instances',
  latestRun: 'only_instances',
  latestOtherRun: 'only_instances',
  oldestOpenRun: 'only_instances',
  notDone: 'only_instances',
  blocked: 'only_instances',
  waitsFor: 'only_instances',
  heldDeliveries: 'only_instances',
  replacedInRow: 'only_instances',
} satisfies Sums;

type Sums = { readonly [Name in Field]: Sum<Progress[Name]> };
type FieldsWith<Rule> = { [Name in Field]: (typeof sums)[Name] extends Rule ? Name : never }[Field];
type ComputedField = FieldsWith<{ readonly of: unknown }>;
type AddedField = FieldsWith<{ readonly add: unknown }>;

const computed: { readonly [Name in ComputedField]: { of(values: Several<Progress[Name]>): Progress[Name] } } = sums;

/** Returns a job's value from those of its instances. The compiler refuses fields that don't add up in this way. */
export function sumOf<Name extends ComputedField>(
  field: Name,
  instances: readonly Pick<Progress, Name>[],
): Progress[Name] | undefined {
  const [first, ...others] = instances.map((instance) => instance[field]);
  return first === undefined ? undefined : computed[field].of([first, ...others]);
}

/** Returns how the record of a job changes with the progress of one of its instances, or null if it doesn't. */
export function progressOfJob(job: JobRecord, before: Progress, after: Progress): Pick<Progress, AddedField> | null {
  const successCount = sums.successCount.add(job.successCount, before, after);
  const errorCount = sums.errorCount.add(job.errorCount, before, after);
  const lastDone = sums.lastDone.add(job.lastDone, before, after);
  const hasEnded = successCount !== job.successCount || errorCount !== job.errorCount || lastDone !== job.lastDone;
  if (!hasEnded && !wasDue(before, after)) return null;
  return {
    successCount,
    errorCount,
    lastDone,
    lastSuccess: sums.lastSuccess.add(job.lastSuccess, before, after),
    lastError: sums.lastError.add(job.lastError, before, after),
    next: sums.next.add(job.next, before, after),
    skipsNext: sums.skipsNext.add(job.skipsNext, before, after),
  };
}
