import type { Books, Entry } from './books.ts';
import { followsSuccess } from './cycles.ts';
import type { Process } from './history.ts';
import { SAME_TIME_MS, standsFor } from './list-rules.ts';
import { isUnidentified, type Purpose, purposeOfCycle, type Run } from './runs.ts';
import { type Job, parentsOf } from './scenario.ts';

/** The work that one input asks of one job in its chain. */
export interface Debt {
  readonly purpose: Purpose;
  /** When the input has arrived. */
  readonly sinceMs: number;
  /** What the job's only parent owes for the same input. */
  readonly parent: Debt | undefined;
  /** The requests for this work, including its repetitions. */
  readonly entries: readonly Entry[];
  /** The commands that have run for it. */
  readonly processes: readonly Process[];
}

/** Whether the job owes a run for each input of its parent. */
const isNextStep = (job: Job): boolean => parentsOf(job).length === 1 && followsSuccess(job);

/** Whether an attempt or an item of the list with this scheduled time can belong to the work. */
export const hasTime = ({ purpose: { forMs, order }, entries }: Debt, scheduledMs: number): boolean =>
  Math.abs(scheduledMs - forMs) < SAME_TIME_MS || entries.some((entry) => standsFor({ scheduledMs, order }, entry));

function debtOf(books: Books, purpose: Purpose, sinceMs: number, parent?: Debt): Debt {
  const { job, work } = purpose;
  const entries = books.entriesOf(job).filter(({ run }) => run.work === work);
  const processes = books.started.flatMap((run) => (run.job === job && run.work === work ? run.processes : []));
  return { purpose, sinceMs, parent, entries, processes };
}

/** It doesn't matter what has become of the parent's run, so this is also known during faults. */
function inherit(books: Books, job: Job, parent: Debt): Debt {
  const times = { fromMs: parent.sinceMs, untilMs: parent.sinceMs };
  const input: Run = { ...parent.purpose, ...times, outcomes: [], processes: [], mayBeLate: false, isPart: false };
  return debtOf(books, purposeOfCycle(job, [input]), parent.sinceMs, parent);
}

const isInput = ({ request, run }: Entry): boolean =>
  run.work !== '' &&
  !isUnidentified(run) &&
  !run.isPart &&
  (run.processes.length > 0 || (request.isCertain && request.origin !== 'step'));

/** Returns what each job owes: a run for each of its own inputs, and for each input of the step before it. */
export function debtsIn(books: Books): ReadonlyMap<Job, readonly Debt[]> {
  const debts = new Map<Job, readonly Debt[]>();
  for (const job of books.timeline.jobs) {
    const parents = isNextStep(job) ? books.timeline.parentsOf(job) : [];
    const own = parents.flatMap((parent) => debts.get(parent) ?? []).map((parent) => inherit(books, job, parent));
    for (const { request, run } of books.entriesOf(job).filter(isInput)) {
      const isKnown = own.some(({ purpose }) => purpose.work === run.work);
      const askedMs = request.isCertain ? request.untilMs : Number.POSITIVE_INFINITY;
      const arrivedMs = Math.min(askedMs, ...run.processes.map(({ startMs }) => startMs));
      if (!isKnown) own.push(debtOf(books, run, arrivedMs));
    }
    debts.set(job, own);
  }
  return debts;
}
