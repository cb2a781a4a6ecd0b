import { type Books, describe } from './books.ts';
import { type Debt, debtsIn, hasTime } from './debts.ts';
import type { Contradiction, Listed, Process } from './history.ts';
import { unmet } from './matching.ts';
import { endsNearStop, givenUpAt, hasWorked, may, presumedResultOf } from './runs.ts';
import { isOnAllNodes, type Job } from './scenario.ts';
import { isOn, nodesOf, settlementOf } from './settlements.ts';
import { SLACK_MS } from './timeline.ts';

/* These rules judge by what the commands did, so they don't depend on which results Carillon has recorded during a fault. */

/** For each input, job and node, the work is listed at all times, unless one of the `settlements` applies. */
function* checkAccounts(books: Books, job: Job, debts: readonly Debt[]): Generator<Contradiction> {
  const { timeline, history } = books;
  for (const view of history.views) {
    const items = view.jobs.get(job.name)?.notDone;
    if (items === undefined) continue;
    const arrived = debts.filter(({ sinceMs }) => sinceMs < view.atMs);
    for (const node of nodesOf(job)) {
      const open = arrived.filter((debt) => settlementOf({ books, timeline, job, debt, node, view }) === undefined);
      const isListedAs = (debt: Debt, { scheduledMs, order, nodes }: Listed): boolean =>
        order === debt.purpose.order &&
        hasTime(debt, scheduledMs) &&
        (node === null || nodes?.includes(node) !== false);
      for (const { purpose } of unmet(open, items, isListedAs))
        yield {
          rule: 'work is neither done, listed nor settled',
          details: `${describe(purpose)} on ${node ?? 'any node'} at ${Math.round(view.atMs)}`,
        };
    }
  }
}

/** Work that has succeeded only starts again if a user asks for that, or if a fault has kept its result from Carillon. */
function* checkRepetitions({ timeline }: Books, job: Job, debts: readonly Debt[]): Generator<Contradiction> {
  const line = timeline.lineOf(job);
  // Such a job runs after each result for an input, including those of repetitions.
  if (line.some(({ after }) => after?.on !== undefined)) return;
  // The guarantee P2 has an exception for lost attempts that are deleted.
  const mayBeForgotten = (one: Process): boolean =>
    (job.retention !== undefined || timeline.has(job, ['delete'], one.startMs)) &&
    (givenUpAt(job, one) < one.endMs ||
      presumedResultOf(timeline.history.scenario, one) === 'failure' ||
      timeline.isDisturbed(one.startMs, one.endMs));
  for (const { purpose, processes, entries } of debts)
    for (const again of processes) {
      const isWanted = line.some((one) => timeline.has(one, ['backfill', 'runOn', 'runFailed'], 0, again.startMs));
      // An attempt that gets a stop before its result has arrived counts as stopped, whatever its exit code is.
      const mayBeStopped = (one: Process): boolean =>
        entries.some(({ run }) => run.processes.includes(one) && may(run, 'none')) &&
        (endsNearStop(timeline, job, [one]) || timeline.isDisturbed(one.startMs, one.endMs));
      const isRepeated = (one: Process): boolean =>
        hasWorked(one) &&
        !mayBeForgotten(one) &&
        !mayBeStopped(one) &&
        isOn(isOnAllNodes(job) ? again.node : null, one) &&
        Math.max(one.endMs + SLACK_MS, timeline.disturbedUntil(one.startMs, one.endMs)) < again.startMs;
      if (!isWanted && processes.some(isRepeated))
        yield {
          rule: 'work is done twice',
          details: `${describe(purpose)} on ${again.node} at ${Math.round(again.startMs)}`,
        };
    }
}

/** The simulated user never selects single runs, so no rerun may start a job whose parent hasn't done its work. */
function* checkOrderOfChain(books: Books, job: Job, debts: readonly Debt[]): Generator<Contradiction> {
  const repetitions = books.entriesOf(job).filter(({ request }) => request.origin === 'step');
  for (const { scheduledMs, startMs } of repetitions.flatMap(({ run }) => run.processes.slice(0, 1))) {
    const isSuccess = (one: Process): boolean =>
      one.startMs < startMs && (hasWorked(one) || presumedResultOf(books.history.scenario, one) === 'success');
    const meant = debts.filter((debt) => hasTime(debt, scheduledMs));
    if (meant.length > 0 && meant.every(({ parent }) => parent !== undefined && !parent.processes.some(isSuccess)))
      yield { rule: 'a rerun starts a job whose parent has not succeeded', details: `${job.name} for ${scheduledMs}` };
  }
}

const checks = [checkAccounts, checkRepetitions, checkOrderOfChain];

export function* checkWork(books: Books): Generator<Contradiction> {
  for (const [job, debts] of debtsIn(books)) for (const check of checks) yield* check(books, job, debts);
}
