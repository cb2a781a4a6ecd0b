/** `scanned`: the records in ranges. */
export type Access = 'gets' | 'scanned' | 'puts' | 'deletes';

/** Counts the records of the state that each turn of an actor reads or writes. */
export class RecordMeter {
  /** The totals of all turns so far. */
  readonly accesses: Record<Access, number> = { gets: 0, scanned: 0, puts: 0, deletes: 0 };
  /** Called at the end of each turn that has used records. */
  onTurn: (actor: string, records: number) => void = () => {};
  /** Called while the records are used, so the stack shows by which function. */
  onRecords: (records: number) => void = () => {};
  /** Null between turns, where only tests read. */
  #records: number | null = null;

  /** Must be called at the beginning and at the end of each turn. */
  turnChanged(actor: string): void {
    const records = this.#records;
    this.#records = records === null ? 0 : null;
    if (records !== null && records > 0) this.onTurn(actor, records);
  }

  count(access: Access, records: number): void {
    if (this.#records === null) return;
    this.#records += records;
    this.accesses[access] += records;
    this.onRecords(records);
  }
}
