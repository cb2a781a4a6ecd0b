import type { JobName, NodeName, Stamp } from '../../../common/units.ts';
import { compareBytewise } from '../../../encoding/bytes.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { type AttemptRecord, keyOfAttempt, keyOfRun, type Run, startedRuns } from '../records.ts';

/** Receives an attempt and, if it is stored in the record of its run, that record. Returns false to stop. */
export type VisitAttempt = (record: AttemptRecord, run?: Run) => boolean;

type Scans = Pick<TableReader, 'scan'>;

export const isEarlier = (a: AttemptRecord, b: AttemptRecord): boolean =>
  a.stamp === b.stamp ? compareBytewise(a.node, b.node) < 0 : a.stamp < b.stamp;

/** Number of attempts that are read ahead. */
export const ATTEMPTS_PER_READ = 64;

function* separateAttempts(reads: Scans, job: JobName): Generator<AttemptRecord, undefined> {
  for (let from: string | null = `${job}\0`; from !== null; ) {
    const [page, first]: [AttemptRecord[], string] = [[], from];
    from = null;
    const add = (key: string, record: AttemptRecord): boolean => {
      if (page.length === ATTEMPTS_PER_READ) from = key;
      return from === null && page.push(record) > 0;
    };
    reads.scan('attempts', `${job}\0`, add, first);
    yield* page;
  }
}

/** Visits the attempts of a job, sorted by stamp and then by node. */
export function visitAttemptsOfJob(reads: Scans, job: JobName, visit: VisitAttempt): void {
  const separate = separateAttempts(reads, job);
  let next = separate.next().value;
  let isWanted = true;
  const visitSeparate = (isDue: (record: AttemptRecord) => boolean): boolean => {
    for (; isWanted && next !== undefined && isDue(next); next = separate.next().value) isWanted = visit(next);
    return isWanted;
  };
  reads.scan('runs', startedRuns(job), (_, run) => {
    for (const attempt of run.attempts)
      isWanted = visitSeparate((record) => isEarlier(record, attempt)) && visit(attempt, run);
    return visitSeparate(({ stamp }) => stamp <= run.runStamp);
  });
  visitSeparate(() => true);
}

/** Visits the attempts of a run that aren't in its record, until `visit` returns false. */
export function visitSeparateAttempts(reads: Scans, run: Run, visit: VisitAttempt): void {
  const { job, runStamp, attempts, more } = run;
  if (more === undefined) return;
  let left = more.count;
  const visitOwn = (_: string, record: AttemptRecord): boolean => {
    // While a job is converted, the table still has the first attempts that are now part of the run.
    const isInRun = record.stamp === runStamp && attempts.some(({ node }) => node === record.node);
    if (record.runStamp !== runStamp || isInRun) return record.stamp <= more.lastStamp;
    left -= 1;
    return visit(record) && left > 0;
  };
  reads.scan('attempts', `${job}\0`, visitOwn, `${job}\0${runStamp}`);
}

/** Returns all stored attempts of a run, sorted by stamp and then by node. */
export function attemptsOf(reads: Scans, run: Run): readonly AttemptRecord[] {
  if (run.more === undefined) return run.attempts;
  const all = [...run.attempts];
  visitSeparateAttempts(reads, run, (record) => {
    all.push(record);
    return true;
  });
  return all.sort((a, b) => (isEarlier(a, b) ? -1 : 1));
}

/** Returns the attempt with this ID. */
export const findAttempt = (
  reads: Pick<TableReader, 'get'>,
  job: JobName,
  at: Stamp,
  node: NodeName,
): AttemptRecord | undefined =>
  reads.get('runs', keyOfRun(job, at))?.attempts.find((attempt) => attempt.node === node) ??
  reads.get('attempts', keyOfAttempt(job, at, node));
