import type { JobName, NodeName, WallMs } from '../../../common/units.ts';
import { jobName, wallMs } from '../../../common/units.ts';
import { isInstanceName } from '../../jobs/instances/names.ts';
import type { Overlay, OverlayTable } from '../../machine/overlay.ts';
import { groupOf } from '../../problems/causes.ts';
import type { AbsenceKind } from '../../problems/records.ts';
import type { RunRef } from '../records.ts';
import {
  type AbsenceTotals,
  emptyRow,
  emptyTotals,
  type NodeRow,
  type NodeTotals,
  noAbsence,
  rowKey,
} from './records.ts';
import { groupByError, rowsOf } from './row-reads.ts';
import { countingAbsences, countingNodes, hasDoubled, isCounting, isFailing, isWide } from './spread.ts';

/** The run whose result has changed a row. During a job's first run, most of its nodes have no row yet. */
export interface ChangingRun extends RunRef {
  readonly nodes: number;
}

/** Stores the rows of nodes, and keeps their totals. No other code writes these tables, apart from renames. */
export class RowLedger {
  readonly #overlay: Overlay;
  readonly #rows: OverlayTable<NodeRow>;
  readonly #totals: OverlayTable<NodeTotals>;
  /** The jobs whose rows have changed since their last review. */
  readonly #changed = new Map<JobName, ChangingRun | undefined>();

  constructor(overlay: Overlay) {
    this.#overlay = overlay;
    this.#rows = overlay.table('nodeRows', () => false);
    this.#totals = overlay.table('nodeTotals');
  }

  row(job: JobName, node: NodeName): NodeRow | undefined {
    return this.#rows.get(rowKey(job, node));
  }

  rows(job: JobName): readonly NodeRow[] {
    return rowsOf({ scan: (table, prefix, visit) => this.#overlay.table(table).visit(prefix, visit) }, job);
  }

  /** Undefined if the job has no rows. */
  totals(job: JobName): NodeTotals | undefined {
    return this.#totals.get(job);
  }

  /** Returns the number of nodes whose failures are a problem of the job. */
  counting(job: JobName): number {
    return countingNodes(this.totals(job) ?? emptyTotals);
  }

  /** Returns the jobs that have rows. */
  jobs(): readonly JobName[] {
    const jobs: JobName[] = [];
    this.#totals.visit('', (job) => {
      jobs.push(job as JobName);
      return true;
    });
    return jobs;
  }

  /** Returns the jobs that have a row for this node. */
  jobsOn(node: NodeName): readonly JobName[] {
    return this.jobs().filter((job) => this.row(job, node) !== undefined);
  }

  put(job: JobName, row: NodeRow, run?: ChangingRun): void {
    const before = this.row(job, row.node);
    this.#rows.put(rowKey(job, row.node), row, before);
    this.#count(job, before, row, run);
  }

  /** Returns whether the row existed. */
  delete(job: JobName, node: NodeName): boolean {
    const before = this.row(job, node);
    if (before === undefined) return false;
    this.#rows.delete(rowKey(job, node), before);
    this.#count(job, before, undefined, undefined);
    return true;
  }

  /** Keeps the results of a node that no longer matches. The caller then deletes its row. */
  keepIdle(job: JobName, { absence: _, ...row }: NodeRow): void {
    this.#overlay.table('idleRows').put(rowKey(job, row.node), { ...row, alarms: [] });
  }

  idleRow(job: JobName, node: NodeName): NodeRow | undefined {
    return this.#overlay.table('idleRows').get(rowKey(job, node));
  }

  idleRows(job: JobName): readonly NodeRow[] {
    const rows: NodeRow[] = [];
    this.#overlay.table('idleRows').visit(rowKey(job), (_, row) => rows.push(row) > 0);
    return rows;
  }

  /** Returns the row with which a node begins when it matches, which may be for the second time. */
  takeIdle(job: JobName, node: NodeName): NodeRow {
    const idle = this.#overlay.table('idleRows');
    const row = idle.get(rowKey(job, node));
    if (row !== undefined) idle.delete(rowKey(job, node));
    return row ?? emptyRow(node);
  }

  #forgetIdleOf(job: JobName): void {
    const idle = this.#overlay.table('idleRows');
    idle.visit(rowKey(job), (key) => {
      idle.delete(key);
      return true;
    });
  }

  /** Deletes the idle rows of a node. It only reads the first row of each job, because a job can have thousands. */
  forgetIdleOn(node: NodeName): void {
    const idle = this.#overlay.table('idleRows');
    for (let from: string | null = ''; from !== null; ) {
      const first: string = from;
      from = null;
      const forgetInJob = (key: string): boolean => {
        const job = jobName(key.slice(0, key.indexOf('\0')));
        if (idle.get(rowKey(job, node)) !== undefined) idle.delete(rowKey(job, node));
        from = `${job}\x01`;
        return false;
      };
      idle.visit('', forgetInJob, first);
    }
  }

  deleteAll(job: JobName): void {
    if (!isInstanceName(job)) this.#forgetIdleOf(job);
    if (this.totals(job) === undefined) return;
    for (const { node } of this.rows(job)) this.delete(job, node);
    // The totals still count the rows that `takeForDeletion` has removed.
    if (this.totals(job) !== undefined) this.#totals.delete(job);
  }

  /**
   * Removes the rows of some nodes from a job that is being deleted. Its totals stay, because its problems would otherwise
   * end as if these nodes had recovered.
   */
  takeForDeletion(job: JobName, nodes: readonly NodeName[]): Readonly<Record<'nodes' | 'idleNodes', NodeRow[]>> {
    const take = (table: OverlayTable<NodeRow>): NodeRow[] => {
      const rows = nodes.flatMap((node) => table.get(rowKey(job, node)) ?? []);
      for (const row of rows) table.delete(rowKey(job, row.node), row);
      return rows;
    };
    return { nodes: take(this.#rows), idleNodes: take(this.#overlay.table('idleRows')) };
  }

  #count(job: JobName, before: NodeRow | undefined, after: NodeRow | undefined, run: ChangingRun | undefined): void {
    const stored = this.totals(job) ?? emptyTotals;
    const counted = withRow(withRow(stored, before, -1), after, 1);
    const totals = before?.absence === undefined ? counted : withoutEndedAbsences(counted);
    // Nearly all results are a success on a node on which the job already works.
    if (hasSameCounts(stored, totals)) return;
    if (totals.nodes === 0) this.#totals.delete(job);
    else this.#totals.put(job, totals);
    this.#changed.set(job, run ?? this.#changed.get(job));
  }

  /** Returns the jobs that need a review, each with the last run that has changed its rows. */
  changed(): readonly (readonly [JobName, ChangingRun | undefined])[] {
    return this.#changed.size === 0 ? [] : [...this.#changed];
  }

  /** Decides whether the trouble is wide, and under which error it is filed. Returns whether it has got worse. */
  review(job: JobName, nowMs: WallMs): boolean {
    const run = this.#changed.get(job);
    const stored = this.#changed.delete(job) ? this.totals(job) : undefined;
    if (stored === undefined) return false;
    const totals = { ...stored, isWide: isWide(stored, Math.max(stored.nodes, run?.nodes ?? 0)) };
    const counting = countingNodes(totals);
    const isWorse = (totals.isWide && !stored.isWide) || hasDoubled(counting, stored.baseline);
    const filed = this.#file(job, totals, { isWorse, isRecounted: totals.isWide !== stored.isWide });
    const worse = isWorse && { baseline: counting, worseMs: wallMs(Math.max(nowMs, stored.worseMs + 1)) };
    this.#totals.put(job, { ...totals, filed, ...worse });
    return isWorse;
  }

  /** A problem that changes its error with each result could never be acknowledged. */
  #file(
    job: JobName,
    totals: NodeTotals,
    { isWorse, isRecounted }: { readonly isWorse: boolean; readonly isRecounted: boolean },
  ): NodeTotals['filed'] {
    const { filed } = totals;
    if (countingNodes(totals) === 0) return null;
    if (filed !== null && filed.nodes > 0 && !isWorse && !isRecounted) return filed;
    const groups = groupByError(this.rows(job).filter((row) => isCounting(row, totals)));
    const same =
      filed === null || isWorse ? undefined : groups.find(({ cause }) => groupOf(cause) === groupOf(filed.cause));
    const chosen = same ?? groups[0];
    return chosen === undefined ? null : { cause: chosen.cause, nodes: chosen.rows.length };
  }

  /** Called after a miss, whose position is `order`. Returns the position at which the absences last got worse. */
  reviewAbsences(job: JobName, kind: AbsenceKind, order: number): number {
    const totals = this.totals(job) ?? emptyTotals;
    const absences = totals[kind] ?? noAbsence;
    const { baseline, worseOrder } = absences;
    const counting = countingAbsences(totals, kind);
    const isWorse = baseline === 0 ? counting > 0 : hasDoubled(counting, baseline);
    if (isWorse) this.#totals.put(job, { ...totals, [kind]: { ...absences, baseline: counting, worseOrder: order } });
    return isWorse ? order : worseOrder;
  }

  /** Called when people have learned how many nodes count, from a message or because they have acknowledged the problem. */
  setBaseline(job: JobName, nodes: number): void {
    const totals = this.totals(job);
    if (totals !== undefined && totals.baseline !== nodes) this.#totals.put(job, { ...totals, baseline: nodes });
  }
}

/** When no absent node counts any more, the next one is news again. */
function withoutEndedAbsences(totals: NodeTotals): NodeTotals {
  const reviewed = (kind: AbsenceKind): AbsenceTotals => ({
    ...(totals[kind] ?? noAbsence),
    ...(countingAbsences(totals, kind) === 0 && { baseline: 0 }),
  });
  return { ...totals, down: reviewed('down'), away: reviewed('away') };
}

function withAbsence(totals: NodeTotals, { absence }: NodeRow, by: 1 | -1): NodeTotals {
  if (absence === undefined) return totals;
  const before = totals[absence.kind] ?? noAbsence;
  return { ...totals, [absence.kind]: { ...before, [absence.weight]: before[absence.weight] + by } };
}

/** Adds a row to the totals, or subtracts it. */
function withRow(totals: NodeTotals, row: NodeRow | undefined, by: 1 | -1): NodeTotals {
  if (row === undefined) return totals;
  const { filed } = totals;
  const countIf = (isTrue: boolean): number => (isTrue ? by : 0);
  const error = isCounting(row, totals) ? row.lastFailure?.cause : undefined;
  const hasFiledError = filed !== null && error !== undefined && groupOf(error) === groupOf(filed.cause);
  return {
    ...withAbsence(totals, row, by),
    ...(row.sharesProblem === true && { sharing: (totals.sharing ?? 0) + by }),
    nodes: totals.nodes + by,
    failing: totals.failing + countIf(isFailing(row)),
    counted: totals.counted + countIf(isFailing(row) && row.counts),
    slow: totals.slow + countIf(row.alarms.some(({ event }) => event === 'slow')),
    alarmed: totals.alarmed + countIf(row.alarms.some(({ event }) => event !== 'slow')),
    filed: hasFiledError ? { cause: by > 0 ? error : filed.cause, nodes: filed.nodes + by } : filed,
  };
}

const hasSameCounts = (a: NodeTotals, b: NodeTotals): boolean =>
  a.nodes === b.nodes &&
  a.failing === b.failing &&
  a.counted === b.counted &&
  a.slow === b.slow &&
  a.alarmed === b.alarmed &&
  a.down === b.down &&
  a.away === b.away &&
  a.sharing === b.sharing &&
  a.filed === b.filed;
