import { countedWork } from '../../../src/schedule/counted-work.ts';

/** `scanned`: the records in ranges. */
export type Access = 'gets' | 'scanned' | 'puts' | 'deletes';

type Work = typeof countedWork;

/** Counts the records of the state that each turn of an actor reads or writes, and what it computes for schedules. */
export class RecordMeter {
  /** The totals of all turns so far. */
  readonly accesses: Record<Access, number> = { gets: 0, scanned: 0, puts: 0, deletes: 0 };
  /** Called at the end of each turn that has used records. */
  onTurn: (actor: string, records: number) => void = () => {};
  /** Called while the records are used, so the stack shows by which function. */
  onRecords: (records: number) => void = () => {};
  /** The most that a single turn of each actor has computed. */
  readonly mostWork = new Map<string, Work>();
  #workBefore: Work = { ...countedWork };
  /** Null between turns, where only tests read. */
  #records: number | null = null;

  /** Must be called at the beginning and at the end of each turn. */
  turnChanged(actor: string): void {
    const records = this.#records;
    this.#records = records === null ? 0 : null;
    if (records === null) this.#workBefore = { ...countedWork };
    else this.#noteWork(actor);
    if (records !== null && records > 0) this.onTurn(actor, records);
  }

  #noteWork(actor: string): void {
    const most = this.mostWork.get(actor) ?? { dueTimes: 0, calendars: 0 };
    most.dueTimes = Math.max(most.dueTimes, countedWork.dueTimes - this.#workBefore.dueTimes);
    most.calendars = Math.max(most.calendars, countedWork.calendars - this.#workBefore.calendars);
    this.mostWork.set(actor, most);
  }

  count(access: Access, records: number): void {
    if (this.#records === null) return;
    this.#records += records;
    this.accesses[access] += records;
    this.onRecords(records);
  }
}
